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

// The sub-folders into which a Watch moves finished files.
const (
	ProcessedDir = "processed"
	FailedDir    = "failed"
)

// WatchConfig configures a Watch.
type WatchConfig struct {
	// Dir is the folder into which another program writes images.
	Dir string
	// Recursive includes the images in sub-folders, except for hidden folders, processed/ and failed/.
	Recursive bool
	// CSV is the optional path of a CSV file with the images' metadata; see ReadFramesCSV. The CSV file may change
	// while it is watched.
	//
	// Each image uses the last row that has its file name. If no row appears within GiveUp, the image is moved to
	// failed/. A row with a serial or run_id belongs to one part, so it is never used for a second image, even after a
	// restart.
	CSV string
	// RowTimeout is how long a CSV row waits for its image before the row expires. It applies only to rows that name a
	// specific part, by serial or run_id. 0 means 30 s.
	RowTimeout time.Duration
	// RowOrder specifies whether a CSV row is written before or after its image. If empty, the order is learned from
	// the first image with each file name.
	RowOrder RowOrder
	// Poll is the interval between two scans of Dir. An image is read one to two intervals after it is complete. 0
	// means 200 ms.
	Poll time.Duration
	// GiveUp is how long an incomplete file may stay unchanged before it is moved to failed/. 0 means 30 s.
	GiveUp time.Duration
	// NoSerial disables the use of file names as serials. By default, a file's name without folder and extension is the
	// serial, unless the CSV has a serial column.
	NoSerial bool
	// MaxBytes limits the size of a file and of its decoded pixels. A file over the limit is moved to failed/. 0 means
	// 64 MiB.
	MaxBytes int64
	// Levels converts images with more than 8 bits per sample to 8 bits. A CSV row may override it.
	Levels formats.Levels
	// Paced makes Next block until the caller has called Settle for the previous image. Files that pile up in the
	// meantime appear as a backlog in LiveStats.
	// Each frame then has Frame.Sample.
	Paced bool
}

// Watch is a camera.Source that polls a folder into which another program writes images. A Watch never ends by itself.
// If the folder is unreachable, the Watch logs the outage and keeps polling. Run only one Watch per folder, or each
// file is sent twice.
//
// Hidden files are ignored, so a program can write under a hidden name and then rename the file. Files without an image
// extension are also ignored, and logged once.
//
// A file is read once it is complete. It must have the same size and modification time in two scans, and contain its
// format's end marker. Files are read in order of modification time, then name. Frame.CapturedAt is the modification
// time, and Frame.Age counts from the first scan that saw this version of the file.
//
// Some files, such as a latest.jpg, are rewritten constantly. The Watch logs this once, reads whatever each scan finds,
// and skips duplicates. Such a file stays in place until the writer stops.
//
// The caller reports each image's outcome by calling Settle. If a node recorded the image, the file moves to
// processed/. Otherwise the file stays, and this Watch does not return it again. A file that stays incomplete, is too
// large or is not an image causes an ErrAcquisition. That file moves to failed/, with the reason in a text file. If a
// target name is taken, a timestamp is added.
//
// Delivery is at least once. After a restart, files that were not moved are sent again. They count as new frames,
// because a frame key includes the client's session. A file that is overwritten with different content is a new image,
// and calling Settle for the old image does not move the file.
type Watch struct {
	cfg        WatchConfig
	log        *slog.Logger
	warnLevels func(string)
	lastScan   time.Time
	lastSeen   time.Time // the time of the last successful scan
	unreadable bool      // the last scan failed
	closed     bool

	listErr      atomic.Pointer[error]     // the result of the last scan
	readingSince atomic.Pointer[time.Time] // when the current folder access began, or nil
	waitingSince atomic.Pointer[time.Time] // when the oldest queued file arrived, or nil
	settled      syncutil.Broadcast

	files map[string]*watchedFile // the files of the last scan, by name; used only by Next
	ready []string                // ready lists the names of the files to read, in order. Only Next uses it.
	// overwritten lists the image files that were overwritten before their CSV row arrived. Only the method Next uses
	// it.
	overwritten []string
	table       *table // table contains the rows of the CSV file. Only Next may change it.

	mu sync.Mutex
	// inFlight contains the files that Next has returned and that still await a Settle call. The key is
	// Acquisition.Token.
	inFlight map[uint64]*inFlightFile
	// last maps each file name to the file that Next most recently returned under that name, so that duplicates can be
	// detected. Moving a file removes its entry.
	last      map[string]*inFlightFile
	lastToken uint64

	// moveMu serialises moves, so that two files never get the same target name. It is never held together with mu.
	moveMu sync.Mutex
}

// watchedFile is the state of one file in the watched folder.
type watchedFile struct {
	info  fs.FileInfo
	since time.Time // The field `since` is the local time at which a scan first saw this version of the file.
	state watchState
	// arrived is when this version of the file was written, by the local clock. See estimateArrival.
	arrived time.Time
	// missingAt is the time of the last scan that did not find this version of the file. It is zero for a file that the
	// first scan found, which may have waited for any length of time.
	missingAt time.Time
	// awaitsRow is true if the image is complete but has no CSV row yet.
	awaitsRow bool
	// mismatches counts the reads in which the opened file differed from its directory entry.
	mismatches int
	// rewrites counts the scans that found the file replaced or rewritten. A file that merely grew does not count. The
	// count is reset when a scan finds no change.
	rewrites int
	// volatile is true if the file is rewritten constantly, and was read without waiting for it to stop changing.
	volatile bool
	warned   bool // a warning about the file has been logged
}

// volatileScans limits the wait for a file to stop changing. Once this many scans have found the file rewritten, it is
// read anyway.
const volatileScans = 3

type watchState uint8

const (
	fileNew        watchState = iota // seen by one scan
	fileStable                       // unchanged between two scans
	fileUnfinished                   // read, but incomplete
	fileDone                         // returned by Next, or rejected
)

// inFlightFile is a file that Next has returned but that has not yet been moved out of the watched folder.
type inFlightFile struct {
	name       string
	info       fs.FileInfo
	hash       uint64 // the hash of the file's contents
	volatile   bool
	recorded   bool
	moveFailed bool // a failed move was logged
}

// NewWatch returns a Watch for cfg.Dir. It creates processed/ and failed/ if they are missing.
func NewWatch(cfg WatchConfig, log *slog.Logger) (*Watch, error) {
	if log == nil {
		return nil, fmt.Errorf("%w: a watch needs a logger", inspection.ErrInvalid)
	}
	if cfg.Poll < 0 || cfg.GiveUp < 0 {
		return nil, fmt.Errorf("%w: a watch cannot scan every %v and give up after %v: use times above 0",
			inspection.ErrInvalid, cfg.Poll, cfg.GiveUp)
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
	w.warnLevels = formats.WarnOnce(log.Warn)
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
			return fmt.Errorf("%w: watched images are moved there: give this user the right to write in %s",
				err, w.cfg.Dir)
		}
	}
	return nil
}

// makeWritable creates a folder and writes a probe file, so that a missing permission is reported at startup.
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
		if len(w.overwritten) > 0 {
			return w.nextOverwritten()
		}
		for len(w.ready) > 0 {
			name := w.ready[0]
			if err := w.awaitTurn(ctx, w.files[name]); err != nil {
				return camera.Acquisition{}, err
			}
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

// awaitTurn implements WatchConfig.Paced by waiting until Settle has been called for all earlier images. Without that
// option, it returns at once.
func (w *Watch) awaitTurn(ctx context.Context, next *watchedFile) error {
	for w.cfg.Paced {
		settled := w.settled.Next()
		w.mu.Lock()
		idle := len(w.inFlight) == 0
		w.mu.Unlock()
		if idle {
			// waitingSince is the arrival time of the oldest file in the backlog, if there is a backlog. That file is
			// now `next`.
			if w.waitingSince.Load() != nil {
				w.waitingSince.Store(new(next.arrived))
			}
			break
		}
		w.readingSince.Store(nil)
		w.waitingSince.Store(new(next.arrived))
		select {
		case <-settled:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// beginReading stores the current time in readingSince, and returns it. Call it before accessing the folder, so that
// LiveStats can tell if the access hangs.
func (w *Watch) beginReading() time.Time {
	now := time.Now()
	w.readingSince.Store(&now)
	return now
}

// scan compares the folder with the previous scan and lists the files that are ready. If the folder cannot be read, the
// next scan tries again.
func (w *Watch) scan(now time.Time) {
	w.lastScan = now
	seen, err := w.list()
	w.listErr.Store(&err)
	if err != nil {
		if !w.unreadable {
			w.log.Warn("the watched folder cannot be read: images wait until it can; check the share or the rights",
				"dir", w.cfg.Dir, "error", err)
		}
		w.unreadable = true
		w.ready = nil
		return
	}
	if w.unreadable {
		w.log.Warn("the watched folder can be read again", "dir", w.cfg.Dir)
		w.unreadable = false
	}
	w.table.refresh(now)
	files := make(map[string]*watchedFile, len(seen))
	waiting := false
	w.ready = nil
	for _, s := range seen {
		f := w.track(s, now)
		files[s.name] = f
		if s.ignoreReason != "" {
			continue
		}
		w.retryMove(s.name, f, now)
		waiting = waiting || f.state == fileNew || f.state == fileStable
		volatile := f.state == fileNew && f.rewrites >= volatileScans
		abandoned := f.state == fileUnfinished && now.Sub(f.since) >= w.cfg.GiveUp
		if f.state == fileStable || volatile || abandoned {
			w.ready = append(w.ready, s.name)
		}
	}
	if !waiting {
		w.waitingSince.Store(nil)
	}
	w.files = files
	w.lastSeen = now
	w.pruneRemoved()
	w.logIgnored(seen, now)
	slices.SortFunc(w.ready, func(a, b string) int {
		if c := files[a].info.ModTime().Compare(files[b].info.ModTime()); c != 0 {
			return c
		}
		return naturalCompare(a, b)
	})
}

// track returns the new state of a file that the current scan has found.
func (w *Watch) track(s dirEntry, now time.Time) *watchedFile {
	before := w.files[s.name]
	f := before.update(s.info, now)
	if f != before {
		f.arrived = estimateArrival(s.info.ModTime(), w.lastSeen, now)
		f.missingAt = w.lastSeen
		if before != nil && before.awaitsRow {
			w.overwritten = append(w.overwritten, s.name)
		}
	}
	return f
}

// nextOverwritten removes the first name from w.overwritten, and returns an error that reports the image as lost. Its
// file was overwritten before its row appeared in the CSV.
func (w *Watch) nextOverwritten() (camera.Acquisition, error) {
	name := w.overwritten[0]
	w.overwritten = w.overwritten[1:]
	err := fmt.Errorf("%w: the image was overwritten before the table of frames had a row for it: "+
		"write a new row for each image", inspection.ErrInvalid)
	location := filepath.Join(w.cfg.Dir, filepath.FromSlash(name))
	return camera.Acquisition{Name: name}, &camera.AcquisitionError{Location: location, Err: err, IsPart: true}
}

// pruneRemoved forgets files that were sent successfully and then deleted by another program.
func (w *Watch) pruneRemoved() {
	w.mu.Lock()
	defer w.mu.Unlock()
	maps.DeleteFunc(w.last, func(name string, f *inFlightFile) bool {
		return w.files[name] == nil && f.recorded && !f.moveFailed
	})
}

// update returns a file's state after a scan. f is its state after the previous scan, or nil for a new file.
func (f *watchedFile) update(info fs.FileInfo, now time.Time) *watchedFile {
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
	// Count a rewrite unless the file has merely grown, because a growing file may just be unfinished.
	if !os.SameFile(f.info, info) || info.Size() <= f.info.Size() {
		n.rewrites++
	}
	return n
}

// Close stops the polling. Settle may still be called for images that Next has already returned.
func (w *Watch) Close() error {
	w.closed = true
	return nil
}

var (
	_ camera.Source  = (*Watch)(nil)
	_ camera.Settler = (*Watch)(nil)
)
