package recipe

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// Stage writes text beside the file at path, which need not exist. It follows symbolic links, and keeps an existing
// file's permissions. A read-only file is fs.ErrPermission, for root too. Discard must be called.
func Stage(path string, text []byte) (*atomicfile.File, error) {
	old, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return nil, err
	case old.Mode().Perm()&0o222 == 0:
		return nil, &fs.PathError{Op: "write", Path: path, Err: fs.ErrPermission}
	default:
		if path, err = writableTarget(path); err != nil {
			return nil, err
		}
	}
	f, err := atomicfile.Create(path, 0o666)
	if err != nil {
		return nil, err
	}
	if old != nil {
		copyOwner(f.File, old)
		_ = f.Chmod(old.Mode().Perm()) // some network file systems have no modes
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync()); err != nil {
		f.Discard()
		return nil, err
	}
	return f, nil
}

// writableTarget resolves links, and checks the file's own permissions, which a rename would bypass.
func writableTarget(path string) (string, error) {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return "", err
	}
	_ = f.Close()
	return filepath.EvalSymlinks(path)
}
