// Package cudainstall installs CUDA or OpenVINO from Python wheels with pinned digests. Package cudalibs describes the
// installed layout. This package does not load the libraries or depend on a running node.
package cudainstall

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/dustin/go-humanize"

	"github.com/assay-vision/assay/inference/ort/cudalibs"
	"github.com/assay-vision/assay/internal/scratch"
)

// staging returns the folder in which an installation is assembled. Nodes never load libraries from it.
func staging(r cudalibs.Release) string { return r.Name() + "-partial" }

// spareBytes is the disk space that an installation must leave free, because a running node may be storing results on
// the same disk.
const spareBytes = 1e9

// Installer installs one version of a runtime's libraries.
type Installer struct {
	Release cudalibs.Release
	Source  Source
	// FreeBytes returns the free space on a folder's file system.
	FreeBytes func(dir string) (int64, error)
	// Progress is called before each wheel is fetched. The returned writer receives the wheel's bytes and is then
	// closed.
	Progress func(cudalibs.Wheel) io.WriteCloser
}

// Install installs in.Release into dir, the folder of libonnxruntime, and removes other versions. It downloads nothing
// if the files are already present, and reports whether the installation changed.
//
// Interrupting Install is safe. The folder then contains the old installation, the new installation or an incomplete
// installation. A node refuses to load an incomplete installation.
func (in Installer) Install(ctx context.Context, dir string) (changed bool, err error) {
	unlock, err := lock(dir)
	if err != nil {
		return false, err
	}
	defer unlock()
	if err := checkNoForeignProvider(dir, in.Release); err != nil {
		return false, err
	}
	changed = in.Release.Check(dir, in.Release.ONNXRuntime) != nil
	if changed {
		if err := in.replace(ctx, dir); err != nil {
			return false, err
		}
	}
	return changed, removeFolders(dir, in.Release, in.Release.Folder())
}

func (in Installer) replace(ctx context.Context, dir string) error {
	work := filepath.Join(dir, staging(in.Release))
	if err := os.RemoveAll(work); err != nil { // left over from an interrupted run
		return err
	}
	if err := os.Mkdir(work, 0o700); err != nil {
		return err
	}
	loan := scratch.NewLoan(dir)
	defer loan.Close()
	defer os.RemoveAll(work)
	folder := in.Release.Folder()
	if in.Release.CheckFiles(dir) != nil {
		assembled := filepath.Join(work, folder)
		if err := in.assemble(ctx, work, assembled, loan); err != nil {
			return err
		}
		if err := os.RemoveAll(filepath.Join(dir, folder)); err != nil { // remove any damaged installation
			return err
		}
		if err := os.Rename(assembled, filepath.Join(dir, folder)); err != nil {
			return err
		}
	}
	for _, name := range in.Release.Links() {
		link := filepath.Join(work, name)
		if err := os.Symlink(filepath.Join(folder, name), link); err != nil {
			return err
		}
		if err := os.Rename(link, filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// assemble unpacks all wheels into a new folder. Each wheel is first copied to the private work directory. This keeps
// other users from modifying a wheel after its digest has been checked.
func (in Installer) assemble(ctx context.Context, work, folder string, loan *scratch.Loan) error {
	var unpacked, largest int64
	for _, w := range in.Release.Wheels {
		largest = max(largest, w.Size)
		for _, f := range w.Files {
			unpacked += f.Size
		}
	}
	if err := in.checkSpace(work, unpacked+largest+spareBytes); err != nil {
		return err
	}
	if err := loan.Grow(unpacked + largest); err != nil {
		return err
	}
	if err := in.Source.check(in.Release.Wheels); err != nil {
		return err
	}
	// Set the mode explicitly, because the node runs as another user and root's umask may be strict.
	if err := errors.Join(os.Mkdir(folder, 0o755), os.Chmod(folder, 0o755)); err != nil {
		return err
	}
	for _, w := range in.Release.Wheels {
		archive := filepath.Join(work, w.Name())
		if err := in.fetch(ctx, w, archive); err != nil {
			return err
		}
		if err := unpack(ctx, w, archive, folder); err != nil {
			return fmt.Errorf("unpack %s: %w", w.Name(), err)
		}
		if err := os.Remove(archive); err != nil {
			return err
		}
	}
	return syncDir(folder)
}

// Download saves the wheels in dir, for installation on an offline machine. It skips wheels that are already there and
// intact.
func (in Installer) Download(ctx context.Context, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	unlock, err := lock(dir)
	if err != nil {
		return err
	}
	defer unlock()
	var missing []cudalibs.Wheel
	var size int64
	for _, w := range in.Release.Wheels {
		if copyWheel(ctx, io.Discard, Folder(dir), w) != nil {
			missing = append(missing, w)
			size += w.Size
		}
	}
	if err := in.checkSpace(dir, size); err != nil {
		return err
	}
	partial := filepath.Join(dir, "wheel.partial")
	defer os.Remove(partial)
	for _, w := range missing {
		if err := in.fetch(ctx, w, partial); err != nil {
			return err
		}
		if err := os.Rename(partial, filepath.Join(dir, w.Name())); err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// Remove deletes all versions of a runtime that Assay has installed in dir. It leaves a manually installed provider alone.
func Remove(dir string, r cudalibs.Release) error {
	unlock, err := lock(dir)
	if err != nil {
		return err
	}
	defer unlock()
	for _, name := range slices.Backward(r.Links()) {
		if cudalibs.LinkedFolder(dir, name) == "" {
			continue
		}
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			return err
		}
	}
	return removeFolders(dir, r, "")
}

func (in Installer) fetch(ctx context.Context, w cudalibs.Wheel, path string) error {
	progress := in.Progress(w)
	defer progress.Close()
	return writeFile(path, func(file io.Writer) error {
		return copyWheel(ctx, io.MultiWriter(file, progress), in.Source, w)
	})
}

func (in Installer) checkSpace(dir string, needed int64) error {
	free, err := in.FreeBytes(dir)
	if err != nil {
		return err
	}
	if free < needed {
		return fmt.Errorf("%s needs %s, and its disk has %s free: make room there",
			dir, humanize.Bytes(uint64(needed)), humanize.Bytes(uint64(free)))
	}
	return nil
}

// unpack extracts the files listed in w.Files from the wheel at path into folder. It does not trust the archive's file
// names, sizes or modes.
func unpack(ctx context.Context, w cudalibs.Wheel, path, folder string) error {
	archive, err := zip.OpenReader(path)
	if err != nil {
		return err
	}
	defer archive.Close()
	for _, f := range w.Files {
		err := writeFile(filepath.Join(folder, w.InstalledName(f)), func(file io.Writer) error {
			member, err := archive.Open(f.Path)
			if err != nil {
				return err
			}
			defer member.Close()
			return copyExactly(ctx, file, member, f.Size)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", f.Path, err)
		}
	}
	return nil
}

// writeFile creates a world-readable file, fills it by calling `write`, and syncs it to disk.
func writeFile(path string, write func(io.Writer) error) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	if err := write(file); err != nil {
		_ = file.Close()
		return err
	}
	_ = file.Chmod(0o644) // Ignore the error, because a USB stick's file system may not support permissions.
	return errors.Join(file.Sync(), file.Close())
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// lock keeps a second installer out of dir. The kernel releases the lock when the process ends.
func lock(dir string) (unlock func(), err error) {
	d, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(d.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		_ = d.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("another `assayd runtime` works in %s: wait until it ends", dir)
		}
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return func() { _ = d.Close() }, nil
}

func checkNoForeignProvider(dir string, r cudalibs.Release) error {
	for _, name := range r.Links() {
		path := filepath.Join(dir, name)
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) && cudalibs.LinkedFolder(dir, name) == "" {
			return fmt.Errorf("%s was not installed by Assay: move it away, or go on using it", path)
		}
	}
	return nil
}

// removeFolders deletes a runtime's staging folder in dir, and every installed version except the one in the folder
// `keep`.
func removeFolders(dir string, r cudalibs.Release, keep string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if name := e.Name(); name == staging(r) || r.HasKindOf(name) && name != keep {
			if err := os.RemoveAll(filepath.Join(dir, name)); err != nil {
				return err
			}
		}
	}
	return nil
}
