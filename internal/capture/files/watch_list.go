package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/internal/capture/formats"
)

// dirEntry is a file or folder that a scan sees.
type dirEntry struct {
	name    string // from the watched folder, with slashes
	info    fs.FileInfo
	foreign string // why it is left alone; empty for an image
}

// list lists the watched folder. Where processed/ is gone and there is no image, the folder is not the one that was
// opened: it is what lies under a share that is away.
func (w *Watch) list() ([]dirEntry, error) {
	var seen []dirEntry
	imageNames := 0
	err := fs.WalkDir(os.DirFS(w.cfg.Dir), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case name == ".":
			return err
		case isHidden(entry.Name()), name == ProcessedDir, name == FailedDir:
			if entry.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		s := dirEntry{name: name}
		switch {
		case errors.Is(err, fs.ErrNotExist): // it went away since
			return nil
		case err != nil:
			s.foreign = "a sub-folder that cannot be read"
		case entry.IsDir() && w.cfg.Recursive:
			return nil
		case entry.IsDir():
			s.foreign = "a sub-folder, which --recursive takes"
		case !formats.HasName(name) || !entry.Type().IsRegular():
			s.foreign = "not called an image"
		default:
			imageNames++
		}
		if s.info, err = identify(filepath.Join(w.cfg.Dir, name)); err == nil { // else it went away since
			seen = append(seen, s)
		}
		if entry.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(filepath.Join(w.cfg.Dir, ProcessedDir)); errors.Is(err, fs.ErrNotExist) {
		if imageNames == 0 {
			return nil, fmt.Errorf("it is empty, without its %s: is the share mounted?", ProcessedDir)
		}
		w.log.Warn(
			"the watched folder was replaced: its subfolders for processed files are created again",
			"dir",
			w.cfg.Dir,
		)
		return seen, w.makeFolders()
	}
	return seen, nil
}

// identify is Lstat with the identity of the file that has the name now. On Windows a directory entry may have an old
// size and no file ID, and Lstat leaves the ID to the first comparison, when the name may be another file's.
func identify(file string) (fs.FileInfo, error) {
	info, err := os.Lstat(file)
	if err == nil {
		_ = os.SameFile(info, info)
	}
	return info, err
}

// unfinished are endings that programs give a file until it is whole.
var unfinished = []string{".tmp", ".temp", ".part", ".partial", ".filepart", ".crdownload", ".writing", ".upload"}

// logIgnored says once of each file that is left alone that it is. One with the ending of an unfinished file has
// GiveUp to be renamed.
func (w *Watch) logIgnored(seen []dirEntry, now time.Time) {
	why := map[string][]string{}
	for _, s := range seen {
		f := w.files[s.name]
		rests := f.state == fileStable || s.info.IsDir()
		if slices.Contains(unfinished, strings.ToLower(path.Ext(s.name))) {
			rests = now.Sub(f.since) >= w.cfg.GiveUp
		}
		if s.foreign == "" || f.warned || !rests || filepath.Join(w.cfg.Dir, s.name) == filepath.Clean(w.cfg.CSV) {
			continue
		}
		f.warned = true
		why[s.foreign] = append(why[s.foreign], s.name)
	}
	for reason, names := range why {
		w.log.Warn(
			"left alone in the watched folder: "+reason,
			"files",
			len(names),
			"names",
			strings.Join(names[:min(len(names), 5)], ", "),
		)
	}
}
