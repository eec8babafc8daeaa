package store

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// The data directory. FORMAT names its layout, LOCK is held while a node uses it, and assay.db is the SQLite database.
// Images are in images/YYYY/MM/DD/<result id>.<format>. BALLAST is deleted on a full disk. ID identifies the store and
// is created on demand.
const (
	databaseFile = "assay.db"
	formatFile   = "FORMAT"
	lockFile     = "LOCK"
	idFile       = "ID"
	imagesDir    = "images"
	ballastFile  = "BALLAST"

	formatWanted = "assay-data 1"
)

// layout creates or checks the data directory and locks it. Closing the returned file releases the lock.
func layout(dir string) (lock *os.File, err error) {
	if err := os.MkdirAll(filepath.Join(dir, imagesDir), 0o750); err != nil {
		return nil, fmt.Errorf(
			"make data directory %s: %w: name a directory on a local disk that this user may write to in node.data_dir",
			dir,
			err,
		)
	}
	lock, err = os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory %s: %w", dir, err)
	}
	if err := lockExclusive(lock); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf(
			"data directory %s is in use by another node (%w): stop that node, or give this one its own node.data_dir",
			dir,
			err,
		)
	}
	if err := checkFormat(dir); err != nil {
		_ = lock.Close()
		return nil, err
	}
	return lock, nil
}

// checkFormat reads FORMAT and writes it into a directory that has no data yet.
func checkFormat(dir string) error {
	path := filepath.Join(dir, formatFile)
	b, err := os.ReadFile(path)
	switch {
	case err == nil:
		if got := strings.TrimSpace(string(b)); got != formatWanted {
			return fmt.Errorf(
				"data directory %s has format %q and this program reads %q: "+
					"start the version of assayd that wrote it, or name an empty directory in node.data_dir",
				dir,
				got,
				formatWanted,
			)
		}
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("read %s: %w", path, err)
	}
	if _, err := os.Stat(filepath.Join(dir, databaseFile)); err == nil {
		return fmt.Errorf(
			"data directory %s has a database and no %s file: restore the file from the backup that the directory "+
				"came from, or name an empty directory in node.data_dir",
			dir,
			formatFile,
		)
	}
	if err := atomicfile.Write(path, []byte(formatWanted+"\n"), 0o640); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// restrictToOwner sets the database files to mode 0600, because they contain credential hashes. SQLite's side files
// inherit that mode.
func restrictToOwner(database string) error {
	f, err := os.OpenFile(database, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	for _, path := range []string{database, database + "-wal", database + "-shm"} {
		if err := os.Chmod(path, 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// ID returns the store's unique id, and creates it on first use. A copy of the data directory has the same id.
func (s *Store) ID() (string, error) {
	path := filepath.Join(s.cfg.Dir, idFile)
	b, err := os.ReadFile(path)
	if id := strings.TrimSpace(string(b)); id != "" {
		return id, nil
	}
	id := rand.Text()
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = atomicfile.Write(path, []byte(id+"\n"), 0o640)
	}
	if err != nil {
		return "", fmt.Errorf("store: its ID in %s: %w", path, classify(err))
	}
	return id, nil
}

// DiskFree returns the free bytes on the disk of the data directory.
func (s *Store) DiskFree() (int64, error) { return diskFree(s.cfg.Dir) }
