package datadir

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/atomicfile"
	"github.com/assay-vision/assay/internal/addressfile"
)

// lostAndFound is the directory that exists even in a new file system, so backups and restores ignore it.
const lostAndFound = "lost+found"

// FirstAdminFile contains the link for creating the first admin account. It exists only while the link is valid.
// Backups omit the file, because anyone with the backup could otherwise become the running node's admin.
const FirstAdminFile = "first-admin.url"

// MaxImageDelay is the longest time between recording a result and writing its image, as long as the disk keeps up.
const MaxImageDelay = 2 * time.Second

// BackupOptions configures Backup.
type BackupOptions struct {
	WithoutImages bool
	// Outside lists the full paths of files outside the data directory to include in the backup. Missing files are
	// skipped. Restore puts these files under OutsideDir.
	Outside []string
	// CheckOutside, if not nil, is called for each archived file from the Outside list. It returns an error if the file
	// is damaged.
	CheckOutside func(path string) error
}

// skips reports whether a backup leaves out an entry of the data directory.
func (o BackupOptions) skips(name string) bool {
	return isExcluded(name) || o.WithoutImages && name == ImagesDir
}

// CheckBackup returns an error unless dir is a data directory that Backup can save.
func CheckBackup(dir string) error {
	if IsShared(dir) {
		return fmt.Errorf("%w: this node's results are in a shared database: back that up with PostgreSQL's tools, "+
			"and copy the data directory as files", inspection.ErrRefused)
	}
	return CheckDatabase(dir)
}

// BackupBytes returns the size of a backup before compression.
func BackupBytes(ctx context.Context, dir string, o BackupOptions) (int64, error) {
	size := DatabaseBytes(dir)
	for _, path := range o.Outside {
		size += fileSize(path)
	}
	err := walk(ctx, dir, ".", o.skips, func(name string, _ error) error {
		size += fileSize(filepath.Join(dir, name))
		return nil
	})
	return size, err
}

// Backup writes a data directory to out as a tar archive, compressed with Zstandard. It works while the node is
// running, and even if the node's disk is full.
// If files are damaged or unreadable, Backup still completes the archive, and then returns a *DamageError. After any
// other error, the archive is unusable.
func Backup(ctx context.Context, dir string, out io.Writer, o BackupOptions) error {
	if err := CheckBackup(dir); err != nil {
		return err
	}
	db, err := openReadOnly(ctx, filepath.Join(dir, DatabaseFile))
	if err != nil {
		return err
	}
	defer db.Close()
	compressed, err := zstd.NewWriter(out, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	a := &archiver{dir: dir, db: db, tar: tar.NewWriter(compressed)}
	// Archive the database before the images. An image without a row is simply removed at the next start, whereas a row
	// without its image means lost data.
	if err := a.addDatabase(ctx); err != nil {
		return err
	}
	if err := a.addFiles(ctx, o); err != nil {
		return err
	}
	if err := errors.Join(a.tar.Close(), compressed.Close()); err != nil {
		return err
	}
	if len(a.damage) > 0 {
		return &DamageError{Files: a.damage}
	}
	return nil
}

// Restore unpacks a backup into the directory `to`, which must be empty or missing. It then calls finish, which may add
// files, and finally marks the directory as complete. Lock refuses an incomplete directory.
//
// On success, all files are synced to disk. A marker file tells the node at its next start that the data was restored.
func Restore(ctx context.Context, in io.Reader, to string, finish func() error) error {
	if err := makeEmptyDir(to); err != nil {
		return err
	}
	for _, step := range [...]func() error{
		func() error { return unpack(ctx, in, to) },
		finish,
		func() error { return syncFileSystem(to) },
		func() error { return atomicfile.Write(filepath.Join(to, restoredFile), nil, 0o640) },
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

func unpack(ctx context.Context, in io.Reader, to string) error {
	plain, err := zstd.NewReader(in)
	if err != nil {
		return err
	}
	defer plain.Close()
	var format []byte
	for r := tar.NewReader(plain); err == nil; {
		var h *tar.Header
		switch h, err = r.Next(); {
		case err != nil:
		case h.Typeflag != tar.TypeReg || !filepath.IsLocal(h.Name):
			err = fmt.Errorf("%.80q does not belong in a data directory", h.Name)
		case h.Name == formatFile:
			format, err = io.ReadAll(io.LimitReader(r, 100))
		default:
			err = cmp.Or(
				ctx.Err(),
				writeFile(filepath.Join(to, h.Name), r, h.FileInfo().Mode().Perm()),
			) //nolint:gosec // it is local
		}
	}
	if errors.Is(err, io.EOF) {
		_, err = io.Copy(io.Discard, plain) // read to the end to verify the checksum
	}
	if got := strings.TrimSpace(string(format)); err == nil && got != currentFormat {
		err = fmt.Errorf("its format is %q, and this program reads %q", got, currentFormat)
	}
	if _, ofDisk := errors.AsType[*fs.PathError](err); err != nil && !ofDisk && ctx.Err() == nil {
		return fmt.Errorf("the file is damaged, or is not a complete backup (%w)", err)
	}
	return err
}

func makeEmptyDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	isContent := func(e fs.DirEntry) bool { return e.Name() != lostAndFound }
	if slices.ContainsFunc(entries, isContent) {
		return fmt.Errorf("%s is not empty, and nothing is overwritten: name a new directory, "+
			"or move this one away while no node runs on it", dir)
	}
	return err
}

// isExcluded reports whether to skip an entry when copying a data directory, either because the entry is copied
// separately or because it is temporary.
func isExcluded(name string) bool {
	excluded := []string{
		formatFile,
		lockFile,
		addressfile.Name,
		FirstAdminFile,
		ReserveFile,
		RestoredDir,
		TakeoverFile,
		TeachingCacheDir,
		lostAndFound,
		filepath.Join(ImagesDir, ImagesTempDir),
	}
	return slices.Contains(excluded, name) || strings.HasPrefix(name, DatabaseFile) ||
		strings.HasPrefix(name, startPrefix) || strings.HasPrefix(name, ModelsDir+"/.")
}

// walk calls visit for each regular file in the tree at root/name. For an entry that cannot be read, visit gets the
// error. Unlike filepath.Walk, walk follows symbolic links, because the images may be on another disk.
func walk(ctx context.Context, root, name string, skip func(string) bool, visit func(string, error) error) error {
	if err := ctx.Err(); err != nil || skip(name) {
		return err
	}
	path := filepath.Join(root, name)
	var entries []fs.DirEntry
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		entries, err = os.ReadDir(path)
	}
	switch {
	case err != nil && isGone(path):
		return nil
	case err != nil || info.Mode().IsRegular():
		return visit(name, err)
	}
	for _, e := range entries {
		if err := walk(ctx, root, filepath.Join(name, e.Name()), skip, visit); err != nil {
			return err
		}
	}
	return nil
}

// isGone reports whether a path no longer exists, for example because the node has just deleted an old image. A
// dangling link, such as a link to an unmounted disk, does not count as gone.
func isGone(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

func writeFile(to string, from io.Reader, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return err
	}
	file, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode|0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, from)
	return errors.Join(err, file.Close())
}

// CheckDatabase returns an error unless dir is a complete data directory with a SQLite database.
func CheckDatabase(dir string) error {
	for _, name := range [...]string{formatFile, DatabaseFile} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("%s is not a complete data directory: %w: check the path", dir, err)
		}
	}
	return checkFormat(dir)
}

// CopyImages copies the image files of one data directory to another, durably. It overwrites files of the same name, so
// it can be repeated.
func CopyImages(ctx context.Context, from, to string) error {
	images, err := os.Stat(filepath.Join(from, ImagesDir))
	if errors.Is(err, fs.ErrNotExist) || isSame(filepath.Join(to, ImagesDir), images) {
		return nil
	}
	err = walk(ctx, from, ImagesDir, isExcluded, func(name string, err error) error {
		if err != nil {
			return err
		}
		file, err := os.Open(filepath.Join(from, name))
		if err != nil {
			return err
		}
		defer file.Close()
		// Do not copy a file onto itself. That could happen if both data directories link to the same image folder.
		if info, err := file.Stat(); err != nil || isSame(filepath.Join(to, name), info) {
			return err
		}
		return writeFile(filepath.Join(to, name), file, 0o640)
	})
	if err != nil {
		return err
	}
	return syncFileSystem(to)
}

func isSame(path string, info fs.FileInfo) bool {
	other, err := os.Stat(path)
	return err == nil && os.SameFile(info, other)
}
