package locate

import (
	"image"
	"iter"
	"math"

	"github.com/assay-vision/assay/inference/vision"
)

// isObject reports whether the pixels in `piece` show a real object rather than a shadow or stain. At least half of
// their outline must pass two tests:
//   - It is about as sharp as the part's outline.
//   - Its contrast cannot be explained by lighting.
//
// The second test is skipped if the piece has the part's shape, because an upside-down part may have any colour.
//
// The outline is invisible along rails and the frame's border. What is visible must be long enough to speak for the
// whole piece, and holes do not count. Otherwise a few specks would make an object of the patch of light around them.
func (b *belt) isObject(piece []int, set vision.Bitmap) bool {
	// An outline counts as sharp if it is at least `softest` times as sharp as the part's own outline. Around a small
	// part, sharpness is measured within one pixel, where a curved edge seems half as sharp as a level one.
	softest := 0.6
	if b.level < 2 {
		softest = 0.48
	}
	own := []float64{0}
	for inner, outer := range b.crossings(b.part, b.explained.Only(b.part)) {
		own = append(own, b.sharpness(inner, outer))
	}
	sharp := softest * vision.Median(own)
	filled := b.explained.Only(piece).Region().FillUp()
	var outline, crisp, solid int
	for inner, outer := range b.crossings(piece, set) {
		if b.explained.Set[outer] || filled.Has(outer%b.W, outer/b.W) {
			continue
		}
		outline++
		if b.sharpness(inner, outer) > sharp {
			crisp++
			if b.isSolid(inner, outer, float64(len(piece))/b.area) {
				solid++
			}
		}
	}
	suffices := func(n int) bool { return 4*n*n >= len(piece) && 2*n >= outline }
	// The shapes are compared last, because that is slow.
	return suffices(solid) ||
		suffices(crisp) && likeness(float64(len(piece)), float64(len(b.part))) > 0.5 && b.hasPartsShape(piece)
}

// crossings yields pairs of pixel indices that straddle the outline of `piece`, one inside and one outside. Pixels that
// touch the outline mix object and background, so where possible it takes the next pixel on each side.
func (b *belt) crossings(piece []int, set vision.Bitmap) iter.Seq2[int, int] {
	return func(yield func(inner, outer int) bool) {
		for _, i := range piece {
			at := image.Pt(i%b.W, i/b.W)
			for _, way := range vision.Headings {
				out := at.Add(way.Mul(2))
				if set.Has(at.X+way.X, at.Y+way.Y) || set.Has(out.X, out.Y) || !out.In(image.Rect(0, 0, b.W, b.H)) {
					continue
				}
				in := at.Sub(way)
				if !set.Has(in.X, in.Y) {
					in = at
				}
				if !yield(in.Y*b.W+in.X, out.Y*b.W+out.X) {
					return
				}
			}
		}
	}
}

// hasPartsShape reports whether the pixels in `piece` have the same shape as the part, allowing for rotation and
// mirroring.
func (b *belt) hasPartsShape(piece []int) bool {
	const angles, minIoU = 72, 0.75
	set := b.explained.Only(piece)
	cell := vision.ScaleOf(b.level)
	from, to := b.centreOf(b.part...), b.centreOf(piece...)
	for k := range 2 * angles {
		place := newPlacement(from, to, 2*math.Pi*float64(k)/angles, k >= angles)
		common := countFunc(b.part, func(i int) bool {
			p := place.point(b.centreOf(i))
			return set.Has(int(p.X/cell), int(p.Y/cell))
		})
		if float64(common) >= minIoU*float64(len(piece)+len(b.part)-common) {
			return true
		}
	}
	return false
}

// sharpness measures how abruptly the grey value changes between the pixels inner and outer of the downscaled frame. It
// ranges from 0 to 1, where 1 means that the whole change happens within a sixth of the distance. It is 0 if the two
// pixels are nearly equal.
func (b *belt) sharpness(inner, outer int) (share float64) {
	const samples, sixth = 12, 2
	seen := &b.ground.Frame[b.level] // The step is measured in the uncorrected frame, like the profile.
	step := seen.Grey(inner) - seen.Grey(outer)
	if math.Abs(step) < b.Lowered(minStrength) {
		return 0
	}
	level := max(b.level-2, 0)
	from := b.centreOf(outer)
	to := b.centreOf(inner)
	var profile [samples + 1]float64
	for k := range profile {
		x := from.X + (to.X-from.X)*float64(k)/samples
		y := from.Y + (to.Y-from.Y)*float64(k)/samples
		profile[k] = b.ground.Frame[level].At(x/vision.ScaleOf(level), y/vision.ScaleOf(level))
		share = max(share, (profile[k]-profile[max(k-sixth, 0)])/step)
	}
	return min(share, 1)
}

// isSolid reports whether a shape on the belt is a real object rather than a shadow. It compares two pixels, with the
// indices inner and outer, on either side of the shape's outline. The argument `size` is the shape's area relative to
// the part's.
func (b *belt) isSolid(inner, outer int, size float64) bool {
	in := float64(b.Pix[inner])
	out := float64(b.Pix[outer])
	step := (in - out) / b.contrast
	switch {
	// If the inside looks like the belt, then the outline is that of something else, such as a rail or a speck.
	case b.difference(inner) < faintStep*math.Abs(b.contrast) && b.colourOf(inner).Tint(b.surface) <= b.Lowered(minTint):
		return false
	case b.colourOf(inner).Tint(b.colourOf(outer)) > b.Lowered(minTint):
		return true
	case math.Abs(step) < faintStep:
		return false
	// An area that is brighter than its surroundings is no shadow. If it is small, it is an object. If it is large, it
	// may be just lit background surrounded by shadow.
	case in > out && size < 2:
		return true
	}
	likeThePart := !b.tinted && isPartsStep(step)
	return likeThePart || min(in, out) < deepestShadow*max(in, out)
}
