package files

import (
	"io/fs"
	"syscall"
	"time"
)

// changedAt returns when a file was last written, moved or given another date. Unlike the time of modification, no
// program can set this time.
func changedAt(info fs.FileInfo) time.Time {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return time.Unix(stat.Ctim.Unix())
	}
	return time.Time{}
}
