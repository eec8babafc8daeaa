package datadir

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	_ "modernc.org/sqlite" // the driver for CopyDatabase

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// lostAndFound is in the root of a file system that is otherwise empty.
const lostAndFound = "lost+found"

// Copy copies a data directory to a backup, or a backup to a data directory. A node may keep running on the source. The
// target must be empty or missing. The copy is durable when Copy returns nil, and a node that starts on it knows that
// it was restored. Both Copy and Open refuse an interrupted copy.
func Copy(ctx context.Context, from, to string) error {
	if IsShared(from) {
		return fmt.Errorf(
			"the results of %s are in a shared database: back that up with PostgreSQL's tools, "+
				"and copy the directory as files",
			from,
		)
	}
	if err := CheckDatabase(from); err != nil {
		return err
	}
	target, err := makeEmptyDir(to)
	if err != nil {
		return err
	}
	// The database goes first: an image without a row is removed at the next start, but a row without its image is a
	// loss. FORMAT goes last and says that the copy is complete.
	for _, step := range [...]func() error{
		func() error {
			return CopyDatabase(ctx, filepath.Join(from, DatabaseFile), filepath.Join(to, DatabaseFile))
		},
		func() error { return treeCopy{from, to, target}.copy(ctx, ".") },
		func() error { return syncFileSystem(to) },
		func() error {
			return atomicfile.Write(filepath.Join(to, restoredFile), nil, 0o640)
		},
		func() error {
			return atomicfile.Write(filepath.Join(to, formatFile), []byte(currentFormat+"\n"), 0o640)
		},
	} {
		if err := step(); err != nil {
			return fmt.Errorf("%w: the copy in %s is incomplete, empty it before the next attempt", err, to)
		}
	}
	return nil
}

func makeEmptyDir(dir string) (fs.FileInfo, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	isContent := func(e fs.DirEntry) bool { return e.Name() != lostAndFound }
	if slices.ContainsFunc(entries, isContent) {
		return nil, fmt.Errorf(
			"%s is not empty, and nothing is overwritten: name a new directory, "+
				"or move this one away while no node runs on it",
			dir,
		)
	}
	return os.Stat(dir)
}

// CopyDatabase copies a consistent snapshot. SQLite's backup API would restart at each commit of a running node.
func CopyDatabase(ctx context.Context, from, to string) error {
	if err := RestrictToOwner(to); err != nil {
		return err
	}
	db, err := sql.Open("sqlite", "file:"+(&url.URL{Path: from}).EscapedPath()+"?mode=ro&_busy_timeout=5000")
	if err != nil {
		return err
	}
	defer db.Close()
	// A file that was cut to nothing is a valid, empty database.
	err = db.QueryRowContext(ctx, "SELECT 1 FROM sqlite_schema LIMIT 1").Scan(new(int))
	if errors.Is(err, sql.ErrNoRows) {
		err = errors.New("the file is empty")
	}
	if err == nil {
		_, err = db.ExecContext(ctx, "VACUUM INTO $1", to)
	}
	if err != nil {
		return fmt.Errorf("copy database %s: %w", from, err)
	}
	return nil
}

// treeCopy copies what a data directory holds besides its database.
type treeCopy struct {
	from, to string
	target   fs.FileInfo // of to
}

// isExcluded reports whether an entry is left out of a tree copy: it is copied separately, or belongs to one run.
func isExcluded(name string) bool {
	excluded := []string{formatFile, lockFile, ReserveFile, lostAndFound, filepath.Join(ImagesDir, ImagesTempDir)}
	return slices.Contains(excluded, name) || strings.HasPrefix(name, DatabaseFile) ||
		strings.HasPrefix(name, startPrefix)
}

func (c treeCopy) copy(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil || isExcluded(name) {
		return err
	}
	from := filepath.Join(c.from, name)
	to := filepath.Join(c.to, name)
	info, err := os.Stat(from) // follows links: images may be on another disk
	switch {
	case err != nil:
		return err
	case os.SameFile(info, c.target):
		return fmt.Errorf("%s is inside %s: name a directory on another disk", c.to, c.from)
	case isSame(to, info):
		return nil // both directories link to one images folder
	case info.Mode().IsRegular():
		return copyFile(from, to, info.Mode().Perm())
	case !info.IsDir():
		return nil // a socket
	}
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, info.Mode().Perm()|0o700); err != nil {
		return err
	}
	for _, e := range entries {
		if err := c.copy(ctx, filepath.Join(name, e.Name())); err != nil {
			// Retention removes images meanwhile.
			if _, gone := os.Lstat(filepath.Join(from, e.Name())); !errors.Is(gone, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

func copyFile(from, to string, mode fs.FileMode) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode|0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}

// CheckDatabase returns an error unless dir is a data directory, or a complete backup, with a SQLite database.
func CheckDatabase(dir string) error {
	for _, name := range [...]string{formatFile, DatabaseFile} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("%s is neither a data directory nor a complete backup: %w: check the path", dir, err)
		}
	}
	return checkFormat(dir)
}

// CopyImages copies the image files of one data directory to another, durably. It overwrites files of the same name, so
// it can be repeated.
func CopyImages(ctx context.Context, from, to string) error {
	target, err := os.Stat(to)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(from, ImagesDir)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := (treeCopy{from, to, target}).copy(ctx, ImagesDir); err != nil {
		return err
	}
	return syncFileSystem(to)
}

func isSame(path string, info fs.FileInfo) bool {
	other, err := os.Stat(path)
	return err == nil && os.SameFile(info, other)
}
