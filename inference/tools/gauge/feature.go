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
	isContour bool    // isContour is true if the edge may have any shape, like the side of a screw thread.
	isTraced  bool    // isTraced is true if the recipe has a key that needs every point of the edge. See trace.go.
	// grey contains the grey levels in which a caliper must begin, and those that it must see behind the edge.
	grey [2]greyRange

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
	// points contains the edges of the calipers that agree or, if the edge is traced, of the calipers that trace it.
	points  []point
	inliers []point // inliers contains the points to which the shape was fitted.

	// The remaining fields are in template pixels. Unlike shape, points and inliers, they are never corrected for lens
	// distortion.
	found []point // found is the same list as the field `points`, but without lens correction.
	gaps  []point // gaps lists the points at which a traced edge was expected but not found.
	seen  shape
	ends  [2]point
}

const (
	// pitchPx is the width of the calipers that lie side by side. A burr that is twice as wide fills at least one.
	pitchPx = 2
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

// scans returns up to n scan lines through an area. For a straight edge, they are parallel. For a circle, they point
// towards expected.centre. The other fields of `expected` are optional.
func (f feature) scans(area inspection.Area, expected shape, n int) []scan {
	const roomPx = 8
	scans := make([]scan, n)
	from, to := project(area, f.direction*1i)
	most := 0.0
	for i := range scans {
		if f.arcDeg > 0 {
			scans[i] = chord(area, expected.centre, f.spoke(i, n))
			scans[i].to = min(scans[i].to, 0)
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
		return expected.normal == 0 || at < s.from+roomPx || at > s.to-roomPx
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
