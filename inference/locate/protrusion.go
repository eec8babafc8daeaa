package locate

import (
	"fmt"
	"image"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// errShape is ErrLength for faults other than a long or short end.
var errShape = fmt.Errorf("%w or shape", ErrLength)

func protrusionAt(p inspection.Point) error {
	return fmt.Errorf("%w, material joins it and reaches beyond the inspected area near (%.0f, %.0f): check the part; "+
		"if the machine touches it there, add that place to reference.fixtures", errShape, p.X, p.Y)
}

// sameShade is how much two colours of one material may differ, as a share of their contrast with the background.
const sameShade = 0.35

// protrusionCheck is the state of checkProtrusions. Its cells are those of Locator.fence.
type protrusionCheck struct {
	*sighting
	level  int
	place  placement
	ground vision.Colour // ground is the colour of the surface along the fence.
	seen   map[image.Point]bool
}

// checkProtrusions refuses material that joins the part and crosses the fence, so that some of it is not inspected.
//
// The check looks for the part's colours along the fence, and grows a region from each place that has one. A good frame
// therefore costs only one walk along the fence.
func checkProtrusions(s *sighting) error {
	const groundSamples = 100
	f := &s.fence
	if len(f.posts) == 0 {
		return nil
	}
	c := protrusionCheck{sighting: s, seen: map[image.Point]bool{}}
	c.level = min(vision.LevelFor(f.pitch, 1), s.body.level)
	c.place = s.place(s.match, 0)
	if s.silhouette != nil {
		for _, p := range s.silhouette.outline {
			if f.zoneAt(s.pose.ToTemplate(p)) == zoneFar {
				return protrusionAt(p)
			}
		}
	}
	var around []inspection.Point
	for i := 0; i < len(f.posts); i += len(f.posts)/groundSamples | 1 {
		around = append(around, c.inFrame(f.posts[i]))
	}
	var noise int
	c.ground, noise = s.belt.ground.Surface(c.level, around, s.belt.light)
	isOwn := c.ownShades(noise)
	for _, post := range f.posts {
		// Beyond the frame, colourOf repeats the border, so a thin protrusion that leaves the frame is found too. Only
		// a rigid part may touch the border itself.
		if s.silhouette == nil && beyond(inspection.BoxOf(s.frame[0].Bounds()), c.inFrame(post)) > 0 {
			continue
		}
		if shade := c.colourOf(post); !c.seen[post] && isOwn(shade) && c.protrudes(post, shade, s.slack) {
			return protrusionAt(c.inFrame(post))
		}
	}
	return nil
}

func (c *protrusionCheck) inFrame(cell image.Point) inspection.Point {
	return c.place.point(c.fence.point(cell))
}

func (c *protrusionCheck) colourOf(cell image.Point) vision.Colour {
	return c.belt.ground.FlatColourAt(c.level, c.inFrame(cell), c.belt.light)
}

// ownShades returns a test for the colours that cover a fair share of the part, and that neither the background's
// texture nor a shadow can explain. The argument is the texture's median difference from c.ground.
func (c *protrusionCheck) ownShades(texture int) func(vision.Colour) bool {
	const minShare, safety = 0.15, 3
	byContrast := func(a, b vision.Colour) int { return a.Distance(c.ground) - b.Distance(c.ground) }
	noise := max(safety*texture, minStrength)
	shades := valuesOf(c.fence.shades, c.colourOf)
	shades = slices.DeleteFunc(shades, func(shade vision.Colour) bool { return shade.Distance(c.ground) <= noise })
	if len(shades) == 0 {
		return func(vision.Colour) bool { return false }
	}
	slices.SortFunc(shades, byContrast)
	typical := shades[len(shades)/2]
	least := max(noise, typical.Distance(c.ground)/4)
	return func(shade vision.Colour) bool {
		if shade.Distance(c.ground) <= least || shade.Tint(c.ground) <= minTint &&
			mayBeShadow(float64(shade.Luma()), float64(c.ground.Luma()), float64(typical.Luma())) {
			return false
		}
		alike := countFunc(shades, func(own vision.Colour) bool { return c.deviation(shade, own) < sameShade })
		return float64(alike) >= minShare*float64(len(shades))
	}
}

// deviation returns how much a colour differs from a shade, as a share of that shade's contrast with the background.
func (c *protrusionCheck) deviation(of, shade vision.Colour) float64 {
	return float64(of.Distance(shade)) / float64(shade.Distance(c.ground))
}

// isMaterial reports whether a block of 2 x 2 cells has the given shade. Lint is too thin to fill such a block.
func (c *protrusionCheck) isMaterial(cell image.Point, shade vision.Colour) bool {
	for _, step := range [...]image.Point{{}, {X: 1}, {Y: 1}, {X: 1, Y: 1}} {
		if c.deviation(c.colourOf(cell.Add(step)), shade) > 0.5 {
			return false
		}
	}
	return !c.isFixture(c.inFrame(cell), c.frame[0].Bounds().Max)
}

// protrudes grows the region of one shade from a cell of the fence. It reports whether the region joins the part, has
// a sharp outline unlike a soft shadow, and is no rail.
func (c *protrusionCheck) protrudes(post image.Point, shade vision.Colour, slack float64) bool {
	// Across a sharp outline, the colour changes by at least minStep of the contrast within edgeCells on each side.
	const edgeCells, minStep = 3, 0.5
	if !c.isMaterial(post, shade) {
		return false
	}
	var joins, isOpen bool
	var outline, sharp int
	var outside []image.Point
	c.seen[post] = true
	for queue := []image.Point{post}; len(queue) > 0; queue = queue[1:] {
		cell := queue[0]
		switch zone := c.fence.zoneOf(cell); {
		case zone == zoneFar && (slack < maxGrowth*c.fence.length || c.reaches([]image.Point{cell}, slack)):
			slack = 0
			continue
		case zone == zoneBeyond, zone == zoneFar:
			outside = append(outside, cell)
		case zone == zoneOpen:
			isOpen = true
		case c.onPart(c.inFrame(cell)):
			joins = true
			continue
		}
		for _, step := range neighbourhood {
			switch next := cell.Add(step); {
			case c.seen[next]:
			case c.isMaterial(next, shade):
				c.seen[next] = true
				queue = append(queue, next)
			// The part's rim may have another shade than the protrusion, but no background may lie between them.
			case c.bridges(cell, step, shade):
				joins = true
			default:
				outline++
				inner := min(c.deviation(c.colourOf(cell), shade),
					c.deviation(c.colourOf(cell.Sub(step.Mul(edgeCells))), shade))
				if c.deviation(c.colourOf(cell.Add(step.Mul(edgeCells))), shade)-inner > minStep {
					sharp++
				}
			}
		}
	}
	return joins && !isOpen && 2*sharp >= outline && c.reaches(outside, slack) && !c.isRail(outside, shade)
}

// neighbourhood contains the steps to a cell's eight neighbours.
var neighbourhood = append(
	[]image.Point{{X: 1, Y: 1}, {X: 1, Y: -1}, {X: -1, Y: 1}, {X: -1, Y: -1}},
	vision.Headings[:]...)

// bridges reports whether the part lies two steps from a cell, with no background on the way.
func (c *protrusionCheck) bridges(cell, step image.Point, shade vision.Colour) bool {
	for range 2 {
		if cell = cell.Add(step); 2*c.colourOf(cell).Distance(c.ground) < shade.Distance(c.ground) {
			return false
		}
	}
	return c.onPart(c.inFrame(cell))
}

// reaches reports whether any of the cells lies at least `slack` px beyond the fence.
func (c *protrusionCheck) reaches(cells []image.Point, slack float64) bool {
	return slices.ContainsFunc(cells, func(cell image.Point) bool {
		return !slices.ContainsFunc(c.fence.posts, func(post image.Point) bool {
			return distance(c.fence.point(cell), c.fence.point(post)) < slack
		})
	})
}

// isRail reports whether a straight rail of the given shade passes through the cells. It tries several cells, because
// a line through a cell at the rail's edge may miss the rail.
func (c *protrusionCheck) isRail(cells []image.Point, shade vision.Colour) bool {
	const tries = 7
	stride := 3 * c.fence.pitch
	continues := func(q complex128) bool {
		return c.deviation(c.belt.ground.FlatColourAt(c.level, pointOf(q), c.belt.light), shade) < 0.5 ||
			slices.ContainsFunc(neighbourhood, func(step image.Point) bool {
				return c.onPart(pointOf(q + times(complex(float64(step.X), float64(step.Y)), c.fence.pitch)))
			})
	}
	for i := range tries {
		p := c.inFrame(cells[(2*i+1)*len(cells)/(2*tries)])
		if vision.OnRail(c.frame[0].Bounds(), complex(p.X, p.Y), stride, continues) {
			return true
		}
	}
	return false
}

// isFixture reports whether a point of the frame lies on fixed machinery. Such machinery is either listed in the
// recipe, or visible in a template that has the frame's size.
func (l *Locator) isFixture(p inspection.Point, frame image.Point) bool {
	cell := vision.ScaleOf(l.body.level)
	return frame == l.bounds.Size() && l.scenery.Has(int(p.X/cell), int(p.Y/cell)) || anyContains(l.fixtures, p)
}
