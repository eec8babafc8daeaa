package formats

import (
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// File is a file that a user has uploaded to a node.
type File struct {
	Name     string
	Read     func() ([]byte, error) // Read returns the file's bytes. It may be called more than once.
	MaxBytes int64                  // MaxBytes limits the size of the converted image. 0 means no limit.
}

// Image returns the image that a camera client would send for the file. An upload therefore has the same pixels and the
// same checksums as the frame from a watched folder. The error wraps inspection.ErrImage if the file is no such image.
func (f File) Image() (inspection.Image, error) {
	data, err := f.Read()
	if err != nil {
		return inspection.Image{}, err
	}
	im, err := Read(data, Options{MaxBytes: f.MaxBytes})
	if errors.Is(err, inspection.ErrImageTooLarge) || f.MaxBytes > 0 && int64(im.Data.Len()) > f.MaxBytes {
		err = fmt.Errorf("%w: its raw pixels have more than %d bytes: save it as JPEG, or as PNG without alpha",
			inspection.ErrImageTooLarge, f.MaxBytes)
	}
	if err != nil {
		return inspection.Image{}, err
	}
	return im, nil
}
