package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
)

// This file finds one edge. Each caliper averages a narrow strip into a grey profile, and picks one
// peak of the profile's derivative. A line or circle is then fitted to the picked points with RANSAC.

// margin is the number of samples at each end of a caliper in which no edge counts.
const margin = 2

// projection is what one caliper sees. It has one grey level for each pixel along the scan.
type projection struct {
	scan
	grey        []float64 // grey is the mean across the caliper's width.
	peaks       []peak    // peaks lists the edges of both polarities, in scan order.
	smoothingPx float64   // smoothingPx is the standard deviation of the filter that found the peaks.
}

// peak is an edge within a projection.
type peak struct {
	offset   float64 // offset is the distance from the start of the scan, in pixels.
	contrast float64 // contrast is always positive.
	rises    bool
}

// startShade returns the grey level in which the caliper begins.
func (p *projection) startShade() float64 { return vision.Median(p.grey[:3]) }

// rake is the row of calipers that searches for one edge.
type rake struct {
	calipers []projection
	spanPx   float64 // spanPx is the length of a straight row, or the diameter of a ring.
}

// layOut returns the middle lines of the calipers, the distance between them, and rake.spanPx.
func (f feature) layOut(area inspection.Area) (scans []scan, pitch, span float64) {
	const usualPitchPx = 5
	mostOnLine, mostOnCircle := 32, 72
	if f.isTraced { // This rake only has to show the way, because the shape is fitted to the traced points.
		mostOnLine, mostOnCircle = 12, 24
	}
	countFor := func(extent float64, most int) int {
		if f.isContour {
			return cmp.Or(f.count, max(int(extent/pitchPx), fewestCalipers))
		}
		return cmp.Or(f.count, min(max(int(extent/usualPitchPx), fewestCalipers), most))
	}
	if f.arcDeg == 0 {
		from, to := project(area, f.direction*1i)
		n := countFor(to-from, mostOnLine)
		return f.scans(area, shape{}, n), (to - from) / float64(n), to - from
	}
	box := area.Bounds()
	radius := min(box.W(), box.H()) / 2
	extent := radius * f.arcDeg * degree
	n := countFor(extent, mostOnCircle)
	for i := range n {
		scans = append(scans, scan{middleOf(box), f.spoke(i, n), -radius, -f.ring * radius})
	}
	return scans, extent / float64(n), 2 * radius
}

// readRake samples the calipers of a feature.
func (f feature) readRake(tool *scanner, region inspection.Region) (rake, error) {
	const widestPx, widestIfTracedPx, shortestPx = 12, 3, 8
	area, err := f.areaWithin(region)
	if err != nil {
		return rake{}, err
	}
	scans, pitch, span := f.layOut(area)
	lines := min(max(int(pitch), 1), widestPx)
	if f.isTraced {
		lines = min(lines, widestIfTracedPx)
	}
	half := float64(lines-1) / 2
	r := rake{spanPx: span}
	for _, s := range scans {
		if f.arcDeg == 0 { // Keep the corners of a slanted caliper within the region.
			for _, side := range []float64{-half, half} {
				border := chord(area, f.beside(s, side).origin, s.direction)
				s.from = max(s.from, border.from)
				s.to = min(s.to, border.to)
			}
		}
		if !(s.to-s.from >= shortestPx) {
			continue
		}
		s.from += 0.5 // Begin at the centre of the first pixel.
		r.calipers = append(r.calipers, projection{scan: s, grey: f.project(tool, s, lines, nil)})
	}
	if len(r.calipers) < fewestCalipers-2 {
		return r, refusef(causeRegionTooSmall, "the region or ring has no room for calipers: draw it larger")
	}
	return r.smoothed(cmp.Or(f.smoothingPx, defaultSmoothingPx), f.weakestEdge(tool)), nil
}

// project returns the grey levels along s, one for each pixel. Each is the mean across the given number of adjacent
// lines. The result uses the memory of buffer, which may be nil.
func (f feature) project(tool *scanner, s scan, lines int, buffer []float64) []float64 {
	n := int(s.to-s.from) + 1
	mean := slices.Grow(buffer[:0], n)[:n]
	tool.row = slices.Grow(tool.row[:0], n)[:n]
	read := func(line int, into []float64) {
		l := f.beside(s, float64(line)-float64(lines-1)/2)
		f.channel.profile(&tool.frame, into, tool.toFrame(l.at(l.from)), tool.turn*l.direction, 1/float64(lines))
	}
	read(0, mean)
	for line := 1; line < lines; line++ {
		read(line, tool.row)
		for k, grey := range tool.row[:len(mean)] {
			mean[k] += grey
		}
	}
	return mean
}

// beside returns the scan that begins `px` to the side of s. In a ring, that scan points to the centre too, because the
// mean of parallel scans would make a small circle smaller.
func (f feature) beside(s scan, px float64) scan {
	if f.arcDeg == 0 {
		s.origin += scaled(s.direction*1i, px)
	} else {
		s.direction *= cmplx.Rect(1, px/s.from)
	}
	return s
}

// smoothed returns a copy of the rake whose edges were found with the derivative of a Gaussian of the given width. It
// has only the edges whose contrast reaches `least`.
func (r rake) smoothed(sigma, least float64) rake {
	filter := newEdgeFilter(sigma)
	r.calipers = slices.Clone(r.calipers)
	for n := range r.calipers {
		p := &r.calipers[n]
		p.smoothingPx = sigma
		p.peaks = filter.peaksOf(p.grey, least)
	}
	return r
}

func (f feature) hasPolarityOf(k peak) bool { return f.anyPolarity || k.rises == f.bright }

func (f feature) threshold() float64 { return cmp.Or(f.minContrast, defaultContrast) }

// weakestEdge returns the least contrast of the edges that a caliper must list.
func (f feature) weakestEdge(tool *scanner) float64 {
	if tool.isInspecting {
		return max(f.threshold(), leastContrast)
	}
	return leastContrast
}

func (f feature) requiredAgreement() float64 {
	if f.isContour && !f.isTraced {
		return cmp.Or(f.minAgreement, 100)
	}
	return cmp.Or(f.minAgreement, defaultAgreement)
}

// pickFrom returns the edge that a caliper takes, or the zero peak if no edge qualifies.
func (f feature) pickFrom(p *projection) (picked peak) {
	for _, k := range p.peaks {
		isBetter := picked.contrast == 0 || f.pick == pickLast ||
			f.pick == pickStrongest && k.contrast > picked.contrast
		if isBetter && f.hasPolarityOf(k) && k.contrast >= f.threshold() {
			picked = k
		}
	}
	return picked
}

// edgePoint is the edge that one caliper has picked.
type edgePoint struct {
	peak
	by             *projection
	found, inPlane point // These are the edge's position before and after lens correction.
}

// consensus is the result of the search for one edge.
type consensus struct {
	rake
	agreeing, stray []edgePoint
	wrongShade      [2]int // wrongShade counts the calipers that grey_outside and grey_inside have ruled out.
}

// agreement returns the share of the calipers that agree, in percent.
func (c consensus) agreement() float64 {
	return *inspection.Rounded(100*float64(len(c.agreeing))/float64(len(c.calipers)), 1)
}

// findConsensus lets each caliper pick its edge, and finds the calipers that agree on one line or circle.
func (f feature) findConsensus(tool *scanner, r rake) consensus {
	c := consensus{rake: r}
	var picks []edgePoint
	for i := range r.calipers {
		p := &r.calipers[i]
		v := edgePoint{peak: f.pickFrom(p), by: p}
		switch {
		case !f.grey[0].admits(math.Round(p.startShade())):
			c.wrongShade[0]++
		case v.contrast == 0:
		case f.grey[1].isStated() && !f.grey[1].admits(math.Round(f.insideShade(v))):
			c.wrongShade[1]++
		default:
			v.found = p.at(p.from + v.offset)
			v.inPlane = tool.inPlane(v.found)
			picks = append(picks, v)
		}
	}
	if f.isContour { // A contour may have any shape.
		c.agreeing = picks
		return c
	}
	within := cmp.Or(f.outlierPx, f.usualOutlierPx(r))
	best, exists := f.ransac(picks, within, r.spanPx)
	for _, v := range picks {
		if exists && math.Abs(best.depth(v.inPlane)) <= within {
			c.agreeing = append(c.agreeing, v)
		} else {
			c.stray = append(c.stray, v)
		}
	}
	return c
}

// usualOutlierPx returns the default of the key outlier_px. A circle gets more room, because a tilt makes it oval. In a
// narrow ring, however, even random edges would agree with so much room.
func (f feature) usualOutlierPx(r rake) float64 {
	within := max(alwaysKeptPx, r.spanPx/100)
	if f.arcDeg > 0 {
		within = max(within, min(r.spanPx/50, float64(len(r.calipers[0].grey))/10))
	}
	return within
}

// ransac returns the line or circle that has the most edge points within the given distance. It ranks shapes by their
// truncated squared distances (MSAC), and refits each sampled shape to its inliers.
func (f feature) ransac(picks []edgePoint, within, spanPx float64) (best shape, exists bool) {
	const tries, sampled, steepestDeg = 200, 3, 50
	if len(picks) <= sampled {
		return best, false
	}
	random := rand.New(rand.NewPCG(1, 1)) // The seed is fixed, so that measurements are repeatable.
	least := math.Inf(1)
	var near []point
	costOf := func(s shape) (cost float64) {
		near = near[:0]
		for _, v := range picks {
			off := math.Abs(s.depth(v.inPlane))
			if cost += min(off*off, within*within); off <= within {
				near = append(near, v.inPlane)
			}
		}
		return cost
	}
	for range tries {
		near = near[:0]
		for range sampled {
			near = append(near, picks[random.IntN(len(picks))].inPlane)
		}
		if costOf(f.fit(near)); len(near) <= sampled {
			continue
		}
		s := f.fit(near)
		// A straight edge must not pass for a huge circle, nor an edge along the calipers for an edge across them.
		isPlausible := s.isCircle() && s.radius < spanPx || dot(s.normal, f.direction) > math.Cos(steepestDeg*degree)
		if cost := costOf(s); isPlausible && cost < least && len(near) > sampled {
			least = cost
			best = s
			if len(near) == len(picks) {
				break
			}
		}
	}
	return best, !math.IsInf(least, 1)
}

// fittedEdge fits the final line or circle to the calipers that agree.
func (f feature) fittedEdge(c consensus) *edge {
	e := &edge{}
	for _, v := range c.agreeing {
		e.found = append(e.found, v.found)
		e.points = append(e.points, v.inPlane)
	}
	f.fitShape(e)
	e.seen = f.fit(e.found)
	for i, p := range [...]projection{c.calipers[0], c.calipers[len(c.calipers)-1]} {
		e.ends[i] = p.at(e.seen.crossing(p.scan))
	}
	return e
}

// fitShape fits e.shape to e.points. On a long and clean edge, a speck can agree and yet be an outlier, so it is left
// out.
func (f feature) fitShape(e *edge) {
	const leastKept = 0.7
	e.inliers = e.points
	if !f.isContour {
		if kept := inliers(e.points, f.fit); float64(len(kept)) >= leastKept*float64(len(e.points)) {
			e.inliers = kept
		}
	}
	e.shape = f.fitExactly(e.inliers)
}
