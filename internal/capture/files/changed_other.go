//go:build !linux

package files

import (
	"io/fs"
	"time"
)

// changedAt returns the zero time, which confirms no file's date.
func changedAt(fs.FileInfo) time.Time { return time.Time{} }
