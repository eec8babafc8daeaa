package train

import (
	"cmp"
	"fmt"
	"image"
	"iter"
	"math"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
)

// AlignOptions contains a user's choices about what a new product's model sees. The zero value selects the defaults.
type AlignOptions struct {
	Choice    AlignChoice
	WholeCrop bool // WholeCrop keeps the background around a silhouette, instead of painting it over.
	AnyAngle  bool // AnyAngle accepts a located part at any angle, even if all good parts point the same way.
	// Box, if not empty, is the only area of the frame that is inspected. No part is then located.
	Box image.Rectangle
}

// BoxRegion is the name of the region in the recipe of a product that is taught with a box.
const BoxRegion = "box"

// boxAlignment returns the alignment for o.Box. The error wraps inspection.ErrInvalid.
func boxAlignment(good iter.Seq2[GoodImage, error], o AlignOptions) (Alignment, error) {
	if o.Choice == AlignRigid || o.Choice == AlignSilhouette {
		return Alignment{}, fmt.Errorf("%w: a box is fixed in the image, and cannot follow a located part: "+
			"leave out box or align", inspection.ErrInvalid)
	}
	var first image.Point
	for im, err := range good {
		var h imaging.Header
		if err == nil {
			h, err = imaging.ReadHeader(im.Image, imaging.Limits{})
		}
		if err != nil {
			continue // Train reports the unreadable images.
		}
		size := image.Pt(h.Width, h.Height)
		if first = cmp.Or(first, size); size != first {
			return Alignment{}, fmt.Errorf("%w: %s has another size than the first image, and a box needs one size: "+
				"give only images of %d x %d px", inspection.ErrInvalid, im.Name, first.X, first.Y)
		}
		if !o.Box.In(image.Rectangle{Max: size}) {
			return Alignment{}, fmt.Errorf("%w: the box reaches outside the image: keep it within %d x %d px",
				inspection.ErrInvalid, size.X, size.Y)
		}
	}
	return Alignment{Box: o.Box, Note: "Only the box is inspected, so each part must lie as in these images."}, nil
}

// anyAngle is the value of max_angle_deg that accepts every angle.
const anyAngle = 180

// proposeMaxAngle returns max_angle_deg for a new product. If all good parts point the same way, a reversed part is
// something that teaching never saw, and must not pass. The angle of a symmetric part is unknown, so it gets no limit.
func proposeMaxAngle(ref inspection.ReferenceSpec, good ...iter.Seq[inspection.Image]) float64 {
	// Parts point the same way if their angles differ by at most maxSpread degrees. A few parts must agree more
	// closely, because they could do so by chance.
	const maxSpread, spreadPerPart, margin = 90, 10, 45
	if ref.Symmetry == inspection.Round || ref.Symmetry > 1 {
		return anyAngle
	}
	cutter := NewCutter(ref, nil)
	defer cutter.Close()
	least, most := math.Inf(1), math.Inf(-1)
	parts := 0.0
	for _, images := range good {
		frames := func(yield func(*Cutter, inspection.Image) bool) {
			images(func(im inspection.Image) bool { return yield(cutter, im) })
		}
		for pose, err := range parallel.MapSeq(frames, (*Cutter).pose) {
			if err == nil {
				parts++
				least = min(least, pose.Angle)
				most = max(most, pose.Angle)
			}
			if most-least > maxSpread {
				return anyAngle
			}
		}
	}
	if most-least > spreadPerPart*parts {
		return anyAngle
	}
	return min(math.Round(max(math.Abs(least), math.Abs(most)))+margin, anyAngle)
}

// AngleLimit returns how many degrees a located part may be turned, or 0 if there is no limit.
func (a Alignment) AngleLimit() float64 {
	if a.Reference.MaxAngleDeg >= anyAngle {
		return 0
	}
	return a.Reference.MaxAngleDeg
}
