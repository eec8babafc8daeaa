package eval

import (
	"errors"
	"fmt"
	"os"

	"github.com/assay-vision/assay/internal/capture/imagefile"
)

// CheckFiles verifies up front that all images exist and that their masks match in size. It reports all errors at once.
func (s Set) CheckFiles() error {
	var errs []error
	for _, im := range s.Images {
		if info, err := os.Stat(s.Path(im.File)); err != nil {
			errs = append(errs, fmt.Errorf("image of the set: %w", err))
		} else if info.IsDir() {
			errs = append(errs, fmt.Errorf("image of the set: %s is a folder", s.Path(im.File)))
		}
		if im.Mask != "" {
			errs = append(errs, s.checkMask(im))
		}
	}
	return errors.Join(errs...)
}

func (s Set) checkMask(im Image) error {
	mask, err := imagefile.Size(s.Path(im.Mask))
	if err != nil {
		return fmt.Errorf("mask of %s: %s: %w", im.File, im.Mask, err)
	}
	size, err := imagefile.Size(s.Path(im.File))
	if err != nil {
		return nil //nolint:nilerr // the node reports unreadable images
	}
	if mask != size {
		return fmt.Errorf("mask %s is %d x %d px and %s %d x %d: give a mask of the image's size",
			im.Mask, mask.X, mask.Y, im.File, size.X, size.Y)
	}
	_, err = ReadMask(s.Path(im.Mask), size.X, size.Y)
	return err
}
