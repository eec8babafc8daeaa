package store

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

	"github.com/assay-vision/assay/inspection/atomicfile"
)

// lostAndFound is in the root of a file system that is otherwise empty.
const lostAndFound = "lost+found"

// Copy copies a data directory to a backup, or a backup to a data directory. A node may keep running on the source. The
// target must be empty or missing. The copy is durable when Copy returns nil, and a node that starts on it knows that
// it was restored. Both Copy and Open refuse an interrupted copy.
func Copy(ctx context.Context, from, to string) error {
	if refuseShared(from) != nil {
		return fmt.Errorf(
			"the results of %s are in a shared database: back that up with PostgreSQL's tools, "+
				"and copy the directory as files",
			from,
		)
	}
	for _, name := range [...]string{formatFile, databaseFile} {
		if _, err := os.Stat(filepath.Join(from, name)); err != nil {
			return fmt.Errorf("%s is neither a data directory nor a complete backup: %w: check the path", from, err)
		}
	}
	if err := checkFormat(from); err != nil {
		return err
	}
	target, err := emptyDir(to)
	if err != nil {
		return err
	}
	// The database goes first: an image without a row is removed at the next start, but a row without its image is a
	// loss. FORMAT goes last and says that the copy is complete.
	for _, step := range [...]func() error{
		func() error {
			return copyDatabase(ctx, filepath.Join(from, databaseFile), filepath.Join(to, databaseFile))
		},
		func() error { return treeCopy{from, to, target}.copy(ctx, ".") },
		func() error { return syncFileSystem(to) },
		func() error {
			return atomicfile.Write(filepath.Join(to, restoredFile), nil, 0o640)
		},
		func() error {
			return atomicfile.Write(filepath.Join(to, formatFile), []byte(formatWanted+"\n"), 0o640)
		},
	} {
		if err := step(); err != nil {
			return fmt.Errorf("%w: the copy in %s is incomplete, empty it before the next attempt", err, to)
		}
	}
	return nil
}

func emptyDir(dir string) (fs.FileInfo, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return e.Name() != lostAndFound
	}) {
		return nil, fmt.Errorf(
			"%s is not empty, and nothing is overwritten: name a new directory, "+
				"or move this one away while no node runs on it",
			dir,
		)
	}
	return os.Stat(dir)
}

// copyDatabase copies a consistent snapshot. SQLite's backup API would restart at each commit of a running node.
func copyDatabase(ctx context.Context, from, to string) error {
	if err := restrictToOwner(to); err != nil {
		return err
	}
	db, err := sql.Open("sqlite", "file:"+(&url.URL{Path: from}).EscapedPath()+"?mode=ro&_busy_timeout=5000")
	if err != nil {
		return err
	}
	defer db.Close()
	// A file that was cut to nothing is a valid, empty database.
	if _, err = readRevision(ctx, db); err == nil {
		_, err = db.ExecContext(ctx, "VACUUM INTO ?1", to)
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

func notCopied(name string) bool {
	return strings.HasPrefix(name, databaseFile) || strings.HasPrefix(name, startPrefix) ||
		slices.Contains(
			[]string{formatFile, lockFile, ballastFile, lostAndFound, filepath.Join(imagesDir, tmpDir)},
			name,
		)
}

func (c treeCopy) copy(ctx context.Context, name string) error {
	if err := ctx.Err(); err != nil || notCopied(name) {
		return err
	}
	from := filepath.Join(c.from, name)
	to := filepath.Join(c.to, name)
	info, err := os.Stat(from) // follows links: images may lie on another disk
	switch {
	case err != nil:
		return err
	case os.SameFile(info, c.target):
		return fmt.Errorf("%s lies inside %s: name a directory on another disk", c.to, c.from)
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
	dst, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode|0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(dst, src)
	return errors.Join(err, dst.Close())
}
