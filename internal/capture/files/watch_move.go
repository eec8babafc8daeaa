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

// reject moves a file to failed/ and says why there; it is not looked at again unless it changes.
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
	return &camera.AcquisitionError{Location: filepath.Join(w.cfg.Dir, filepath.FromSlash(name)), Err: why}
}

// Settle moves a recorded acquisition's file to processed/. Where that fails, as with a share that is away, the log
// says so, and later scans try again. One that is not recorded stays where it is, for the next start.
func (w *Watch) Settle(acq camera.Acquisition, recorded bool) error {
	w.mu.Lock()
	f, ok := w.inFlight[acq.Token]
	delete(w.inFlight, acq.Token)
	if ok {
		f.recorded = recorded
		if !recorded && w.last[f.name] == f { // written anew, the same bytes are offered again
			delete(w.last, f.name)
		}
	}
	w.mu.Unlock()
	if !ok {
		return fmt.Errorf(
			"%w: shot %q is no shot of this watch, or is settled already",
			inspection.ErrInvalid,
			acq.Name,
		)
	}
	if recorded && !f.volatile {
		w.put(f)
	}
	return nil
}

// tidy moves what is recorded and still in its place, such as after a share was away. A file that was always written
// anew is left to its writer until that has stopped.
func (w *Watch) tidy(name string, f *watchedFile, now time.Time) {
	w.mu.Lock()
	last := w.last[name]
	due := last != nil && last.recorded && sameFile(last.info, f.info) &&
		(!last.volatile || now.Sub(f.since) >= w.cfg.GiveUp)
	w.mu.Unlock()
	if due {
		w.put(last)
	}
}

// put moves a recorded file to processed/, and forgets it once it is no longer in its place.
func (w *Watch) put(f *inFlightFile) {
	w.mu.Lock()
	moving := *f
	w.mu.Unlock()
	_, err := w.move(ProcessedDir, &moving)
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case errors.Is(err, errReplaced): // by other bytes, or by the same: whoever takes it next knows
	case err == nil:
		if w.last[f.name] == f {
			delete(w.last, f.name)
		}
	case !f.stuck:
		f.stuck = true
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
	errAway     = errors.New("the watched folder is away") // neither a file nor the folder for it is there
	errReplaced = errors.New("another file has its name by now")
)

// move moves a file to a sub-folder and returns its new path; "" where the file is gone.
func (w *Watch) move(sub string, f *inFlightFile) (string, error) {
	w.moving.Lock()
	defer w.moving.Unlock()
	from := filepath.Join(w.cfg.Dir, filepath.FromSlash(f.name))
	switch info, err := os.Lstat(from); {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Join(w.cfg.Dir, sub)); err != nil {
			return "", errAway
		}
		return "", nil
	case err != nil:
		return "", err
	case !sameFile(f.info, info):
		w.log.Info(
			"a watched file was written over before it was settled: what is there now is taken as a new image",
			"file",
			from,
		)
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
	return w.verify(to, f)
}

// verify looks at what was moved. A writer may have put a new image under the name just before: nobody has seen that
// one yet, so it goes back, under another name if its own is taken again.
func (w *Watch) verify(to string, f *inFlightFile) (string, error) {
	info, err := os.Lstat(to)
	if err != nil || sameFile(f.info, info) {
		return to, err
	}
	home := filepath.Join(w.cfg.Dir, filepath.FromSlash(f.name))
	back, err := freeName(filepath.Dir(home), filepath.Base(home), info.ModTime())
	if err != nil {
		return "", err
	}
	return "", os.Rename(to, back)
}

// freeName finds a name in dir that neither a file nor the text beside one has: name itself, then with its time, then
// with a number too.
func freeName(dir, name string, at time.Time) (string, error) {
	ending := filepath.Ext(name)
	stem := strings.TrimSuffix(name, ending)
	stamped := stem + "." + at.UTC().Format("20060102T150405.000000Z")
	for n := 0; ; n++ {
		switch {
		case n == 1:
			stem = stamped
		case n > 1:
			stem = fmt.Sprintf("%s-%d", stamped, n)
		}
		to := filepath.Join(dir, stem+ending)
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
