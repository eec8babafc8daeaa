package files

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// DefaultRowTimeout is how long a CSV row waits for its image to appear in the watched folder.
const DefaultRowTimeout = 30 * time.Second

// RowOrder says whether the camera's software writes a part's CSV row before or after its image. This matters if every
// image has the same file name, because rows must then be paired with images by timing. Without a known order, one
// missing image or row would shift the serials of all later images.
type RowOrder string

// The values of RowOrder. The empty string means that the order is unknown.
const (
	RowBefore RowOrder = "before"
	RowAfter  RowOrder = "after"
)

// Validate returns an error that wraps inspection.ErrInvalid for an unknown order.
func (o RowOrder) Validate() error {
	if o != "" && o != RowBefore && o != RowAfter {
		return fmt.Errorf("%w: the row order is %q: write before or after", inspection.ErrInvalid, string(o))
	}
	return nil
}

// table looks up the metadata of a watched folder's images in a CSV file, which may change at any time. A row that
// identifies a part, for example by its serial, is never reused for a second image. Without a CSV file, every image
// gets an empty row.
type table struct {
	cfg    WatchConfig
	log    *slog.Logger
	ledger *rowLedger

	rows    map[string]tableRow // the last row for each file name
	serials bool                // whether the CSV has a serial column
	info    fs.FileInfo         // describes the CSV file as last read, even if it was invalid
	text    []byte              // text is the CSV's content as of the last change that added data.
	// checked is when t.rows was last known to be up to date, that is, the time of the last scan that found the CSV
	// file valid.
	checked time.Time
	invalid bool // invalid is true if the current CSV file cannot be read or parsed.
}

// tableRow is the last CSV row for a file name.
type tableRow struct {
	FrameRow
	copies int  // the number of identical rows in the table
	last   bool // whether this is the table's final row
	isOpen bool // whether this is the final row, and no line break follows it
}

// identifies reports whether r names one specific part, by serial or run_id. Such a row is valid for only one image.
// Other rows can be reused whenever their file name reappears. A faulty row may have lost its serial, so it is used up by one
// image too, unless its writer may still complete it.
func (r tableRow) identifies() bool {
	if r.Err != nil {
		return !r.isOpen
	}
	return r.Frame.Serial != "" || r.Frame.RunID != ""
}

// fingerprint returns a key that is equal for rows with the same values.
func (r tableRow) fingerprint() string {
	f := r.Frame
	names := []string{f.View, f.Reference, f.RunID, f.Lot, f.WorkOrder, f.Product, f.Recipe}
	text := fmt.Appendf(nil, "%q %v %v %v", names, f.CapturedAt.UnixMicro(), f.Budget, r.Levels)
	if f.Fields != "" {
		text = fmt.Append(text, " ", string(f.Fields))
	}
	if f.Encoder != nil {
		text = fmt.Append(text, " ", *f.Encoder)
	}
	if r.Err != nil {
		text = fmt.Append(text, " ", errors.Unwrap(r.Err)) // without the line number, which may change
	}
	return fmt.Sprintf("%s/%08x", f.Serial, crc32.ChecksumIEEE(text))
}

// openTable reads the CSV file and the ledger of its used rows. It writes nothing, because another Watch may still be
// using the folder.
func openTable(cfg WatchConfig, log *slog.Logger) (*table, error) {
	cfg.RowTimeout = cmp.Or(cfg.RowTimeout, DefaultRowTimeout)
	if cfg.RowTimeout < 0 {
		return nil, fmt.Errorf("%w: the row timeout is %v: give a time above 0", inspection.ErrInvalid, cfg.RowTimeout)
	}
	if err := cfg.RowOrder.Validate(); err != nil {
		return nil, err
	}
	t := &table{cfg: cfg, log: log}
	if cfg.CSV == "" {
		return t, nil
	}
	if _, err := t.read(); err != nil {
		return nil, err
	}
	t.info = nil // force the first scan to reload the table and register its rows
	var err error
	t.ledger, err = openLedger(filepath.Join(cfg.Dir, ProcessedDir, ledgerName))
	return t, err
}

func (t *table) read() (text []byte, err error) {
	text, t.info, err = readImageFile(t.cfg.CSV, DefaultMaxBytes)
	if err != nil {
		return nil, fmt.Errorf("table of frames %s: %w", t.cfg.CSV, err)
	}
	rows, columns, err := ReadFramesCSV(text)
	if err != nil {
		return nil, fmt.Errorf("table of frames %s: %w", t.cfg.CSV, err)
	}
	t.serials = slices.Contains(columns, "serial")
	t.rows = map[string]tableRow{}
	for i, row := range slices.Backward(rows) {
		name := row.File
		this := tableRow{FrameRow: row, copies: 1, last: i == len(rows)-1}
		this.isOpen = this.last && !bytes.HasSuffix(bytes.TrimRight(text, "\x00"), []byte("\n"))
		switch later, known := t.rows[name]; {
		case !known:
			t.rows[name] = this
		case later.Frame.Serial == row.Frame.Serial && later.fingerprint() == this.fingerprint():
			later.copies++
			t.rows[name] = later
		}
	}
	return text, nil
}

// refresh reloads the CSV file if it has changed. If its header is invalid, the previous rows stay in use.
func (t *table) refresh(now time.Time) {
	if t.cfg.CSV == "" {
		return
	}
	info, err := os.Stat(t.cfg.CSV)
	unchanged := err == nil && t.info != nil && sameFile(t.info, info) || err != nil && t.info == nil
	if !unchanged {
		text, err := t.read()
		t.invalid = err != nil
		switch {
		case t.invalid:
			t.log.Warn("the table of frames cannot be read: its previous rows stay in use", "error", err)
		// Look for new rows. A file that is truncated or half rewritten may contain only a prefix of its old text, and
		// is then ignored.
		case !bytes.HasPrefix(t.text, text):
			t.text = text
			t.addNewRows(estimateArrival(t.info.ModTime(), t.checked, now), now)
		}
	}
	if !t.invalid {
		t.checked = now
	}
}

// estimateArrival estimates when a file was written, by the local clock. The modification time `written` is unreliable,
// because it may come from another computer's clock. So it is clamped between the times of the previous scan (`before`)
// and the current scan (`now`).
func estimateArrival(written, before, now time.Time) time.Time {
	switch {
	case written.Before(before):
		return before
	case written.After(now):
		return now
	}
	// This equals `written`, but carries a monotonic clock reading derived from `now`.
	return now.Add(written.Sub(now))
}

// addNewRows records new CSV rows in the ledger, with the time at which they appeared. Appending a copy of an earlier
// row also counts as a new row.
func (t *table) addNewRows(arrived, now time.Time) {
	var fresh []*rowState
	for name, row := range t.rows {
		if !row.identifies() {
			continue
		}
		next := &rowState{
			Name:   name,
			Row:    row.fingerprint(),
			Copies: row.copies,
			seen:   now,
		}
		next.Earliest = t.checked
		next.Latest = arrived
		if row.last { // The CSV's modification time tells exactly when its final row was written.
			next.Earliest = arrived
		}
		if old := t.ledger.states[name]; old != nil {
			if old.Row == next.Row && row.copies <= old.Copies {
				continue
			}
			next.Order = old.Order
			if old.Image == "" {
				t.log.Warn("a row of the table of frames got no image: its part may not be inspected",
					"file", name, "row", old.Row)
			}
		}
		fresh = append(fresh, next)
	}
	t.ledger.prune(func(name string) bool {
		return t.rows[name].copies == 0
	}, len(t.rows))
	// Ignore any error: assign saves each row again before using it.
	_ = t.save(fresh...)
}

// save writes states to the ledger. It logs only the first of consecutive failures.
func (t *table) save(states ...*rowState) error {
	failed := t.ledger.failed
	err := t.ledger.save(states...)
	if err != nil && !failed {
		t.log.Warn("images wait, because the use of their rows cannot be saved", "error", err)
	}
	return err
}

// mayHaveRow reports whether the CSV file may now have a usable row for the named image, so that rowFor is worth
// retrying.
func (t *table) mayHaveRow(name string, f *watchedFile) bool {
	row, listed := t.rows[name]
	if !row.identifies() {
		return listed && row.Err == nil
	}
	state := t.ledger.states[name]
	return state != nil && state.Image == "" && t.check(state, f) == nil
}

// rowFor returns the CSV row for an image file whose content is `data`. If there is no usable row yet, the error says
// why.
func (t *table) rowFor(name string, f *watchedFile, data []byte) (FrameRow, error) {
	row, listed := t.rows[name]
	switch {
	case row.Err != nil && row.isOpen:
		return row.FrameRow, faultyRow(row.Err) // If the row is never finished, the image is lost under its serial.
	case t.cfg.CSV == "" || listed && !row.identifies():
		return row.FrameRow, nil
	case !listed:
		return FrameRow{}, fmt.Errorf("%w: it has no row in the table of frames: add one and put the image back",
			inspection.ErrInvalid)
	}
	var err error
	switch state := t.ledger.states[name]; {
	case state == nil || state.Row != row.fingerprint() || state.Image != "" && state.Image != imageID(f, data):
		err = fmt.Errorf("%w: its row in the table of frames was used for an earlier image: "+
			"write a new row for each image", inspection.ErrInvalid)
	// Check a row only on first use. If state.Image is set here, the same image is being resent and was already
	// checked.
	case state.Image == "":
		err = t.check(state, f)
	}
	if err != nil && row.Err != nil {
		return FrameRow{}, fmt.Errorf("%w; also, %w", err, faultyRow(row.Err))
	} else if err != nil {
		return FrameRow{}, err
	}
	return row.FrameRow, nil
}

// check returns an error if the timing of a CSV row rules out pairing it with image f. The row may be so new that it is
// incomplete, may have expired, or may violate the RowOrder.
func (t *table) check(state *rowState, f *watchedFile) error {
	order := t.orderOf(state, f)
	usual := cmp.Or(t.cfg.RowOrder, state.Order)
	switch lead := f.arrived.Sub(state.Latest); {
	case !state.seen.Before(t.checked): // a row is trusted only once two scans have seen it
		return fmt.Errorf("%w: its row in the table of frames may be incomplete: write each row at once",
			inspection.ErrInvalid)
	case lead > t.cfg.RowTimeout:
		return fmt.Errorf("%w: its row in the table of frames has expired, because it was written %v earlier: "+
			"write a new row for each image, or raise the row timeout", inspection.ErrInvalid, lead.Round(time.Second))
	case order != "" && usual != "" && order != usual:
		return fmt.Errorf("%w: its row in the table of frames was written %s the image and not %s, so it may be "+
			"another part's: write a row for each image, or state the row order", inspection.ErrInvalid, order, usual)
	}
	return nil
}

// orderOf returns whether the row was written before or after the file, or "" if the times are too close to tell.
func (t *table) orderOf(state *rowState, f *watchedFile) RowOrder {
	switch {
	case f.arrived.Sub(state.Latest) > t.cfg.Poll:
		return RowBefore
	case state.Earliest.Sub(f.arrived) > t.cfg.Poll:
		return RowAfter
	}
	return ""
}

// assign marks the image's CSV row as used, and saves that mark to disk. If it fails, do not send the image, because
// another image could get the same row after a restart.
func (t *table) assign(name string, f *watchedFile, data []byte) error {
	if !t.rows[name].identifies() {
		return nil
	}
	unused := *t.ledger.states[name]
	used := unused
	if used.Image == "" {
		used.Image = imageID(f, data)
		used.Order = cmp.Or(t.cfg.RowOrder, used.Order, t.orderOf(&used, f))
	}
	err := t.save(&used)
	if err != nil && f.state != fileDone {
		t.ledger.states[name] = &unused
	}
	return err
}

// imageID identifies a file across restarts, by modification time and CRC-32.
func imageID(f *watchedFile, data []byte) string {
	return fmt.Sprintf("%d/%08x", f.info.ModTime().UnixNano(), crc32.ChecksumIEEE(data))
}
