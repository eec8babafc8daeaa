package gauge

import (
	"math"
	"slices"
)

// step is a change of grey level along a scan line. For a dark object the levels are negated, so that entering the
// object is always a rise.
type step struct {
	at, from, to  float64 // positions of the step's midpoint, start and end along the scan
	before, after float64 // grey levels on either side of the step
	// steepness is the largest absolute slope within the step. For a perfectly sharp step, it is twice the contrast.
	steepness float64
	place     point // place is the step's position after lens correction. Only scanner.read sets it.
	// isCutOff is true if the step reaches an end of the scan line, which makes its position unreliable.
	isCutOff bool
}

func (s step) rises() bool       { return s.after > s.before }
func (s step) contrast() float64 { return math.Abs(s.after - s.before) }

const (
	// margin is the number of samples needed on each side of a point to compute the slope there.
	margin = 2
	// levelSlope defines the two ends of a brightness step, as the points where the slope has fallen to this fraction
	// of its peak.
	levelSlope = 0.15
	// Two nearby peaks in the brightness gradient count as separate steps if the gradient between them dips below
	// valleySlope times the lower peak.
	valleySlope = 0.6
	// rivalShare is how strong a brightness step must be, as a fraction of a stronger step, for the two to count as
	// similar.
	rivalShare = 0.7
)

// stepsOf returns every rise and fall in grey level along s that is at least half of c.minContrast. The result is valid
// until the next call.
func (c *scanner) stepsOf(s scan) []step {
	c.sample(s)
	c.found = c.found[:0]
	slope := c.slope
	noise := c.minContrast / 2
	start := 0
	for i := margin; i < len(slope)-margin; i++ {
		if math.Abs(slope[i]) < noise {
			continue
		}
		sign := math.Copysign(1, slope[i])
		peak := i
		valley := i
		for ; sign*slope[i] > 0; i++ {
			here := sign * slope[i]
			lowest := sign * slope[valley]
			if lowest < valleySlope*here && here-lowest > noise && lowest < valleySlope*sign*slope[peak] &&
				sign*slope[peak]-lowest > noise {
				i = valley
				break
			}
			if here > sign*slope[peak] {
				peak = i
				valley = i
			} else if here < lowest {
				valley = i
			}
		}
		c.addStep(s, start, peak, i)
		start = i
		// Look at this sample again, because a step in the opposite direction may begin here.
		if sign*slope[i] <= 0 {
			i--
			start = i
		}
	}
	return c.found
}

// addStep locates a brightness step in c.profile, and appends it to c.found. The step lies between the indices start
// and end, and is steepest at peak.
//
// The step is placed where the grey level is halfway between its dark and bright sides. Unlike a fixed threshold, this
// does not depend on the lighting.
func (c *scanner) addStep(s scan, start, peak, end int) {
	p := c.profile
	sign := math.Copysign(1, c.slope[peak])
	steepness := sign * c.slope[peak]
	first := peak
	for first > start && sign*c.slope[first] > levelSlope*steepness {
		first--
	}
	last := peak
	for last < end && sign*c.slope[last] > levelSlope*steepness {
		last++
	}
	if sign*(p[last]-p[first]) < c.minContrast/2 {
		return
	}
	middle := (p[first] + p[last]) / 2
	i := first
	for sign*p[i+1] < sign*middle {
		i++
	}
	c.found = append(c.found, step{
		at:        s.from + float64(i) + (middle-p[i])/(p[i+1]-p[i]),
		from:      s.from + float64(first),
		to:        s.from + float64(last),
		before:    p[first],
		after:     p[last],
		steepness: steepness,
		isCutOff:  first < margin || last >= len(p)-margin,
	})
}

// line is a scan line together with the brightness steps that were found on it.
type line struct {
	scan
	steps    []step // steps lists every brightness step, including those caused by surface texture.
	entries  []step // entries lists the steps at which the line may enter the object, in scan order.
	steepest step   // steepest is the sharpest brightness step at which the line may enter the object.
}

// read finds all brightness steps along scan line s, and decides which are possible edges and which are only texture.
func (c *scanner) read(s scan, f feature) line {
	l := line{scan: s, steps: slices.Clone(c.stepsOf(s))}
	for i, st := range l.steps {
		l.steps[i].place = c.inPlane(s.at(st.at))
		if c.canBeEdge(st) && st.steepness > l.steepest.steepness {
			l.steepest = l.steps[i]
		}
	}
	for i, st := range l.steps {
		isShading := st.steepness < min(c.minContrast, rivalShare*l.steepest.steepness)
		if c.canBeEdge(st) && !isShading && !l.isHalo(i) && !l.isTexture(i, f.choice != "") {
			l.entries = append(l.entries, st)
		}
	}
	return l
}

func (c *scanner) canBeEdge(s step) bool { return !s.isCutOff && s.after-s.before >= c.minContrast }

// faintShare defines when a brightness step counts as faint: its contrast is below this fraction of the edge's
// contrast.
const faintShare = 0.4

// isHalo reports whether step i is an artefact of the camera's sharpening. Sharpening adds a faint step in the opposite
// direction beside each strong step.
func (l line) isHalo(i int) bool {
	s := l.steps[i]
	return slices.ContainsFunc(l.steps[max(i-1, 0):min(i+2, len(l.steps))], func(other step) bool {
		return !other.rises() && s.contrast() < faintShare*other.contrast() && other.from <= s.to && s.from <= other.to
	})
}

// isTexture reports whether brightness step i is surface texture, such as the ribs of a conveyor belt, rather than an
// edge. In texture, the brightness rises and falls repeatedly. At a chamfer or burr, it changes only once.
//
// A single faint ridge in the background is ambiguous: it could be a rib, or the wall of a glass tube. It counts as
// texture unless expectsSeveral says that the recipe expects several edges.
func (l line) isTexture(i int, expectsSeveral bool) bool {
	const (
		similarShare = 0.6 // A brightness step is similar to step i if it has at least 60 % of step i's contrast.
		// Similar brightness steps count as texture if they cover this fraction of the surface's length.
		filledShare = 0.7
		// repeated is how many similar, weak steps in brightness make a texture. It is more than 4, so that the 4 steps
		// from the inner walls of a glass tube are not taken for texture.
		repeated = 5
		// endless is like `repeated`, but for strong brightness steps. It must exceed 8, or the 8 steps at the four
		// walls of a glass tube would count as texture.
		endless = 12
	)
	s := l.steps[i]
	first, last, extent := l.surfaceAround(i)
	similar := 0
	covered := 0.0
	fallsBack := false
	for _, other := range l.steps[first : last+1] {
		if other.contrast() >= similarShare*s.contrast() || other.isCutOff {
			similar++
			covered += other.to - other.from
			fallsBack = fallsBack || !other.rises()
		}
	}
	if s.steepness >= rivalShare*l.steepest.steepness {
		return similar >= endless
	}
	if fallsBack && (similar >= repeated || covered >= filledShare*extent) {
		return true
	}
	isRidgeBefore := first == 0 && fallsBack
	isBehindObject := first > 0 && last == len(l.steps)-1 && !l.steps[first-1].rises()
	return !expectsSeveral && s.contrast() < faintShare*l.steepest.contrast() && (isRidgeBefore || isBehindObject)
}

// surfaceAround finds the stretch of the scan line that shows the same surface as step i. On each side, the stretch
// ends at a clearly stronger step or at the end of the line. The results are the indices of the first and last step in
// the stretch, and its length in pixels.
func (l line) surfaceAround(i int) (first, last int, extent float64) {
	const stronger = 1.6
	limit := stronger * l.steps[i].contrast()
	from := l.from + margin
	for first = i; first > 0; first-- {
		if l.steps[first-1].contrast() > limit {
			from = l.steps[first-1].to
			break
		}
	}
	to := l.to - margin
	for last = i; last < len(l.steps)-1; last++ {
		if l.steps[last+1].contrast() > limit {
			to = l.steps[last+1].from
			break
		}
	}
	return first, last, to - from
}

// nearest returns the index of the step nearest to position `at`, or -1 if there is none. It ignores steps that rise by
// less than `contrast`, and steps that touch an end of the scan line.
func nearest(steps []step, at, contrast float64) int {
	best := -1
	for i := range steps {
		s := &steps[i]
		if !s.isCutOff && s.after-s.before >= contrast &&
			(best < 0 || math.Abs(s.at-at) < math.Abs(steps[best].at-at)) {
			best = i
		}
	}
	return best
}
