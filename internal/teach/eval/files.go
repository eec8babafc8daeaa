package eval

import (
	"errors"
	"fmt"
	"os"

	"github.com/assay-vision/assay/internal/capture/imagefile"
	"github.com/assay-vision/assay/internal/teach/layout/annotation"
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
		for _, file := range im.Masks {
			errs = append(errs, s.checkMask(im, file))
		}
	}
	return errors.Join(errs...)
}

func (s Set) checkMask(im Image, file string) error {
	mask, err := imagefile.Size(s.Path(file))
	if err != nil {
		return fmt.Errorf("mask of %s: %s: %w", im.File, file, err)
	}
	size, err := imagefile.Size(s.Path(im.File))
	if err != nil {
		return nil //nolint:nilerr // the node reports unreadable images
	}
	if mask != size {
		return fmt.Errorf("mask %s is %d x %d px and %s %d x %d: give a mask of the image's size",
			file, mask.X, mask.Y, im.File, size.X, size.Y)
	}
	_, err = annotation.ReadMask(s.Path(file), size.X, size.Y)
	return err
}

// readMasks returns the union of an image's masks, row by row, or nil if the image has no mask.
func (s Set) readMasks(im Image, width, height int) (union []bool, _ error) {
	for _, file := range im.Masks {
		mask, err := annotation.ReadMask(s.Path(file), width, height)
		if err != nil {
			return nil, err
		}
		for i, marked := range union {
			mask[i] = mask[i] || marked
		}
		union = mask
	}
	return union, nil
}
