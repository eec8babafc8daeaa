package gauge

import "math"

// The face of a shell-shaped chip, or a curled burr, can begin in the shade of its surroundings and change gradually.
// Nothing then stands out next to the edge, and the only step lies at the fault's far end. A hole or a grain of dust
// differs from such a ramp, because it also begins with a step.

// ramps returns the far ends of the ramps that begin at the edge. To save time it probes only some of the lines, and
// asks a nearby line to confirm each end.
func (s *surface) ramps() (ends []point) {
	const spacingPx, asidePx = 14, 6
	aside := asidePx / s.pitch
	for line := aside; line+aside < len(s.hits); line += spacingPx / s.pitch {
		depth := s.rampDepth(line)
		if depth > 0 && 2*max(s.rampDepth(line-aside), s.rampDepth(line+aside)) > depth {
			ends = append(ends, s.hits[line].at(s.along(cell{line, depth})))
		}
	}
	return ends
}

// drift returns the level next to the edge on a line, and 1 or -1 if the level rises or falls from there, or else 0.
func (s *surface) drift(line int) (start, sign float64) {
	start = s.level(cell{line: line})
	for _, depth := range [...]int{6, 16} {
		if c := (cell{line, depth}); sign == 0 && s.contains(c) {
			sign = signOf(s.level(c)-start, s.minContrast/4)
		}
	}
	return start, sign
}

// rampDepth follows a line for as long as its level drifts away. It returns the depth at which a step leads back to
// the surface's usual level, or 0 if there is no such step.
func (s *surface) rampDepth(line int) int {
	const (
		steeper   = 2   // the step than any stretch of the ramp
		leftShare = 0.3 // of the ramp's height, which may be left beyond the step
	)
	start, sign := s.drift(line)
	if sign == 0 || s.hits[line].isGap {
		return 0
	}
	span := int(math.Ceil(s.blur))
	height := func(depth int) float64 { return sign * (s.level(cell{line, max(depth, 0)}) - start) }
	var top, rise float64
	for depth := 1; s.contains(cell{line, depth + span}); depth++ {
		here := height(depth)
		top = max(top, here)
		rise = max(rise, here-height(depth-span))
		if top-here < max(top, s.minContrast)/2 {
			continue
		}
		fall := height(depth-span/2-1) - height(depth-span/2-1+span)
		if depth < 2*span || fall < steeper*rise || math.Abs(height(depth+span)) > leftShare*top {
			return 0
		}
		s.measureTexture()
		if sign*s.excess(cell{line, depth - span}) < s.minContrast {
			return 0
		}
		return depth
	}
	return 0
}
