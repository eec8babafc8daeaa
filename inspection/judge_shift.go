package inspection

import (
	"cmp"
	"math"
	"slices"
)

// With AlignTranslation, a shifted frame and its template overlap only in part. For example, if the part lies 20 px to
// the right, the frame's first 20 columns are not in the template, and the template's last 20 columns are not in the
// frame. These strips are the blind margin.

// shift returns how far AlignTranslation has moved the template, in whole pixels. It is zero for a recipe with tools,
// because tools inspect only their regions, and checkInFrame requires all of those to be visible.
func (c *evaluation) shift() Point {
	if c.facts == nil || c.recipe.Reference.Align != AlignTranslation || len(c.recipe.Tools) > 0 {
		return Point{}
	}
	return c.facts.toFrame(Point{})
}

// inBlindMargin reports whether b, a box in frame pixels, lies wholly beyond the shifted template.
func (c *evaluation) inBlindMargin(b Box) bool {
	shift := c.shift()
	return shift.X > 0 && b.X2 <= shift.X || shift.X < 0 && b.X1 >= float64(c.facts.Width)+shift.X ||
		shift.Y > 0 && b.Y2 <= shift.Y || shift.Y < 0 && b.Y1 >= float64(c.facts.Height)+shift.Y
}

// checkRegionsSeen keeps the frame from passing if a shift beyond the recipe's margin hides something that matters.
// That is each include region, or else the whole template, without the pieces that an exclude region covers.
func (c *evaluation) checkRegionsSeen() {
	shift := c.shift()
	if shift == (Point{}) || !c.geometryValid {
		return
	}
	margin := *cmp.Or(c.recipe.Reference.UnseenMarginPx, new(0.0))
	strips := c.facts.blindStrips(shift)
	isUnseen := func(g Region) bool {
		return slices.ContainsFunc(strips, func(strip blindStrip) bool {
			piece := strip.intersect(g.Box())
			excludes := func(x Region) bool { return x.Exclude && x.applies(c.view) && x.covers(piece) }
			return strip.shiftPx > margin && piece.W() > 0 && piece.H() > 0 && g.enters(piece) &&
				!slices.ContainsFunc(c.recipe.Regions, excludes)
		})
	}
	included := c.recipe.includeRegions(c.view)
	template := Box{X2: float64(c.facts.Width), Y2: float64(c.facts.Height)}
	if len(included) == 0 && isUnseen(Region{Polygon: template.Polygon()}) {
		const format = "a shift has moved %g px of the template's edge out of the image, and unseen_margin_px is %g: " +
			"check the fixture and the trigger, or state in reference.unseen_margin_px how much may go uninspected"
		c.refuseFor(
			ReasonAlignment,
			beyondLimit(CauseEdgeUnseen, format, max(math.Abs(shift.X), math.Abs(shift.Y)), margin),
		)
	}
	for _, g := range included {
		if isUnseen(g) {
			const format = "region %s is partly unseen at a shift of (%g, %g) px: place the part so that the camera sees " +
				"all of it, or keep the region %g px (max_shift_px) from the template's border"
			c.refuseFor(ReasonAlignment,
				Problemf(CauseRegionOutside, format, g.Name, shift.X, shift.Y, c.recipe.Reference.MaxShiftPx))
		}
	}
}

// includeRegions returns the regions in which defects count, for a recipe without tools.
func (r *Recipe) includeRegions(view string) []Region {
	return slices.DeleteFunc(slices.Clone(r.Regions), func(g Region) bool { return g.Exclude || !g.applies(view) })
}

// MarginWarnings warns if the recipe accepts a shift but says neither which margin may leave the image nor which
// regions matter. Its good parts are then stopped as soon as they shift.
func (r *Recipe) MarginWarnings() []Problem {
	ref := &r.Reference
	if ref.Align != AlignTranslation || len(r.Tools) > 0 || ref.UnseenMarginPx != nil ||
		math.Round(ref.MaxShiftPx) <= frameTolerance {
		return nil
	}
	isWhole := func(view string) bool { return len(r.includeRegions(view)) == 0 }
	if !slices.ContainsFunc(r.Views, isWhole) && (len(r.Views) > 0 || !isWhole("")) {
		return nil
	}
	return []Problem{Problemf("RECIPE_WITHOUT_MARGIN",
		"it states no margin that may leave the image, so no part passes that is shifted by more than 1 px: "+
			"set reference.unseen_margin_px to the width that may go uninspected, from 0 to %g", ref.MaxShiftPx)}
}

// blindStrip is the blind margin at one side of the template or of the frame.
type blindStrip struct {
	Box
	shiftPx float64 // shiftPx is the size of the shift across the strip.
}

// blindStrips returns the blind margin in template pixels, without the frameTolerance next to the overlap. There is one
// box for each side of each image, and it has no positive area if the other image covers that side.
func (f *ImageFacts) blindStrips(shift Point) (strips []blindStrip) {
	template := Box{X2: float64(f.Width), Y2: float64(f.Height)}
	frame := Box{X1: -shift.X, Y1: -shift.Y, X2: template.X2 - shift.X, Y2: template.Y2 - shift.Y}
	overlap := template.intersect(frame)
	for _, b := range []Box{template, frame} {
		left, top, right, bottom := b, b, b, b
		left.X2 = overlap.X1 - frameTolerance
		top.Y2 = overlap.Y1 - frameTolerance
		right.X1 = overlap.X2 + frameTolerance
		bottom.Y1 = overlap.Y2 + frameTolerance
		x, y := math.Abs(shift.X), math.Abs(shift.Y)
		strips = append(strips, blindStrip{left, x}, blindStrip{top, y}, blindStrip{right, x}, blindStrip{bottom, y})
	}
	return strips
}
