package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// reject moves a file to failed/ and writes the reason beside it. The file is not read again unless it changes.
func (w *Watch) reject(name string, f *watchedFile, why error) error {
	f.state = fileDone
	moved, err := w.move(FailedDir, &inFlightFile{name: name, info: f.info})
	switch {
	case errors.Is(err, errReplaced):
		err = nil
	case err == nil && moved != "":
		err = os.WriteFile(moved+".txt", []byte(why.Error()+"\n"), 0o644)
	}
	if err != nil {
		why = fmt.Errorf("%w; and it cannot be moved to %s: %w", why, FailedDir, err)
	}
	location := filepath.Join(w.cfg.Dir, filepath.FromSlash(name))
	return &camera.AcquisitionError{Location: location, Err: why, IsPart: true}
}

// Settle tells the Watch whether a node has recorded an image that Next returned. If so, the file is moved to
// processed/. A failed move is logged, and later scans retry it. If the image was not recorded, the file stays in place
// and is sent again after a restart.
func (w *Watch) Settle(acq camera.Acquisition, recorded bool) error {
	defer w.settled.Notify()
	w.mu.Lock()
	f, ok := w.inFlight[acq.Token]
	delete(w.inFlight, acq.Token)
	if ok {
		f.recorded = recorded
		// Forget a file that was not recorded. If it is written again with the same content, it must not be skipped as
		// a duplicate.
		if !recorded && w.last[f.name] == f {
			delete(w.last, f.name)
		}
	}
	w.mu.Unlock()
	if !ok {
		return fmt.Errorf("%w: acquisition %q is not from this watch, or is settled already",
			inspection.ErrInvalid, acq.Name)
	}
	if recorded && !f.volatile {
		w.moveToProcessed(f)
	}
	return nil
}

// retryMove moves a file to processed/ if it was sent successfully but is still in place, for example after a network
// outage. A constantly rewritten (volatile) file is moved only after its writer has stopped.
func (w *Watch) retryMove(name string, f *watchedFile, now time.Time) {
	w.mu.Lock()
	last := w.last[name]
	due := last != nil && last.recorded && sameFile(last.info, f.info) &&
		(!last.volatile || now.Sub(f.since) >= w.cfg.GiveUp)
	w.mu.Unlock()
	if due {
		w.moveToProcessed(last)
	}
}

// moveToProcessed moves a successfully sent file to processed/ and stops tracking it.
func (w *Watch) moveToProcessed(f *inFlightFile) {
	w.mu.Lock()
	moving := *f
	w.mu.Unlock()
	_, err := w.move(ProcessedDir, &moving)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	// The file was overwritten after we read it. Keep it in w.last, so that the next read can tell whether the content
	// has really changed.
	case errors.Is(err, errReplaced):
	case err == nil:
		if w.last[f.name] == f {
			delete(w.last, f.name)
		}
	case !f.moveFailed:
		f.moveFailed = true
		w.log.Warn(
			"a recorded image cannot be moved: it is tried again at every scan, "+
				"and sent again if this program restarts first; check the share, its space and the rights",
			"file",
			filepath.Join(w.cfg.Dir, f.name),
			"error",
			err,
		)
	}
}

var (
	// errFolderUnavailable means that a move found neither the file nor the target folder.
	errFolderUnavailable = errors.New("the watched folder is away")
	errReplaced          = errors.New("another file has its name by now")
)

// move moves a file to a sub-folder and returns its new path, or "" if the file no longer exists.
func (w *Watch) move(sub string, f *inFlightFile) (string, error) {
	w.moveMu.Lock()
	defer w.moveMu.Unlock()
	from := filepath.Join(w.cfg.Dir, filepath.FromSlash(f.name))
	switch info, err := os.Lstat(from); {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Join(w.cfg.Dir, sub)); err != nil {
			return "", errFolderUnavailable
		}
		return "", nil
	case err != nil:
		return "", err
	case !sameFile(f.info, info):
		w.log.Info("a watched file was written over before it was settled: what is there now is taken as a new image",
			"file", from)
		return "", errReplaced
	}
	folder := filepath.Join(w.cfg.Dir, sub, filepath.Dir(filepath.FromSlash(f.name)))
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", err
	}
	to, err := freeName(folder, filepath.Base(from), f.info.ModTime())
	if err != nil {
		return "", err
	}
	if err := os.Rename(from, to); err != nil {
		return "", err
	}
	return w.verifyMove(to, f)
}

// verifyMove checks that the file now at `to` is still f. A writer may have replaced f with a new image just before the
// move. That image has not been read, so verifyMove moves it back, under a new name if necessary.
func (w *Watch) verifyMove(to string, f *inFlightFile) (string, error) {
	info, err := os.Lstat(to)
	if err != nil || sameFile(f.info, info) {
		return to, err
	}
	original := filepath.Join(w.cfg.Dir, filepath.FromSlash(f.name))
	back, err := freeName(filepath.Dir(original), filepath.Base(original), info.ModTime())
	if err != nil {
		return "", err
	}
	return "", os.Rename(to, back)
}

// freeName returns a path in dir such that neither the path nor the path plus ".txt" exists. It tries name first, then
// adds a timestamp, and then a counter.
func freeName(dir, name string, at time.Time) (string, error) {
	extension := filepath.Ext(name)
	stem := strings.TrimSuffix(name, extension)
	stamped := stem + "." + at.UTC().Format("20060102T150405.000000Z")
	for n := 0; ; n++ {
		switch {
		case n == 1:
			stem = stamped
		case n > 1:
			stem = fmt.Sprintf("%s-%d", stamped, n)
		}
		to := filepath.Join(dir, stem+extension)
		free := true
		for _, path := range []string{to, to + ".txt"} {
			if _, err := os.Lstat(path); err == nil {
				free = false
			} else if !errors.Is(err, fs.ErrNotExist) {
				return "", err
			}
		}
		if free {
			return to, nil
		}
	}
}
