package inspection

import "slices"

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

// checkRegionsSeen keeps the frame from passing if an include region reaches into the blind margin, unless an exclude
// region covers that piece of it.
func (c *evaluation) checkRegionsSeen() {
	shift := c.shift()
	if shift == (Point{}) || !c.geometryValid {
		return
	}
	strips := c.facts.blindStrips(shift)
	for _, g := range c.recipe.Regions {
		isUnseen := func(strip Box) bool {
			strip = strip.intersect(g.Box())
			excludes := func(x Region) bool { return x.Exclude && x.applies(c.view) && x.covers(strip) }
			return strip.W() > 0 && strip.H() > 0 && g.enters(strip) && !slices.ContainsFunc(c.recipe.Regions, excludes)
		}
		if !g.Exclude && g.applies(c.view) && slices.ContainsFunc(strips, isUnseen) {
			c.refuseFor(ReasonAlignment, Problemf(
				CauseRegionOutside,
				"region %s is partly unseen at a shift of (%g, %g) px: place the part so that the camera sees all of it, "+
					"or keep the region %g px (max_shift_px) from the template's border",
				g.Name,
				shift.X,
				shift.Y,
				c.recipe.Reference.MaxShiftPx,
			))
		}
	}
}

// blindStrips returns the blind margin in template pixels, without the frameTolerance next to the overlap. There is one
// box for each side of each image, and it has no positive area if the other image covers that side.
func (f *ImageFacts) blindStrips(shift Point) (strips []Box) {
	template := Box{X2: float64(f.Width), Y2: float64(f.Height)}
	frame := Box{X1: -shift.X, Y1: -shift.Y, X2: template.X2 - shift.X, Y2: template.Y2 - shift.Y}
	overlap := template.intersect(frame)
	for _, b := range []Box{template, frame} {
		left, top, right, bottom := b, b, b, b
		left.X2 = overlap.X1 - frameTolerance
		top.Y2 = overlap.Y1 - frameTolerance
		right.X1 = overlap.X2 + frameTolerance
		bottom.Y1 = overlap.Y2 + frameTolerance
		strips = append(strips, left, top, right, bottom)
	}
	return strips
}
