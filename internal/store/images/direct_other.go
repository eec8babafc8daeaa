//go:build !linux

package images

import "os"

// writeDirect writes nothing: only Linux has O_DIRECT.
func writeDirect(*os.File, []byte) (int, error) { return 0, nil }

// startWriteback does nothing: only Linux has sync_file_range.
func startWriteback(*os.File) {}
