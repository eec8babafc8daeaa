package count

import (
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// A finder must distrust the background that it has fitted. A dim lamp, or a sheet that covers the belt, is fitted like
// any other background, and the image then looks like an empty belt, or like one with bad parts. See ADR 0180.
var backgroundChanged = inspection.Problemf(
	"BACKGROUND_CHANGED",
	"the background does not look as it did in the template: check the light, and whether something covers the background",
)

// lightRange is a range of ratios between the background that is seen and that of the recipe.
type lightRange struct{ low, high float64 }

// tolerance says how much the background may differ from the recipe's, at the region's centre and anywhere in it.
type tolerance struct{ atCentre, anywhere lightRange }

var (
	// In the usual light, the finder trusts all that it sees. The light may change by 20 %, with some room for the
	// shadows of the parts, and vignetting of 30 % may come on top of that.
	usualLight = tolerance{lightRange{0.7, 1.3}, lightRange{0.5, 1.6}}
	// In a usable light, the finder still hands objects on, but it blames the light for anything else that it sees or
	// misses. Real images of rods on a backlight had 58 % of the light at the centre, and 35 % in a corner.
	usableLight = tolerance{lightRange{0.55, 1.6}, lightRange{0.28, 2}}
)

// contains reports whether each channel of a colour has a ratio to the expected colour that lies in the range.
func (r lightRange) contains(seen, expected vision.Colour) bool {
	const noise = 10 // Smaller differences in grey levels say nothing about the light, as on a black belt.
	for k, v := range seen {
		e := float64(expected[k])
		if float64(v) < min(r.low*e, e-noise) || float64(v) > max(r.high*e, e+noise) {
			return false
		}
	}
	return true
}

// recognises reports whether a fitted background is that of the recipe, all over the region.
func (f finder) recognises(m *contrastMap, b *vision.Background, within tolerance) bool {
	if f.background == nil {
		return true
	}
	differs := func(p inspection.Point) bool { return !within.anywhere.contains(b.At(p), *f.background) }
	return within.atCentre.contains(m.atCentre(b), *f.background) && !slices.ContainsFunc(m.outermostPoints(), differs)
}

// outermostPoints returns the corners of the region and the middles of its sides, in cells. A fitted background differs
// most from its centre at about these points.
func (m *contrastMap) outermostPoints() (points []inspection.Point) {
	for i, p := range m.polygon {
		q := m.polygon[(i+1)%len(m.polygon)]
		points = append(points, p, inspection.Point{X: (p.X + q.X) / 2, Y: (p.Y + q.Y) / 2})
	}
	return points
}

// correctFit replaces a fit that parts or a sheet have misled, because they cover about half of the region. The second
// fit starts from the recipe's colour. It is taken only if the two differ by more than the background's texture does,
// because it could otherwise settle on the ribs of a belt.
func (f finder) correctFit(m *contrastMap) {
	first := &m.background
	expected := first.At(m.polygon[0]) // Without a stated colour, either end of a false slope will do.
	if f.background != nil {
		expected = *f.background
	}
	level, outside := samplingOf(m.cells, m.polygon)
	second, isCloser := first.FitNear(expected, level, outside)
	differs := func(p inspection.Point) bool { return float64(first.At(p).Distance(second.At(p))) > f.foreignContrast }
	isBetter := isCloser && f.recognises(m, &second, usableLight) ||
		f.recognises(m, &second, usualLight) && !f.recognises(m, first, usualLight)
	if isBetter && slices.ContainsFunc(m.outermostPoints(), differs) {
		m.background = second
	}
}

// isCoveredBy reports whether a blob hides so much of the region, and of its border, that it is no part on the
// background, but another background. A large part that enters the image reaches only a short piece of the border.
func (m *contrastMap) isCoveredBy(cells vision.Region) bool {
	const share = 0.25
	if cells.Area() < share*m.domain.Area() {
		return false
	}
	border := m.border()
	return cells.Intersection(border).Area() >= share*border.Area()
}
