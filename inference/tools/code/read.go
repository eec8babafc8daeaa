package code

import (
	"bytes"
	"fmt"
	"image"
	"iter"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// minSide is the least width and height, in pixels, of an image that can hold a symbol.
const minSide = 8

// Read returns the distinct codes of the spec's format in an image, at any angle and of either polarity. It returns
// none for an image without a readable code. It neither changes nor keeps im, and is safe for concurrent use. The time
// grows with the image, and the call cannot be aborted: see docs/how-to/recipes.md#read-a-code.
//
// The error wraps inspection.ErrNotReady if the library is missing, and inspection.ErrInvalid for an invalid spec.
func Read(im *image.Gray, spec *Spec) ([]Symbol, error) {
	if _, known := formats[spec.Format]; !known || spec.Dotted && (spec.ModulePx < 1 || math.IsNaN(spec.ModulePx)) {
		return nil, fmt.Errorf("%w: code format %s with module size %g",
			inspection.ErrInvalid, spec.Format, spec.ModulePx)
	}
	l, err := load()
	if err != nil || isTooSmall(im) {
		return nil, err
	}
	switch {
	case spec.Format == Code128:
		return l.decodeAll(barVariants(im), spec.Format)
	case spec.Dotted:
		if codes, err := l.decodeAll(dottedVariants(im, spec.ModulePx), spec.Format); err != nil || len(codes) > 0 {
			return codes, err
		}
	}
	return l.decodeAll(slices.Values([]*image.Gray{im}), spec.Format)
}

// decodeAll merges the codes of several variants of an image. It does not stop at the first code, because another
// variant may show a second one.
func (l *library) decodeAll(
	variants iter.Seq[*image.Gray],
	format Format,
) (distinct []Symbol, err error) {
	for im := range variants {
		if isTooSmall(im) {
			continue
		}
		codes, err := l.decode(im, format)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", format, err)
		}
		for _, c := range codes {
			same := func(known Symbol) bool { return bytes.Equal(known.Data, c.Data) }
			if !slices.ContainsFunc(distinct, same) {
				distinct = append(distinct, c)
			}
		}
	}
	return distinct, nil
}

func isTooSmall(im *image.Gray) bool { return min(im.Rect.Dx(), im.Rect.Dy()) < minSide }
