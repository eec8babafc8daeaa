//go:build unix

package certs

import (
	"io/fs"
	"os"
	"syscall"
)

// isPrivate reports whether a file belongs to this process's user and no other user has access to it.
func isPrivate(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && int(stat.Uid) == os.Geteuid() && info.Mode().Perm()&0o077 == 0
}
