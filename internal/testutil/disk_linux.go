package testutil

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// SmallDisk is a file system that a test can fill.
type SmallDisk struct {
	Dir string

	t      testing.TB
	filler *os.File
}

// MountSmallDisk mounts a tmpfs of a size such as "64m". That needs root: without it the test is skipped.
func MountSmallDisk(t testing.TB, size string) *SmallDisk {
	t.Helper()
	dir := ShortTempDir(t)
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+size); err != nil {
		t.Skipf("cannot mount a tmpfs (%v): run this test as root", err)
	}
	// Lazily, because a process that another test is starting may hold the filler open until its exec.
	t.Cleanup(func() { NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })

	filler, err := os.OpenFile(filepath.Join(dir, "filler"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	NoError(t, err)
	t.Cleanup(func() { _ = filler.Close() })
	return &SmallDisk{Dir: dir, t: t, filler: filler}
}

// Fill takes all space that is free, to the last byte. Other goroutines may call it.
func (d *SmallDisk) Fill() {
	for size := 1 << 16; size > 0; {
		_, err := d.filler.Write(make([]byte, size))
		if errors.Is(err, syscall.ENOSPC) {
			size /= 4
		} else if err != nil {
			d.t.Error(err)
			return
		}
	}
}

// Free gives back all space that Fill took.
func (d *SmallDisk) Free() {
	d.t.Helper()
	NoError(d.t, d.filler.Truncate(0))
}
