package inspection

import "cmp"

// locate converts a model's detection to a Defect and assigns it to a region. The result `callable` is false if the
// detection must not count, for example because it lies in an excluded area.
func (c *evaluation) locate(k Candidate) (d Defect, callable bool) {
	d = c.newDefect(k)
	callable = c.geometryValid && c.assignRegion(&d)
	return d, callable
}

// newDefect converts a model's detection to a Defect. The verdict starts as PASS, because the recipe's rules have not
// been applied yet.
func (c *evaluation) newDefect(k Candidate) Defect {
	d := Defect{
		Class:       k.Class,
		Score:       k.Score,
		Box:         k.Box,
		TemplateBox: k.TemplateBox,
		Mask:        k.Mask,
		Polygon:     k.Polygon,
		Verdict:     Pass,
		Unit:        c.recipe.ViewUnits[c.view],
	}
	if g := c.region; g != nil {
		d.Tool = g.Tool
		d.Region = g.Name
		d.Unit = cmp.Or(g.Unit, d.Unit)
	}
	if c.object != nil {
		d.Object = c.object.Number
	}
	if c.scale > 0 && finite(c.scale) {
		s := c.scale
		d.BoxMM = &Box{
			X1: k.Box.X1 / s,
			Y1: k.Box.Y1 / s,
			X2: k.Box.X2 / s,
			Y2: k.Box.Y2 / s,
		}
	}
	return d
}

// assignRegion reports whether defect d lies where defects count, and not, for example, inside an excluded area. It
// also sets d.Region and d.Unit from d's position, except that a tool's defect keeps the tool's region.
func (c *evaluation) assignRegion(d *Defect) bool {
	shape := c.facts.templateShape(*d)
	if c.region != nil && !shape.touches(c.region) || c.inBlindMargin(d.Box) {
		return false
	}
	for i := range c.recipe.Regions {
		if g := &c.recipe.Regions[i]; g.Exclude && g.Tool == "" && g.applies(c.view) && shape.inside(g) {
			c.place(d, g)
			return false
		}
	}
	return c.assignIncluded(d)
}

// assignIncluded is like assignRegion, but ignores regions with Exclude set. If d touches several regions, it prefers
// the one that contains d's centre, and otherwise takes the first.
func (c *evaluation) assignIncluded(d *Defect) bool {
	var region *Region
	centred, includes := false, false
	shape := c.facts.templateShape(*d)
	if c.region != nil && !shape.touches(c.region) {
		return false
	}
	for i := range c.recipe.Regions {
		g := &c.recipe.Regions[i]
		switch {
		case g.Exclude || g.Tool != "" || !g.applies(c.view):
		case c.region == nil || g.Overlaps(*c.region):
			includes = true
			if !centred && shape.touches(g) {
				at := g.touches(shape.Box.centre())
				if region == nil || at {
					region, centred = g, at
				}
			}
		}
	}
	if region != nil {
		c.place(d, region)
	}
	return !includes || region != nil
}

// place records in d that the defect lies in g, which is an include or exclude region.
func (c *evaluation) place(d *Defect, g *Region) {
	d.Unit = cmp.Or(g.Unit, d.Unit)
	if c.region == nil {
		d.Region = g.Name
	}
}

// templateShape returns a defect's shape in the coordinates of the recipe's regions.
func (f *ImageFacts) templateShape(d Defect) Shape {
	s := Shape{Polygon: f.polygonToTemplate(d.Polygon)}
	if d.TemplateBox != nil {
		s.Box = *d.TemplateBox
	} else {
		s.Box = f.toTemplate(d.Box)
	}
	return s
}

// polygonToTemplate maps a defect's polygon from frame to template coordinates. If a shift pushes the polygon over the
// template's border, it returns nil. Callers then fall back to the defect's bounding box, which they can clamp.
func (f *ImageFacts) polygonToTemplate(p Polygon) Polygon {
	if f == nil || p == nil {
		return p
	}
	if f.Pose != nil {
		return p.Map(f.Pose.ToTemplate)
	}
	shift := f.toFrame(Point{})
	p = p.Map(Pose{X: shift.X, Y: shift.Y}.ToTemplate)
	if shift != (Point{}) && !(Box{X2: float64(f.Width), Y2: float64(f.Height)}).encloses(p.Bounds()) {
		return nil
	}
	return p
}

// aroundInFrame maps points from the recipe's region coordinates to frame pixels, and returns their bounding box.
func (f *ImageFacts) aroundInFrame(points []Point) Box {
	return Polygon(points).Map(f.toFrame).Bounds()
}
