package synthetic

import (
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// matchesClass reports whether drawing `stroke` really produced a defect of the given class. For example, a Short must
// join two conductors. The stroke is also tried slightly thinner or thicker, to rule out borderline defects that camera
// noise could turn into another class.
func (b *board) matchesClass(class string, before, after window, stroke []shape) bool {
	copper, substrate := before.countComponents()
	same := func(w window) bool {
		c, g := w.countComponents()
		return c == copper && g == substrate
	}
	switch class {
	case Open:
		return b.splitsConductor(before, after, copper, stroke)
	case Short:
		return b.joinsConductors(before, after, copper, stroke)
	case Mousebite:
		return same(after) && same(before.draw(substratePixel, 2*unit, stroke)) && hasRelief(before, after)
	case Spur:
		return same(after) && same(before.draw(copperPixel, 4*unit, stroke)) && hasRelief(before, after)
	case Copper:
		c, g := before.draw(copperPixel, 5*unit, stroke).countComponents()
		return c == copper+1 && g == substrate && coversOnly(before, substratePixel, 5*unit, stroke)
	case PinHole:
		c, g := before.draw(substratePixel, 4*unit, stroke).countComponents()
		return c == copper && g == substrate+1 && coversOnly(before, copperPixel, 4*unit, stroke)
	}
	return false
}

// splitsConductor reports whether the drawn defect (stroke) cuts exactly one copper area in two. Both pieces must be
// large enough to see.
func (b *board) splitsConductor(before, after window, copper int, stroke []shape) bool {
	if c, _ := before.draw(substratePixel, -unit*3/2, stroke).countComponents(); c != copper+1 {
		return false
	}
	left := after.region().Components()
	// A conductor that the defect has not touched is the same before and after.
	cut := slices.DeleteFunc(before.region().Components(), func(conductor vision.Region) bool {
		return slices.ContainsFunc(left, func(piece vision.Region) bool { return slices.Equal(piece, conductor) })
	})
	isTooSmall := func(piece vision.Region) bool { return cut[0].Has(piece[0].X1, piece[0].Y) && piece.Area() < 40 }
	return len(cut) == 1 && len(left) == copper+1 && !slices.ContainsFunc(left, isTooSmall)
}

// joinsConductors reports whether the drawn defect (stroke) connects two different conductors. The connection must
// remain if the defect is drawn slightly thinner.
func (b *board) joinsConductors(before, after window, copper int, stroke []shape) bool {
	if c, _ := after.countComponents(); c != copper-1 {
		return false
	}
	if c, _ := before.draw(copperPixel, -unit*3/2, stroke).countComponents(); c != copper-1 {
		return false
	}
	// Check that the two ends of the stroke lie in different conductors.
	from := stroke[0].pts[0]
	to := stroke[len(stroke)-1].pts[1]
	return b.conductor(from) != b.conductor(to)
}

func (b *board) conductor(p point) int32 {
	return b.layout.conductorAt(floorDiv(p.x, unit), floorDiv(p.y, unit))
}

// coversOnly reports whether stroke, enlarged by `grow`, covers only pixels that equal `value`.
func coversOnly(before window, value byte, grow int, stroke []shape) bool {
	count, _ := before.diff(before.draw(value, grow, stroke))
	return count == 0
}

// hasRelief reports whether the copper has changed by a distinct notch or bump, which a person would label as a defect.
// A rounded corner or a slightly wider trace is not enough. The test is that the new stretch of copper edge is at least
// 1.6 times as long as the old one.
func hasRelief(before, after window) bool {
	width := before.area.Dx()
	walls := 0
	opening := 0
	for i := width; i < len(before.copper)-width; i++ {
		if before.copper[i] == after.copper[i] {
			continue
		}
		for _, j := range [4]int{i - 1, i + 1, i - width, i + width} {
			switch {
			// The neighbour has changed too, so this side is not part of the outline.
			case before.copper[j] != after.copper[j]:
			case before.copper[j] == before.copper[i]:
				walls++
			default:
				opening++
			}
		}
	}
	return opening > 0 && 5*walls >= 8*opening
}
