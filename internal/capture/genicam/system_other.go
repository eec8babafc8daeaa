//go:build !linux

package genicam

import "fmt"

func bind(string) error {
	return fmt.Errorf("%w: GenICam cameras need Linux. On this system, acquire with the maker's library, such as "+
		"pypylon, and send the images with the Python client or through a watched folder", ErrNoAravis)
}

func packetSocketPermitted() bool   { return false }
func grantedBuffer(int) int         { return 0 }
func growStreamBuffer(_, _ int) int { return 0 }
