// Package datadir manages the directory in which a node keeps its database and images. It defines the layout, locks the
// directory, makes and restores backups, and maintains the marker files that reveal a restore. The contents of the
// database belong to package store.
package datadir

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
)

// The entries of a data directory.
const (
	// DatabaseFile is the SQLite database.
	DatabaseFile = "assay.db"
	// JournalFile is the node's local log of the records that it writes to the shared PostgreSQL database.
	JournalFile = "journal.db"
	// FencingTokensFile records the highest fencing tokens that the node has seen. The token rises with each database
	// failover, so a lower ID reveals an outdated primary.
	FencingTokensFile = "timelines.json"
	// ImagesDir holds the images, as YYYY/MM/DD/<result id>.<format>.
	ImagesDir = "images"
	// ImagesTempDir contains the images that are still being written. It is a subdirectory of ImagesDir, so that both
	// are on the same file system.
	ImagesTempDir = "tmp"
	// ModelsDir contains a folder for each model version and add-on, named after its digest.
	ModelsDir = "models"
	// TeachingCacheDir contains crops and features of taught images, which can be computed again at any time.
	TeachingCacheDir = "teaching-cache"
	// ReserveFile sets aside some disk space, which the node frees when the disk is full.
	ReserveFile = "RESERVE"
	// RestoredDir contains the restored files that were originally outside the data directory.
	RestoredDir = "restored"
	// OutsideDir is where Restore puts the files that were listed in BackupOptions.Outside. Each file's original full
	// path is recreated below this directory.
	OutsideDir = RestoredDir + "/files"
	// DamageFile is created by restoring a backup that found damaged files, and lists those files.
	DamageFile = RestoredDir + "/damaged.txt"
	// RestoredCamerasDir contains the restored files of the node's own camera agent, until the agent receives them. It
	// lies outside RestoredDir, so that a backup that is made in the meantime includes the cameras.
	RestoredCamerasDir = "restored-cameras"
	// TakeoverFile exists from a restore until an admin confirms that this node replaces the old node.
	TakeoverFile = "TAKEOVER-PENDING"

	formatFile = "FORMAT" // formatFile contains the version of the directory's layout.
	lockFile   = "LOCK"   // lockFile is locked while a node uses the directory.
	idFile     = "ID"     // idFile contains the directory's unique ID. It is created on first use.
	// sharedFile exists once the node has used a shared database. It lists every name that the node has had.
	sharedFile = "SHARED"
)

// currentFormat is the content of formatFile.
const currentFormat = "assay-data 1"

type fileLock struct{ file *os.File }

// Close unlocks and closes the file. Closing alone might not release the lock, because a newly forked child process
// shares the open file until the child calls exec.
func (l fileLock) Close() error {
	return errors.Join(unlock(l.file), l.file.Close())
}

// Lock locks the data directory, creating it if necessary. Close the returned Closer to release the lock.
func Lock(dir string) (io.Closer, error) {
	if err := os.MkdirAll(filepath.Join(dir, ImagesDir), 0o750); err != nil {
		return nil, fmt.Errorf(
			"make data directory %s: %w: name a directory on a local disk that this user may write to in node.data_dir",
			dir, err,
		)
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_RDWR|os.O_CREATE, 0o640)
	if err != nil {
		return nil, fmt.Errorf("open lock of data directory %s: %w", dir, err)
	}
	if err := lockExclusive(lock); err != nil {
		_ = lock.Close()
		return nil, fmt.Errorf(
			"data directory %s is in use by another node (%w): stop that node, or give this one its own node.data_dir",
			dir, err,
		)
	}
	if err := checkFormat(dir); err != nil {
		_ = fileLock{lock}.Close()
		return nil, err
	}
	return fileLock{lock}, nil
}

// checkFormat returns an error unless the FORMAT file names the layout that this program uses. It creates the file if
// the directory has no database yet.
func checkFormat(dir string) error {
	path := filepath.Join(dir, formatFile)
	b, err := os.ReadFile(path)
	switch {
	case err == nil:
		if got := strings.TrimSpace(string(b)); got != currentFormat {
			return fmt.Errorf(
				"data directory %s has format %q and this program reads %q: "+
					"start the version of assayd that wrote it, or name an empty directory in node.data_dir",
				dir,
				got,
				currentFormat,
			)
		}
		return nil
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("read %s: %w", path, err)
	}
	if _, err := os.Stat(filepath.Join(dir, DatabaseFile)); err == nil {
		return fmt.Errorf(
			"data directory %s has a database and no %s file: restore the file from the backup that the directory "+
				"came from, or name an empty directory in node.data_dir",
			dir,
			formatFile,
		)
	}
	if err := atomicfile.Write(path, []byte(currentFormat+"\n"), 0o640); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}

// RestrictToOwner sets the database files to mode 0600, because they contain credential hashes. SQLite's side files
// inherit that mode.
func RestrictToOwner(database string) error {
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

// ID returns the directory's unique id, and creates it on first use. A copy of the directory has the same id.
func ID(dir string) (string, error) {
	path := filepath.Join(dir, idFile)
	b, err := os.ReadFile(path)
	if id := strings.TrimSpace(string(b)); id != "" {
		return id, nil
	}
	id := rand.Text()
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = atomicfile.Write(path, []byte(id+"\n"), 0o640)
	}
	if err != nil {
		return "", fmt.Errorf("store: its ID in %s: %w", path, Classify(err))
	}
	return id, nil
}

// MarkShared records that the named node uses the directory with a shared database. It returns all node names recorded
// so far.
func MarkShared(dir, node string) ([]string, error) {
	path := filepath.Join(dir, sharedFile)
	b, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	names := strings.FieldsFunc(string(b), func(r rune) bool { return r == '\n' })
	if slices.Contains(names, node) {
		return names, nil
	}
	names = append(names, node)
	return names, atomicfile.Write(path, []byte(strings.Join(names, "\n")+"\n"), 0o640)
}

// IsShared reports whether the directory has been used with a shared database.
func IsShared(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, sharedFile))
	return err == nil
}

// Classify marks err as inspection.ErrDiskFull if the disk is full, over quota, failing or read-only. Other errors are
// returned unchanged.
func Classify(err error) error {
	if errors.Is(err, inspection.ErrDiskFull) {
		return err
	}
	for _, errno := range [...]error{syscall.ENOSPC, syscall.EDQUOT, syscall.EIO, syscall.EROFS} {
		if errors.Is(err, errno) {
			return fmt.Errorf("%w: %w", inspection.ErrDiskFull, err)
		}
	}
	return err
}

// LockSource locks a data directory so that no node can start in it while the caller reads it. Unlike Lock, it creates
// no files. If dir is the same as `own`, which the caller has already locked, it is not locked again. Call unlock when
// done.
func LockSource(dir, own string) (unlock func(), err error) {
	lock, err := os.Open(filepath.Join(dir, lockFile))
	if errors.Is(err, fs.ErrNotExist) {
		return func() {}, nil // a restored backup has no lock file
	}
	if err != nil {
		return nil, err
	}
	unlock = func() { _ = lock.Close() }

	if info, err := lock.Stat(); err == nil && isSame(filepath.Join(own, lockFile), info) {
		return unlock, nil
	}
	if err := lockExclusive(lock); err != nil {
		unlock()
		return nil, fmt.Errorf("data directory %s is in use by a node (%w): stop that node", dir, err)
	}
	return unlock, nil
}
