package recipe

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Staged is a recipe's next text in a hidden file, so that no scan and no crash sees half of it.
type Staged struct{ hidden, path string }

// Stage writes text beside the file at path, which need not exist. It follows symbolic links, and keeps an existing
// file's permissions. A read-only file is fs.ErrPermission, for root too. Discard must be called.
func Stage(path string, text []byte) (*Staged, error) {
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
	s := &Staged{hidden: filepath.Join(filepath.Dir(path), "."+rand.Text()+".new"), path: path}
	f, err := os.Create(s.hidden)
	if err != nil {
		return nil, err
	}
	if old != nil {
		copyOwner(f, old)
		_ = f.Chmod(old.Mode().Perm()) // some network file systems have no modes
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		s.Discard()
		return nil, err
	}
	return s, nil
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

// Commit replaces the file, atomically and durably.
func (s *Staged) Commit() error {
	if err := os.Rename(s.hidden, s.path); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(s.path))
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

// Discard removes the hidden file. After Commit it does nothing.
func (s *Staged) Discard() { _ = os.Remove(s.hidden) }
