package code

import (
	"fmt"
	"image"
	"iter"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// minSide is the minimum width and height, in pixels, of an image that could contain a symbol.
const minSide = 8

// Read returns the distinct codes of spec.Format in an image. Codes may be at any angle, and either dark on light or
// light on dark. Finding no code is not an error.
//
// Read neither changes nor keeps im, and is safe for concurrent use. Larger images take longer, and the call cannot be
// aborted: see docs/how-to/codes.md.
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
	options := l.options[spec.Format]
	switch {
	case spec.Format.isLinear():
		return l.readBars(im, spec)
	case spec.Dotted:
		if seen, err := l.decodeAll(dottedVariants(im, spec.ModulePx), options); err != nil || len(seen) > 0 {
			return distinctSymbols(seen), err
		}
	}
	seen, err := l.decodeAll(slices.Values([]*image.Gray{im}), options)
	return distinctSymbols(seen), err
}

// sighting is one reading of a code in one variant of an image.
type sighting struct {
	Symbol
	variant *image.Gray
	outline inspection.Polygon // outline is in px from the variant's top left corner.
}

func (s sighting) hasSameText(other sighting) bool { return s.Text() == other.Text() }

// decodeAll decodes each variant of an image. It tries all variants even after finding a code, because another variant
// may reveal a second code.
func (l *library) decodeAll(variants iter.Seq[*image.Gray], options uintptr) (all []sighting, _ error) {
	for im := range variants {
		if isTooSmall(im) {
			continue
		}
		seen, err := l.decode(im, options)
		if err != nil {
			return nil, fmt.Errorf("read a code: %w", err)
		}
		all = append(all, seen...)
	}
	return all, nil
}

func distinctSymbols(seen []sighting) (distinct []Symbol) {
	for i, s := range seen {
		if !slices.ContainsFunc(seen[:i], s.hasSameText) {
			distinct = append(distinct, s.Symbol)
		}
	}
	return distinct
}

func isTooSmall(im *image.Gray) bool { return min(im.Rect.Dx(), im.Rect.Dy()) < minSide }
