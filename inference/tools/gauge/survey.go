package gauge

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
)

// course is the approximate path of an edge, estimated from a few widely spaced scan lines.
type course struct {
	shape           // shape is the fitted line or circle, in template pixels.
	rectified shape // the same shape after lens correction
	contrast  float64
	grey      [2]float64 // grey contains the median grey levels before and behind the edge, in the scan direction.
	// blur is how far the edge's blur extends. room is how far it is to the next strong edge, or to the end of the scan
	// line. Both are in pixels: [0] is measured away from the object, and [1] into it.
	blur, room [2]float64
	// clearRoom is the room on the clearest scan lines. The grains of a wide rough patch shorten it on all the others.
	clearRoom [2]float64
}

// sighting is a brightness step together with the scan line on which it was found.
type sighting struct {
	line *line
	step step
}

var errSeveralEdges = refusef(causeSeveralEdges,
	"several edges run along the feature, as at a chamfer or a tube: "+
		"set edge to inner or outer, or draw the region around one edge only")

func errFewEdges(fitting, scans int) error {
	return refusef(causeNoClearEdge,
		"only %d %% of the scan lines have one clear edge that fits: "+
			"check the region, the light, and whether the object is dark or bright", 100*fitting/max(scans, 1))
}

func isMost(count, total int) bool { return count > 0 && float64(count) >= minFitting*float64(total) }

// survey finds the approximate path of every edge that crosses most of the scan lines. It uses sequential RANSAC: it
// takes the shape that fits best, removes the brightness steps on that shape, and repeats with the remaining steps.
func (f feature) survey(lines []line) ([]course, error) {
	rest := make([][]step, len(lines))
	for i, l := range lines {
		rest[i] = slices.Clone(l.entries)
		slices.SortFunc(rest[i], func(a, b step) int { return cmp.Compare(b.steepness, a.steepness) })
	}
	var courses []course
	for {
		found, within := f.bestShape(lines, rest)
		if within == 0 {
			found, within = f.roughShape(lines, rest)
		}
		var seen []sighting
		var points, places []point
		for i := range lines {
			if j, off := nearestToShape(found, rest[i]); off < within {
				seen = append(seen, sighting{&lines[i], rest[i][j]})
				points = append(points, lines[i].at(rest[i][j].at))
				places = append(places, rest[i][j].place)
				rest[i] = slices.Delete(rest[i], j, j+1)
			}
		}
		if !isMost(len(seen), len(lines)) {
			if len(courses) == 0 || len(seen) > 0 {
				return nil, errFewEdges(len(seen), len(lines))
			}
			return courses, f.checkRest(lines, rest, len(courses))
		}
		along := newCourse(f.fitExactly(points), seen)
		along.rectified = f.fit(places)
		courses = append(courses, along)
	}
}

// bestShape returns the line or circle that best fits the brightness steps on most scan lines. The result `within` is
// how close a step must be to belong to the shape, in pixels. If no shape fits, `within` is 0.
func (f feature) bestShape(lines []line, steps [][]step) (best shape, within float64) {
	const (
		tried        = 5     // Only this many steps on each scan line are tried, steepest first.
		formShare    = 0.005 // An edge may deviate from the ideal shape by this fraction of its size.
		goodEnoughPx = 0.3
	)
	least := math.Inf(1)
	size := 0.0
	third := len(lines) / 3
	distances := make([]float64, len(lines))
	triple := make([]point, 3)
	for i := 0; i < third && least > goodEnoughPx; i++ {
		combinations := 1
		for k := range triple {
			combinations *= min(len(steps[i+k*third]), tried)
		}
		for combination := range combinations {
			for k := range triple {
				on := steps[i+k*third]
				triple[k] = on[combination%min(len(on), tried)].place
				combination /= min(len(on), tried)
			}
			candidate := f.fit(triple)
			for j := range lines {
				_, distances[j] = nearestToShape(candidate, steps[j])
			}
			if off := vision.Binned.QuantileInPlace(distances, minFitting); off < least {
				least = off
				best = candidate
				size = length(triple[2] - triple[0])
			}
		}
	}
	if least > alwaysKeptPx+formShare*size {
		return shape{}, 0
	}
	return best, max(3*least, alwaysKeptPx)
}

// roughShape is the fallback for an outline that is too irregular for bestShape, such as an oval. It fits a line or
// circle with a wide tolerance. Weak brightness steps could fall within that tolerance by chance, so only the steepest
// step on each scan line is used.
func (f feature) roughShape(lines []line, steps [][]step) (rough shape, within float64) {
	var points []point
	for i, l := range lines {
		if slices.Contains(steps[i], l.steepest) {
			points = append(points, l.steepest.place)
		}
	}
	if 2*len(points) < len(lines) {
		return shape{}, 0
	}
	points = inliers(points, f.fit)
	if len(points) == 0 {
		return shape{}, 0
	}
	rough = f.fit(points)
	for _, p := range points {
		within = max(within, math.Abs(rough.depth(p))+1)
	}
	return rough, within
}

// nearestToShape returns the index and distance of the step nearest to a shape. The distance is infinite if there are
// no steps.
func nearestToShape(to shape, steps []step) (index int, distance float64) {
	distance = math.Inf(1)
	for i := range steps {
		if off := math.Abs(to.depth(steps[i].place)); off < distance {
			index = i
			distance = off
		}
	}
	return index, distance
}

// checkRest returns an error if the brightness steps left over after fitting suggest another edge that was too
// irregular to fit. This catches defects such as ragged flash (excess material) or a half-broken chamfer.
func (f feature) checkRest(lines []line, rest [][]step, edges int) error {
	unambiguous := 0
	fringed := 0
	lacksEdge := f.choice != "" && edges == 1
	for i, l := range lines {
		var hasRival, hasStairBefore, hasStairAfter bool
		for _, s := range rest[i] {
			hasRival = hasRival || s.steepness > rivalShare*l.steepest.steepness
			hasStairBefore = hasStairBefore || isStair(s, l.steepest)
			hasStairAfter = hasStairAfter || isStair(l.steepest, s)
		}
		if hasStairBefore {
			fringed++
		}
		if !hasRival && !(lacksEdge && (hasStairBefore || hasStairAfter)) {
			unambiguous++
		}
	}
	if isMost(fringed, len(lines)) {
		return refusef(causeRaggedEdge,
			"a second, ragged edge runs along the feature: look for flash, or draw the region tighter")
	}
	if !isMost(unambiguous, len(lines)) {
		return errFewEdges(unambiguous, len(lines))
	}
	return nil
}

// isStair reports whether two brightness steps form a staircase: b comes after a, and starts at about the grey level
// where a ends.
func isStair(a, b step) bool {
	return a.at < b.at && math.Abs(b.before-a.after) < min(a.contrast(), b.contrast())/2
}

func newCourse(s shape, seen []sighting) course {
	values := make([]float64, len(seen))
	usual := func(of func(sighting) float64) float64 {
		for i, one := range seen {
			values[i] = of(one)
		}
		return vision.Binned.QuantileInPlace(values, 0.5)
	}
	c := course{shape: s, contrast: usual(func(s sighting) float64 { return s.step.contrast() })}
	c.grey[0] = usual(func(s sighting) float64 { return math.Abs(s.step.before) })
	c.grey[1] = usual(func(s sighting) float64 { return math.Abs(s.step.after) })
	for side, sign := range sides {
		c.blur[side] = usual(func(s sighting) float64 {
			return max(sign*(s.step.from-s.step.at), sign*(s.step.to-s.step.at))
		})
		c.room[side] = usual(func(s sighting) float64 { return s.room(sign) })
		c.clearRoom[side] = vision.Binned.QuantileInPlace(values, 0.85)
	}
	return c
}

// sides lists the two directions along a scan line. -1 leads out of the object, and 1 leads into it.
var sides = [2]float64{-1, 1}

// room returns the distance along the scan line from the edge s.step to the next strong edge, or to the line's end. It
// looks forwards if sign is 1, and backwards if sign is -1.
func (s sighting) room(sign float64) float64 {
	at := s.step.at
	room := max(sign*(s.line.from-at), sign*(s.line.to-at))
	for _, other := range s.line.steps {
		if sign*(other.at-at) > 0 && other.contrast() > maxTextureShare*s.step.contrast() {
			room = min(room, sign*(other.from-at), sign*(other.to-at))
		}
	}
	return room
}
