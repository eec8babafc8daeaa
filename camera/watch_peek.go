package camera

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/assay-vision/assay/camera/formats"
	"github.com/assay-vision/assay/inspection"
)

// Err returns why the folder could not be read at the last poll, or nil. It may be called from any goroutine.
func (w *Watch) Err() error {
	if err := w.listErr.Load(); err != nil && *err != nil {
		return fmt.Errorf("folder %s cannot be read: %w", w.cfg.Dir, *err)
	}
	return nil
}

// Peek reads the newest image of the folder, those in processed/ and failed/ included, and moves nothing. The shot has
// no serial of the file's name and is not settled. Without any image the error is inspection.ErrNotFound.
func (w *Watch) Peek() (Shot, error) {
	var name, file string
	var newest time.Time
	for _, sub := range []string{"", ProcessedDir, FailedDir} {
		dir := filepath.Join(w.cfg.Dir, sub)
		if found, at := w.newestIn(dir); at.After(newest) {
			name, file, newest = found, filepath.Join(dir, found), at
		}
	}
	if name == "" {
		return Shot{}, fmt.Errorf("image in %s: %w", w.cfg.Dir, inspection.ErrNotFound)
	}
	row := w.table.rows[name]
	shot := Shot{Name: name, Frame: row.Frame}
	data, _, err := readPicture(file, w.cfg.MaxBytes)
	if err == nil {
		shot.Frame.Image, err = w.image(data, row)
	}
	if err != nil {
		return shot, &BadShot{file, err}
	}
	return shot, nil
}

func (w *Watch) newestIn(dir string) (newest string, at time.Time) {
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || name == ".":
		case entry.IsDir() && (!w.cfg.Recursive || hidden(entry.Name()) || name == ProcessedDir || name == FailedDir):
			return fs.SkipDir
		case entry.Type().IsRegular() && formats.HasName(name) && !hidden(entry.Name()):
			if info, err := entry.Info(); err == nil && info.ModTime().After(at) {
				newest, at = name, info.ModTime()
			}
		}
		return nil
	})
	return newest, at
}
