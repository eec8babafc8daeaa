package code

import (
	"cmp"
	"context"
	"errors"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = (*Spec)(nil)

// Sketch outlines and labels each code that was read. It decodes the region again, because Run does not record
// positions.
func (s *Spec) Sketch(crop *inspection.SavedCrop, output any) (marks []inspection.Mark) {
	found, _ := output.([]Symbol)
	l, err := load()
	if err != nil || len(found) == 0 {
		return nil
	}
	variants := []*image.Gray{crop.Luma}
	if s.Dotted {
		variants = slices.AppendSeq(variants, dottedVariants(crop.Luma, s.ModulePx))
	}
	outlines := map[string]inspection.Polygon{}
	for _, im := range slices.DeleteFunc(variants, isTooSmall) {
		scale := float64(crop.Luma.Rect.Dx()) / float64(im.Rect.Dx())
		// Ignore errors, because at worst the exact outline is missing.
		_ = l.visitResults(im, l.options[s.Format], func(result uintptr) {
			for _, symbol := range s.normalise([]Symbol{l.symbol(result)}) {
				outlines[symbol.Text()] = l.Position(result).polygon(scale)
			}
		})
	}
	for _, symbol := range found {
		outline := outlines[symbol.Text()]
		if outline == nil {
			outline = aroundBars(crop.Luma)
		}
		label := inspection.CleanName(symbol.Text())
		marks = append(marks,
			inspection.Mark{Role: inspection.MarkText, Points: outline.Map(crop.ToFrame), Label: label})
	}
	return marks
}

// position is a ZXing_Position: the four corners of a symbol in px, clockwise from its top left.
type position struct{ X0, Y0, X1, Y1, X2, Y2, X3, Y3 int32 }

func (p position) polygon(scale float64) inspection.Polygon {
	at := func(x, y int32) inspection.Point {
		return inspection.Point{X: scale * float64(x), Y: scale * float64(y)}
	}
	return inspection.Polygon{at(p.X0, p.Y0), at(p.X1, p.Y1), at(p.X2, p.Y2), at(p.X3, p.Y3)}
}

// aroundBars estimates the outline of a barcode from the areas of im that contain parallel edges. It is used when the
// barcode could be read only in a rotated copy of the image.
func aroundBars(im *image.Gray) inspection.Polygon {
	var corners []inspection.Point
	for _, b := range blocksOf(im) {
		if b.strength > 0 {
			corners = append(corners, inspection.BoxOf(b.area).Polygon()...)
		}
	}
	if len(corners) == 0 {
		return inspection.BoxOf(im.Rect).Polygon()
	}
	return inspection.ConvexHull(corners)
}

// Propose suggests settings from an image of a good part. It detects the code's format and, for a code made of dots,
// the dot spacing. The code's text stays literal, except for its dates and the numbers that the user has freed.
func (s *Spec) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	for _, format := range []Format{s.Format, DataMatrix, QR, Code128, UPCA, EAN13, EAN8, Code39, ITF} {
		spec := Spec{Format: format}
		found, err := Read(good.Luma, &spec)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if len(found) > 0 {
			return s.proposal(good, spec, found)
		}
	}
	for _, format := range []Format{DataMatrix, QR} {
		if spec, found := searchPitch(ctx, good.Luma, format); len(found) > 0 {
			return s.proposal(good, spec, found)
		}
	}
	return nil, errors.New("no code can be read: draw the region around the code and its quiet zone")
}

// searchPitch decodes a dotted barcode whose dot spacing is unknown. It tries a range of spacings, and takes the median
// of those that succeed. It returns a Spec with that spacing, and the symbols that it read.
func searchPitch(ctx context.Context, im *image.Gray, format Format) (Spec, []Symbol) {
	const (
		step = 1.15
		// The region is assumed to be between minModules and maxModules dots wide. The upper limit keeps the search
		// short.
		minModules, maxModules = 12, 250
	)
	var specs []Spec
	var readings [][]Symbol
	side := float64(min(im.Rect.Dx(), im.Rect.Dy()))
	finest := max(side/maxModules, minModulePx)
	for pitch := min(side/minModules, maxModulePx); pitch >= finest && ctx.Err() == nil; pitch /= step {
		spec := Spec{Format: format, Dotted: true, ModulePx: math.Round(10*pitch) / 10}
		if found, _ := Read(im, &spec); len(found) > 0 {
			specs = append(specs, spec)
			readings = append(readings, found)
		} else if len(specs) > 0 {
			break
		}
	}
	if len(specs) == 0 {
		return Spec{}, nil
	}
	return specs[len(specs)/2], readings[len(specs)/2]
}
