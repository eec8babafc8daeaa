package datadir

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// lockExclusive locks the file without waiting. The kernel releases the lock when the process exits.
func lockExclusive(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
}

func unlock(f *os.File) error {
	return unix.Flock(int(f.Fd()), unix.LOCK_UN)
}

// FreeBytes returns the bytes that an ordinary user may still write on path's file system.
func FreeBytes(path string) (int64, error) {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return 0, err
	}
	return int64(st.Bavail) * st.Bsize, nil
}

// NetworkFileSystem returns the name of the network file system that path is on, and "" on a local one. SQLite's locks
// and shared memory do not hold over a network.
func NetworkFileSystem(path string) string {
	var st unix.Statfs_t
	if err := unix.Statfs(path, &st); err != nil {
		return ""
	}
	switch uint32(st.Type) { // the magic numbers are 32 bits wide, st.Type is as wide as the machine's word
	case unix.NFS_SUPER_MAGIC:
		return "nfs"
	case unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
		return "smb"
	case unix.CEPH_SUPER_MAGIC:
		return "ceph"
	case unix.AFS_SUPER_MAGIC, unix.AFS_FS_MAGIC:
		return "afs"
	case unix.V9FS_MAGIC:
		return "9p"
	}
	return ""
}

// FileID returns inode and birth time, which distinguish a file from its copies. Both survive a rename, chown, reboot
// and remount. It is empty on file systems that are not known to preserve them.
func FileID(path string) string {
	var fs unix.Statfs_t
	var st unix.Statx_t
	const wanted, zfsMagic = unix.STATX_INO | unix.STATX_BTIME, 0x2fc12fc1
	failed := unix.Statfs(path, &fs) != nil || unix.Statx(unix.AT_FDCWD, path, 0, wanted, &st) != nil
	if failed || st.Mask&wanted != wanted {
		return ""
	}
	switch uint32(fs.Type) {
	case unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC, unix.BTRFS_SUPER_MAGIC, unix.F2FS_SUPER_MAGIC, unix.TMPFS_MAGIC,
		unix.OVERLAYFS_SUPER_MAGIC, zfsMagic:
		return fmt.Sprintf("%d %d.%09d", st.Ino, st.Btime.Sec, st.Btime.Nsec)
	}
	return ""
}

// syncFileSystem makes all files on dir's file system durable with one wait.
func syncFileSystem(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return unix.Syncfs(int(d.Fd()))
}
