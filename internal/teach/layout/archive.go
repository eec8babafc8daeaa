package layout

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/scratch"
)

// The limits of a ZIP file, which apply to what it unpacks to.
const (
	MaxArchiveEntries = 100_000
	MaxArchiveBytes   = 16 << 30
)

// OpenArchives returns a Disk on which each ZIP file among the paths is a folder. A path may also lead into a ZIP file,
// as export.zip/good does. The files are unpacked into a temporary folder, which Disk.Close removes.
func OpenArchives(paths ...string) (Disk, error) {
	d := Disk{unpacked: map[string]*scratch.Dir{}}
	for _, given := range paths {
		path := d.Abs(given)
		info, err := os.Stat(path)
		for err != nil && path != filepath.Dir(path) {
			path = filepath.Dir(path)
			info, err = os.Stat(path)
		}
		switch {
		case err != nil, !info.Mode().IsRegular(), d.unpacked[path] != nil:
		case hasExt(path, ".tar", ".gz", ".tgz", ".bz2", ".xz", ".7z", ".rar"):
			d.Close()
			return Disk{}, invalid("%s is an archive, but not a ZIP file: unpack it", given)
		case hasExt(path, ".zip"):
			if err := d.unpack(path); err != nil {
				d.Close()
				return Disk{}, invalid("%s cannot be unpacked: %v", given, err)
			}
		}
	}
	return d, nil
}

// Close removes what OpenArchives has unpacked.
func (d Disk) Close() {
	for _, dir := range d.unpacked {
		dir.Close()
	}
}

// unpack checks all entries before it writes the first. The stated sizes can be trusted, because archive/zip fails if an
// entry is longer.
func (d Disk) unpack(archive string) error {
	z, err := zip.OpenReader(archive)
	if err != nil {
		return fmt.Errorf("%w: download it again, or unpack it yourself", err)
	}
	defer z.Close()
	if len(z.File) > MaxArchiveEntries {
		return fmt.Errorf("it has %d entries, and the limit is %d: unpack it yourself", len(z.File), MaxArchiveEntries)
	}
	var total uint64
	for _, f := range z.File {
		f.Name = strings.ReplaceAll(f.Name, `\`, "/") // PowerShell 5 writes backslashes.
		if total += min(f.UncompressedSize64, MaxArchiveBytes+1); total > MaxArchiveBytes {
			return fmt.Errorf("it unpacks to more than %d GiB: unpack it yourself", MaxArchiveBytes>>30)
		}
		if !filepath.IsLocal(f.Name) || !f.Mode().IsRegular() && !f.Mode().IsDir() {
			return fmt.Errorf("%.80q is a link, or leads out of the archive's folder: export the images again", f.Name)
		}
	}
	dir, err := scratch.NewDir(os.TempDir(), "assay-archive-", int64(total))
	if err != nil {
		return err
	}
	d.unpacked[archive] = dir
	for _, f := range z.File {
		if slices.ContainsFunc(strings.Split(f.Name, "/"), inspection.IsSystemFile) {
			continue
		}
		if err := unpackEntry(f, filepath.Join(dir.Path, f.Name)); err != nil {
			return fmt.Errorf("%.80q: %w: unpack it yourself", f.Name, err)
		}
	}
	return nil
}

func unpackEntry(f *zip.File, path string) error {
	if f.Mode().IsDir() {
		return os.MkdirAll(path, 0o700)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	in, err := f.Open()
	if err != nil {
		return err
	}
	defer in.Close()
	// If two entries had one name, the second would silently replace the first.
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, io.LimitReader(in, MaxArchiveBytes+1))
	return errors.Join(err, out.Close())
}
