package eval

import (
	"errors"
	"fmt"
	"os"

	"github.com/assay-vision/assay/cmd/assay/picture"
)

// CheckFiles looks whether the set's pictures are there, and whether their masks are pictures of their size, so that a
// run of an hour does not end at the last one. All that is wrong is said at once.
func (s Set) CheckFiles() error {
	var errs []error
	for _, im := range s.Images {
		if info, err := os.Stat(s.Path(im.File)); err != nil {
			errs = append(errs, fmt.Errorf("picture of the set: %w", err))
		} else if info.IsDir() {
			errs = append(errs, fmt.Errorf("picture of the set: %s is a folder", s.Path(im.File)))
		}
		if im.Mask != "" {
			errs = append(errs, s.checkMask(im))
		}
	}
	return errors.Join(errs...)
}

func (s Set) checkMask(im Image) error {
	mask, err := picture.Size(s.Path(im.Mask))
	if err != nil {
		return fmt.Errorf("mask of %s: %s: %w", im.File, im.Mask, err)
	}
	size, err := picture.Size(s.Path(im.File))
	if err != nil {
		return nil //nolint:nilerr // whether it is a picture is the node's to say
	}
	if mask != size {
		return fmt.Errorf("mask %s is %d x %d px and %s %d x %d: give a mask of the picture's size", im.Mask, mask.X, mask.Y, im.File, size.X, size.Y)
	}
	_, err = ReadMask(s.Path(im.Mask), size.X, size.Y)
	return err
}
