package gauge

import (
	"errors"
	"fmt"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// feature says how a straight edge or a circle is searched for.
type feature struct {
	box       inspection.Box // zero: the whole region
	bright    bool
	direction point   // of an edge's scans, or from a circle's centre to the start of its arc
	arcDeg    float64 // 0: it is straight
}

// edge is a feature that was found.
type edge struct {
	shape
	points  []point // all, also those that do not fit
	inliers []point
	hasGap  bool

	// The fields above may be rectified. These two are always in px of the template.
	seen shape
	ends [2]point
}

const (
	coarseScans = 24
	// pitchPx is the distance of the fine scans. A burr that is 3 px wide meets one.
	pitchPx = 2
	// reachPx is how far a fine scan first looks to each side of the coarse shape.
	reachPx = 8
	// minFitting is the share of scans that must have one edge, which fits.
	minFitting = 0.7
	// minArcDeg leaves 90 degrees that fit. There, 0.2 px of noise scatter a radius by 0.3 px; on 20 degrees, by 6 px.
	minArcDeg = 130
)

// find scans the whole area coarsely, and then densely along the shape that this gave.
func (f feature) find(c *caliper, region inspection.Region) (edge, error) {
	area := inspection.Area{Polygon: region.Polygon}
	if f.box != (inspection.Box{}) {
		area = inspection.BoxArea(f.box)
		if !(inspection.Region{Polygon: area.Polygon}).Rect().In(region.Rect()) {
			return edge{}, errors.New("the box of from or to reaches beyond the region: move it inside")
		}
	}
	b := area.Bounds()
	middle := complex(b.X1+b.X2, b.Y1+b.Y2) / 2
	coarse, err := f.trace(f.scans(area, shape{centre: middle}, coarseScans), func(s scan) (point, sighting) {
		return c.find(s, f.bright)
	})
	if err != nil {
		return edge{}, err
	}
	if !area.Contains(inspection.Point{X: real(coarse.centre), Y: imag(coarse.centre)}) {
		return edge{}, errors.New("the middle of the edge or circle lies outside the region: draw the region around it")
	}
	extent := coarse.radius * f.arcDeg * degree
	if f.arcDeg == 0 {
		from, to := project(area, f.direction*1i)
		extent = to - from
	}
	dense := f.scans(area, coarse.shape, max(int(extent/pitchPx), coarseScans))
	e, err := c.traceRectified(f, dense, func(s scan) (point, sighting) {
		expected := coarse.crossing(s)
		near := s
		near.from = max(s.from, expected-reachPx)
		near.to = min(s.to, expected+reachPx)
		if p, seen := c.find(near, f.bright); seen != noEdge {
			return p, seen
		}
		return c.find(s, f.bright) // a large burr, or a soft edge
	})
	if err != nil {
		return e, err
	}
	if e.seen = e.shape; c.lens != nil {
		e.seen = coarse.shape
	}
	for i, s := range [...]scan{dense[0], dense[len(dense)-1]} {
		e.ends[i] = s.at(e.seen.crossing(s))
	}
	return e, nil
}

// trace fits the feature to what the scans show.
func (f feature) trace(scans []scan, find func(scan) (point, sighting)) (e edge, err error) {
	e.points = make([]point, 0, len(scans))
	unambiguous := make([]point, 0, len(scans))
	for _, s := range scans {
		p, seen := find(s)
		if seen == noEdge {
			e.hasGap = true
			continue
		}
		e.points = append(e.points, p)
		if seen == oneEdge {
			unambiguous = append(unambiguous, p)
		}
	}
	fit := fitCircle
	if f.arcDeg == 0 {
		fit = func(points []point) shape { return fitLine(points, f.direction) }
	}
	e.inliers = inliers(unambiguous, fit)
	share := float64(len(e.inliers)) / float64(max(len(scans), 1))
	if share < minFitting {
		return e, fmt.Errorf("only %.0f %% of the scan lines have one clear edge that fits: "+
			"check the region, the light, and whether the object is dark or bright", math.Floor(100*share))
	}
	e.shape = fit(e.inliers)
	if f.arcDeg > 0 {
		e.shape = refineCircle(e.shape, e.inliers)
	}
	return e, nil
}

// scans returns up to n scans through an area: rays towards the centre of a circle, or else parallel lines. Of the
// expected shape, only the centre need be known.
func (f feature) scans(area inspection.Area, expected shape, n int) []scan {
	scans := make([]scan, n)
	from, to := project(area, f.direction*1i)
	most := 0.0
	for i := range scans {
		share := (float64(i) + 0.5) / float64(n)
		if f.arcDeg > 0 {
			scans[i] = chord(area, expected.centre, -f.direction*cmplx.Rect(1, share*f.arcDeg*degree))
			scans[i].to = 0
		} else {
			scans[i] = chord(area, scaled(f.direction*1i, mix(from, to, share)), f.direction)
			most = max(most, scans[i].to-scans[i].from)
		}
	}
	// A line that cuts only a corner of a polygon need not meet the edge.
	return slices.DeleteFunc(scans, func(s scan) bool {
		if s.to-s.from >= 0.8*most {
			return false
		}
		at := expected.crossing(s)
		return expected.normal == 0 || at < s.from+reachPx || at > s.to-reachPx
	})
}

// chord returns a line from where it first enters an area to where it last leaves.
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

// project returns the ends of an area along a unit vector.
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
