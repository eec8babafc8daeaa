package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/capture/formats"
)

// The folders into which a Watch moves what is settled, under the folder that it watches.
const (
	ProcessedDir = "processed"
	FailedDir    = "failed"
)

// WatchConfig says how a Watch looks at its folder.
type WatchConfig struct {
	// Dir is the folder into which another program writes images.
	Dir string
	// Recursive takes the images of sub-folders too, but for hidden ones, processed/ and failed/.
	Recursive bool
	// CSV is the path of a table of frames, see ReadFramesCSV. It may grow and change, and the last row of a name
	// counts. An image waits for its row for GiveUp at most, and goes to failed/ then. A row with a serial or a run id
	// serves one image, also across restarts. Empty: no table.
	CSV string
	// RowTimeout is how long such a row waits for its image; then it is void. 0 means 30 s.
	RowTimeout time.Duration
	// RowOrder says whether such a row is written before or after its image. Empty: as for the first image of a name.
	RowOrder RowOrder
	// Poll is the time between two scans at Dir. An image is taken one to two of them after it is whole. 0 means 200
	// ms.
	Poll time.Duration
	// GiveUp is how long a file may stay incomplete since it last changed; then it goes to failed/. 0 means 30 s.
	GiveUp time.Duration
	// NoSerial leaves the serial empty where no table gives one; false means that a file's name without folder and
	// ending is the serial.
	NoSerial bool
	// MaxBytes is the largest file that is read, and the most raw pixels that are made of one; a larger one goes to
	// failed/. 0 means 64 MiB.
	MaxBytes int64
	// Levels maps samples of more than 8 bits to 8; a table may give each image its own.
	Levels formats.Levels
}

// Watch is a Source of the images that another program writes into a folder. Hidden names are left alone, so that a
// program may write to one and rename it. What is not called an image is left alone too, and named once in the log. A
// Watch never ends by itself.
//
// A file is taken when it is whole: its size and time of change are those of the scan before, and its bytes end as its
// format ends. Of the files that are whole, the oldest comes first, then by name. Its time of change is
// Frame.CapturedAt, and Frame.Age counts from the scan that first saw it so.
//
// A name that is rewritten between all scans, such as latest.jpg, is never at rest: of it the Watch takes what is there
// at a scan, each content once, and leaves the file in its place until the writer stops. The log says so once.
//
// A file stays where it is until its acquisition is settled as recorded; then it moves to processed/. A file that does
// not become whole, is too large or no image moves to failed/ with a text beside it that says why, and is an
// ErrAcquisition. A name that is taken there already gets the file's time added. An acquisition settled as not recorded
// stays where it is, and this Watch does not offer it again.
//
// A folder that is away, as a network share may be, ends nothing: the log says when it goes and when it is back.
//
// So delivery is at least once: after a restart, what was not settled is found again, and a node sees it as a new
// frame, for a frame's key holds the session of the camera client. A file that is written over with other bytes is a
// new image; the settling of the old one does not move it. Two Watches of one folder would both take each file: run
// one.
type Watch struct {
	cfg      WatchConfig
	log      *slog.Logger
	lastScan time.Time
	lastSeen time.Time // the last look that did not fail
	blind    bool      // the last look failed
	closed   bool

	listErr      atomic.Pointer[error]     // of the last poll
	readingSince atomic.Pointer[time.Time] // nil while Next does not wait for the folder

	files map[string]*watchedFile // by name: what the last look saw; only Next touches it
	ready []string                // names to take, in order; only Next touches it
	lost  []string                // images that were overwritten while they waited for a row; only Next touches it
	table *table                  // only Next touches it

	mu       sync.Mutex
	inFlight map[uint64]*inFlightFile // shots that are not settled
	// by name: the last acquisition of a file that is, as far as is known, still in its place
	last      map[string]*inFlightFile
	lastToken uint64

	moving sync.Mutex // one move at a time, so that no two choose one name; held over file work, by nobody who takes mu
}

// watchedFile is a file of the folder.
type watchedFile struct {
	info  fs.FileInfo
	since time.Time // by our clock: when it was first seen as info says
	state watchState
	// by our clock: when it became as info says, see arrival
	arrived time.Time
	// it is a whole image, and has no row yet
	awaitsRow bool
	// reads that found another file than the listing
	mismatches int
	// looks since it was last at rest that found another file under the name, or one that did not only grow
	rewrites int
	volatile bool // it was taken without being at rest
	warned   bool // the log says that it is left alone
}

// volatileScans is how many looks must find a name written anew before it is taken although it is not at rest.
const volatileScans = 3

type watchState uint8

const (
	fileNew        watchState = iota // one look so far
	fileStable                       // two looks saw the same
	fileUnfinished                   // read, and not whole
	fileDone                         // handed out, or given up
)

// inFlightFile is a file whose acquisition is out, or recorded and not moved yet.
type inFlightFile struct {
	name     string
	info     fs.FileInfo
	sum      uint64 // of its bytes
	volatile bool
	recorded bool
	stuck    bool // the log says that it cannot be moved
}

// NewWatch makes processed/ and failed/ where they are missing.
func NewWatch(cfg WatchConfig, log *slog.Logger) (*Watch, error) {
	if log == nil {
		return nil, fmt.Errorf("%w: a watch needs a logger", inspection.ErrInvalid)
	}
	if cfg.Poll < 0 || cfg.GiveUp < 0 {
		return nil, fmt.Errorf(
			"%w: Poll is %v and GiveUp %v: use times above 0, or 0 for 200ms and 30s",
			inspection.ErrInvalid,
			cfg.Poll,
			cfg.GiveUp,
		)
	}
	if cfg.Poll == 0 {
		cfg.Poll = 200 * time.Millisecond
	}
	if cfg.GiveUp == 0 {
		cfg.GiveUp = 30 * time.Second
	}
	var err error
	if cfg.MaxBytes, err = checkMaxBytes(cfg.MaxBytes); err != nil {
		return nil, err
	}
	if err := checkFolder(cfg.Dir); err != nil {
		return nil, err
	}
	w := &Watch{
		cfg:      cfg,
		log:      log,
		files:    map[string]*watchedFile{},
		inFlight: map[uint64]*inFlightFile{},
		last:     map[string]*inFlightFile{},
	}
	if err := w.makeFolders(); err != nil {
		return nil, err
	}
	if w.table, err = openTable(cfg, log); err != nil {
		return nil, err
	}
	return w, nil
}

func (w *Watch) makeFolders() error {
	for _, sub := range []string{ProcessedDir, FailedDir} {
		if err := makeWritable(filepath.Join(w.cfg.Dir, sub)); err != nil {
			return fmt.Errorf(
				"%w: watched images are moved there: give this user the right to write in %s",
				err,
				w.cfg.Dir,
			)
		}
	}
	return nil
}

// makeWritable makes a folder and proves it, so that a missing right is told at the start and not after the first
// frame.
func makeWritable(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	probe, err := os.CreateTemp(dir, ".probe-*")
	if err != nil {
		return err
	}
	return errors.Join(probe.Close(), os.Remove(probe.Name()))
}

// Next waits for the next whole image.
func (w *Watch) Next(ctx context.Context) (camera.Acquisition, error) {
	if w.closed {
		return camera.Acquisition{}, fmt.Errorf("watch %s: %w", w.cfg.Dir, inspection.ErrClosed)
	}
	defer w.readingSince.Store(nil)
	for {
		if err := ctx.Err(); err != nil {
			return camera.Acquisition{}, err
		}
		if len(w.lost) > 0 {
			return w.nextLost()
		}
		for len(w.ready) > 0 {
			name := w.ready[0]
			w.ready = w.ready[1:]
			if acq, taken, err := w.acquire(name, w.beginReading()); taken || err != nil {
				return acq, err
			}
		}
		w.readingSince.Store(nil)
		if !w.lastScan.IsZero() {
			if !syncutil.Sleep(ctx, time.Until(w.lastScan.Add(w.cfg.Poll))) {
				return camera.Acquisition{}, ctx.Err()
			}
		}
		w.scan(w.beginReading())
	}
}

// beginReading starts the time after which the folder counts as hung, and returns the present.
func (w *Watch) beginReading() time.Time {
	now := time.Now()
	w.readingSince.Store(&now)
	return now
}

// scan compares the folder with the scan before and lists what may be taken. A folder that cannot be read (a network
// share that is away) ends nothing: its files wait there.
func (w *Watch) scan(now time.Time) {
	w.lastScan = now
	seen, err := w.list()
	w.listErr.Store(&err)
	if err != nil {
		if !w.blind {
			w.log.Warn(
				"the watched folder cannot be read: images wait until it can; check the share or the rights",
				"dir",
				w.cfg.Dir,
				"error",
				err,
			)
		}
		w.blind = true
		w.ready = nil
		return
	}
	if w.blind {
		w.log.Warn("the watched folder can be read again", "dir", w.cfg.Dir)
		w.blind = false
	}
	w.table.refresh(now)
	files := make(map[string]*watchedFile, len(seen))
	w.ready = nil
	for _, s := range seen {
		f := w.track(s, now)
		files[s.name] = f
		if s.foreign != "" {
			continue
		}
		w.tidy(s.name, f, now)
		if f.state == fileStable || f.state == fileNew && f.rewrites >= volatileScans ||
			f.state == fileUnfinished && now.Sub(f.since) >= w.cfg.GiveUp {
			w.ready = append(w.ready, s.name)
		}
	}
	w.files = files
	w.lastSeen = now
	w.forget()
	w.logIgnored(seen, now)
	slices.SortFunc(w.ready, func(a, b string) int {
		if c := files[a].info.ModTime().Compare(files[b].info.ModTime()); c != 0 {
			return c
		}
		return naturalCompare(a, b)
	})
}

// track returns what a scan knows of a file that it sees.
func (w *Watch) track(s dirEntry, now time.Time) *watchedFile {
	before := w.files[s.name]
	f := before.next(s.info, now)
	if f != before {
		f.arrived = estimateArrival(s.info.ModTime(), w.lastSeen, now)
		if before != nil && before.awaitsRow {
			w.lost = append(w.lost, s.name)
		}
	}
	return f
}

// nextLost reports an image that was overwritten as a gap.
func (w *Watch) nextLost() (camera.Acquisition, error) {
	name := w.lost[0]
	w.lost = w.lost[1:]
	err := fmt.Errorf("%w: the image was overwritten before the table of frames had a row for it: "+
		"write a new row for each image", inspection.ErrInvalid)
	location := filepath.Join(w.cfg.Dir, filepath.FromSlash(name))
	return camera.Acquisition{Name: name}, &camera.AcquisitionError{Location: location, Err: err}
}

// forget forgets the recorded images that somebody else took away.
func (w *Watch) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.last, func(name string, f *inFlightFile) bool {
		return w.files[name] == nil && f.recorded && !f.stuck
	})
}

// next is what a scan makes of a file that the scan before saw as f, or did not see (nil).
func (f *watchedFile) next(info fs.FileInfo, now time.Time) *watchedFile {
	switch {
	case f == nil:
		return &watchedFile{info: info, since: now}
	case sameFile(f.info, info):
		if f.state == fileNew {
			f.state = fileStable
		}
		f.rewrites = 0
		return f
	}
	n := &watchedFile{
		info:     info,
		since:    now,
		rewrites: f.rewrites,
		volatile: f.volatile,
		warned:   f.warned,
	}
	if !os.SameFile(f.info, info) || info.Size() <= f.info.Size() { // else it may be one image that grows
		n.rewrites++
	}
	return n
}

// Close ends the looking. Shots that are out may still be settled.
func (w *Watch) Close() error {
	w.closed = true
	return nil
}

var (
	_ camera.Source  = (*Watch)(nil)
	_ camera.Settler = (*Watch)(nil)
)
