package gauge

import (
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// feature describes a straight edge or a circle to search for.
type feature struct {
	box    inspection.Box // the search area; zero means the whole region
	bright bool
	// direction is the direction in which to scan for a straight edge. For a circle, it points from the centre to the
	// start of the arc.
	direction point
	arcDeg    float64 // arcDeg is how much of a circle is measured, in degrees. It is 0 for a straight edge.
	// choice selects the "inner" or "outer" edge if several are found. If choice is empty, finding several edges is an
	// error.
	choice    string
	isContour bool // isContour is true if the edge may have any shape, like the side of a screw thread.
	// grey contains the good part's grey levels before and behind the edge, in the scan direction.
	grey [2]greyRange

	// These fields are set only in the caliper mode.
	search
	anyPolarity bool
}

// setObject applies a value of the recipe key `object`, and objectName returns that value.
func (f *feature) setObject(name string) {
	f.bright = name == "bright"
	f.anyPolarity = name == anyObject
}

func (f feature) objectName() string {
	switch {
	case f.anyPolarity:
		return anyObject
	case f.bright:
		return "bright"
	}
	return "dark"
}

// reversed returns the feature that scans in the opposite direction, for the far side of a width.
func (f feature) reversed() feature {
	f.direction = -f.direction
	return f
}

// edge is an edge that was found in the image, with the line or circle that was fitted to it.
type edge struct {
	shape
	points  []point // all edge points, including outliers and the outlines of burrs and chips
	inliers []point
	scanned int        // The first `scanned` points come from the scan lines, and the rest are outlines.
	grey    [2]float64 // See course.grey.

	// The remaining fields are in template pixels. Unlike shape, points and inliers, they are never corrected for lens
	// distortion.
	found []point    // found is the same list as the field `points`, but without lens correction.
	gaps  []point    // gaps lists the points at which the edge was expected but not found.
	rough [][2]point // See surface.roughPatches.
	seen  shape
	ends  [2]point
}

const (
	coarseScans = 24
	// pitchPx is the distance between the scan lines that trace an edge, in pixels. It ensures that at least one line
	// crosses a burr that is 3 px wide.
	pitchPx = 2
	// reachPx is how far to search at first on each side of an edge's expected position, in pixels.
	reachPx = 8
	// minFitting is the minimum fraction of scan lines whose edge point lies on the fitted line or circle.
	minFitting = 0.7
	// minArcDeg is the shortest arc of a circle that may be measured. It leaves at least 90 degrees after outliers are
	// removed. Shorter arcs are imprecise: with 0.2 px of noise, the radius varies by 0.3 px on a 90-degree arc, but by
	// 6 px on a 20-degree arc.
	minArcDeg = 130
)

// area returns the area in which to search for this edge or circle.
func (f feature) area(region inspection.Region) inspection.Area {
	if f.box == (inspection.Box{}) {
		return inspection.Area{Polygon: region.Polygon}
	}
	return inspection.Area{Polygon: inspection.Polygon(inspection.BoxArea(f.box).Polygon).Map(region.FromFirstCell)}
}

// areaWithin is like area, but refuses an area that reaches beyond the region.
func (f feature) areaWithin(region inspection.Region) (inspection.Area, error) {
	area := f.area(region)
	if !(inspection.Region{Polygon: area.Polygon}).Rect().In(region.Rect()) {
		return area, refusef(causeFeatureOutside, "the box of from or to reaches beyond the region: move it inside")
	}
	return area, nil
}

// polarity returns 1 if the object is bright, and -1 if it is dark.
func (f feature) polarity() float64 {
	if f.bright {
		return 1
	}
	return -1
}

// find returns every complete edge that matches f. It finds the approximate shapes with a few scan lines, and then
// traces each shape with closely spaced scan lines.
func (f feature) find(c *scanner, region inspection.Region) ([]edge, error) {
	area, err := f.areaWithin(region)
	if err != nil {
		return nil, err
	}
	c.polarity = f.polarity()
	from, to := project(area, f.direction*1i)
	if f.isContour { // use one scan per pixel, so that no crest of a thread is missed
		return f.contours(c, f.readAll(c, area, max(int(to-from), coarseScans)))
	}
	courses, err := f.survey(f.readAll(c, area, coarseScans))
	if err != nil {
		return nil, err
	}
	if len(courses) > 1 && f.choice == "" {
		return nil, errSeveralEdges
	}
	edges := make([]edge, len(courses))
	for i, along := range courses {
		if !area.Contains(pointOf(along.centre)) {
			return nil, refusef(
				causeFeatureOutside,
				"the middle of the edge or circle lies outside the region: draw the region around it",
			)
		}
		extent := to - from
		if along.isCircle() {
			extent = along.radius * f.arcDeg * degree
		}
		dense := f.scans(area, along.shape, max(int(extent/pitchPx), coarseScans))
		if edges[i], err = f.edgeOf(c, f.trace(c, dense, along), along); err != nil {
			return nil, err
		}
	}
	return edges, nil
}

// withBore searches for the inner circle of a ring, such as a tube's bore, and appends it to edges. The first search
// cannot find that circle, because dark and bright are swapped there. withBore does nothing unless the recipe asks for
// the inner edge and edges contains only one.
func (f feature) withBore(c *scanner, region inspection.Region, edges []edge) []edge {
	if f.choice != inner || len(edges) > 1 {
		return edges
	}
	f.bright = !f.bright
	bores, err := f.find(c, region)
	if err != nil { // No bore was found, so treat the part as a solid disc and use its only edge.
		return edges
	}
	return append(edges, slices.DeleteFunc(bores, func(e edge) bool { return e.radius > edges[0].radius })...)
}

// readAll places up to n scan lines across an area, and finds all brightness steps on each line.
func (f feature) readAll(c *scanner, area inspection.Area, n int) []line {
	lines := make([]line, 0, n)
	for _, s := range f.scans(area, shape{centre: middleOf(area.Bounds())}, n) {
		lines = append(lines, c.read(s, f))
	}
	return lines
}

// trace finds the edge on each scan line, taking the brightness step nearest to the expected position. For speed, it
// searches close to that position first, and reads the whole line only if that fails. Burrs and chips in the unread
// pixels are found later, by scanner.patches.
func (f feature) trace(c *scanner, scans []scan, along course) []hit {
	hits := make([]hit, len(scans))
	reach := max(reachPx, math.Ceil(2*max(along.blur[0], along.blur[1])))
	contrast := max(rivalShare*along.contrast, c.minContrast)
	for i, s := range scans {
		expected := c.crossing(&along, s)
		near := s
		near.from = max(s.from, expected-reach)
		near.to = min(s.to, expected+reach)
		steps := c.stepsOf(near)
		index := nearest(steps, expected, contrast)
		if index < 0 {
			steps = c.read(s, f).entries
			index = nearest(steps, expected, 0)
		}
		hits[i] = c.hit(s, steps, index, expected)
	}
	return hits
}

// edgeOf fits a line or circle to the edge points in hits. It then adds the outlines of any burrs and chips that touch
// the edge.
func (f feature) edgeOf(c *scanner, hits []hit, along course) (edge, error) {
	e := edge{found: make([]point, 0, len(hits)), grey: along.grey}
	for _, h := range hits {
		if h.isGap {
			e.gaps = append(e.gaps, h.at(h.position))
		} else {
			e.found = append(e.found, h.at(h.position))
		}
	}
	if err := c.checkCalibrated(e.found); err != nil {
		return e, err
	}
	e.points = slices.Clip(c.rectify(e.found))
	e.scanned = len(e.points)
	pitch := pitchPx
	if f.isContour {
		pitch = 1
		e.inliers = e.points
		along.shape = f.fit(e.found)
	} else {
		e.inliers = inliers(e.points, f.fit)
	}
	if !isMost(len(e.inliers), len(hits)) {
		return e, errFewEdges(len(e.inliers), len(hits))
	}
	e.shape = f.fitExactly(e.inliers)
	if e.seen = e.shape; c.lens != nil {
		e.seen = along.shape
	}
	for i, h := range [...]hit{hits[0], hits[len(hits)-1]} {
		e.ends[i] = h.at(e.seen.crossing(h.scan))
	}
	outline, open, rough := c.patches(hits, pitch, along)
	e.rough = rough
	e.found = append(e.found, outline...)
	e.points = append(e.points, c.rectify(outline)...)
	e.gaps = append(e.gaps, open...)
	return e, nil
}

// fit fits a line or a circle to the points. The circle fit is fast but approximate.
func (f feature) fit(points []point) shape {
	if f.arcDeg == 0 {
		return fitLine(points, f.direction)
	}
	return fitCircle(points)
}

// fitExactly is like fit, but also refines a circle to the true least-squares solution.
func (f feature) fitExactly(points []point) shape {
	if f.arcDeg == 0 {
		return f.fit(points)
	}
	return refineCircle(f.fit(points), points)
}

// choose returns the innermost or outermost of the edges, according to f.choice. The function fromMiddle says how far
// out an edge lies.
func (f feature) choose(edges []edge, fromMiddle func(shape) float64) *edge {
	chosen := &edges[0]
	for i := range edges {
		if isFurther := fromMiddle(edges[i].shape) > fromMiddle(chosen.shape); isFurther == (f.choice == outer) {
			chosen = &edges[i]
		}
	}
	return chosen
}

// outwards returns a sort key that grows from inner to outer edges. For a circle, the key is the radius. For a straight
// edge, it is the position along an axis that points out of the object.
func (f feature) outwards(s shape) float64 {
	if s.isCircle() {
		return s.radius
	}
	return -dot(s.centre, f.direction)
}

// scans returns up to n scan lines through an area. For a straight edge, they are parallel. For a circle, they point
// towards expected.centre. The other fields of `expected` are optional.
func (f feature) scans(area inspection.Area, expected shape, n int) []scan {
	scans := make([]scan, n)
	from, to := project(area, f.direction*1i)
	most := 0.0
	for i := range scans {
		if f.arcDeg > 0 {
			scans[i] = chord(area, expected.centre, f.spoke(i, n))
			scans[i].to = 0
		} else {
			share := (float64(i) + 0.5) / float64(n)
			scans[i] = chord(area, scaled(f.direction*1i, mix(from, to, share)), f.direction)
			most = max(most, scans[i].to-scans[i].from)
		}
	}
	// A scan line that is much shorter than the longest crosses only a corner of the area, and may miss the edge. Keep
	// it only if it crosses the expected edge.
	return slices.DeleteFunc(scans, func(s scan) bool {
		if s.to-s.from >= 0.8*most {
			return false
		}
		at := expected.crossing(s)
		return expected.normal == 0 || at < s.from+reachPx || at > s.to-reachPx
	})
}

// spoke returns the direction of scan line i of the n lines that run from a circle's arc to its centre.
func (f feature) spoke(i, n int) point {
	return -f.direction * cmplx.Rect(1, (float64(i)+0.5)/float64(n)*f.arcDeg*degree)
}

// chord clips an infinite line to an area. The returned scan runs from the line's first entry to its last exit.
func chord(area inspection.Area, origin, direction point) scan {
	s := scan{origin: origin, direction: direction, from: math.Inf(1), to: math.Inf(-1)}
	alongX := func(p inspection.Point) point { return (complex(p.X, p.Y) - origin) * cmplx.Conj(direction) }
	a := alongX(area.Polygon[len(area.Polygon)-1])
	for _, corner := range area.Polygon {
		b := alongX(corner)
		if (imag(a) > 0) != (imag(b) > 0) {
			t := mix(real(a), real(b), imag(a)/imag(a-b))
			s.from = min(s.from, t)
			s.to = max(s.to, t)
		}
		a = b
	}
	return s
}

// project returns the extent of an area along the unit vector axis.
func project(area inspection.Area, axis point) (from, to float64) {
	from = math.Inf(1)
	to = math.Inf(-1)
	for _, p := range area.Polygon {
		t := dot(complex(p.X, p.Y), axis)
		from = min(from, t)
		to = max(to, t)
	}
	return from, to
}
