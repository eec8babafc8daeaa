package images

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// minDirectBytes is the minimum image size for writing with O_DIRECT. Smaller images gain nothing from bypassing
	// the page cache.
	minDirectBytes = 512 << 10
	// directAlignment is the alignment of address and length that O_DIRECT requires on common disks.
	directAlignment = 4096
)

// writeDirect writes the complete blocks of a large image to a new file with O_DIRECT, and returns the number of bytes
// written. For 5 MB this takes a quarter of the CPU time of a buffered write. The caller must write the remainder,
// which is all of data if O_DIRECT is not supported.
func writeDirect(f *os.File, data []byte) (int, error) {
	if len(data) < minDirectBytes || uintptr(unsafe.Pointer(&data[0]))%directAlignment != 0 {
		return 0, nil
	}
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	if err == nil {
		_, err = unix.FcntlInt(f.Fd(), unix.F_SETFL, flags|unix.O_DIRECT)
	}
	if err != nil {
		return 0, nil
	}
	n, errWrite := f.Write(data[:len(data)/directAlignment*directAlignment])
	if _, err := unix.FcntlInt(f.Fd(), unix.F_SETFL, flags); err != nil {
		return n, err
	}
	// These errors mean that the disk or buffer does not support O_DIRECT. The caller writes the rest normally.
	if errors.Is(errWrite, unix.EINVAL) || errors.Is(errWrite, unix.EFAULT) {
		return n, nil
	}
	return n, errWrite
}

// startWriteback asks the kernel to begin writing a file to the disk, and does not wait for that. The disk then works
// while the image is hashed. Otherwise each file of a group would be written only when its turn comes to be synced.
func startWriteback(f *os.File) {
	// Ignore the error, because the call is only a hint. The later sync makes the file durable, or reports the fault.
	_ = unix.SyncFileRange(int(f.Fd()), 0, 0, unix.SYNC_FILE_RANGE_WRITE)
}
