//go:build !linux

package datadir

import (
	"fmt"
	"os"

	"github.com/assay-vision/assay/inspection"
)

// A data directory needs flock and statfs as Linux has them; elsewhere the programs build and the store refuses to
// open.
func lockExclusive(*os.File) error {
	return fmt.Errorf("%w: the store runs on Linux only", inspection.ErrUnavailable)
}

func unlock(*os.File) error { return nil }

// FreeBytes is not available here.
func FreeBytes(string) (int64, error) {
	return 0, fmt.Errorf("%w: free disk space is read on Linux only", inspection.ErrUnavailable)
}

// NetworkFileSystem cannot tell here.
func NetworkFileSystem(string) string { return "" }

// FileID cannot tell here.
func FileID(string) string { return "" }

func syncFileSystem(string) error {
	return fmt.Errorf("%w: the store runs on Linux only", inspection.ErrUnavailable)
}
