package gauge

import (
	"cmp"
	"context"
	"errors"
	"math"
	"math/cmplx"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

var _ inspection.Assistant = (*checker)(nil)

// Sketch shows the edge points, and marks the point that is furthest from the fitted shape. If no shape fits, Sketch
// shows all possible edge points instead, so that the user can see what misled the gauge.
func (c *checker) Sketch(crop *inspection.SavedCrop, output any) []inspection.Mark {
	m, _ := output.(measurement)
	tool := c.newScanner(crop)
	fitting := inspection.Mark{Role: inspection.MarkEdgePoints}
	stray := inspection.Mark{Role: inspection.MarkStrayPoints}
	add := func(to *inspection.Mark, p point) { to.Points = append(to.Points, pointOf(tool.toFrame(p))) }
	if m.refusal != nil {
		for _, f := range c.features {
			tool.polarity = f.polarity()
			for _, l := range f.readAll(&tool, f.area(crop.Of), 4*coarseScans) {
				for _, s := range l.entries {
					add(&stray, l.at(s.at))
				}
			}
		}
		return []inspection.Mark{stray}
	}
	for _, e := range m.traced {
		for i, p := range e.points {
			if c.features[0].isContour || math.Abs(e.depth(p)) <= alwaysKeptPx {
				add(&fitting, e.found[i])
			} else {
				add(&stray, e.found[i])
			}
		}
	}
	worst := inspection.Mark{Role: inspection.MarkValue, Label: "deviation"}
	add(&worst, m.worst)
	return []inspection.Mark{fitting, stray, worst}
}

// These constants determine the tolerances that Propose suggests. The user is expected to replace the suggestions with
// values from the part's technical drawing.
const (
	proposedTolerancePx = 1
	// proposedToleranceShare is the suggested tolerance as a fraction of the measured size. The tolerance is never less
	// than proposedTolerancePx.
	proposedToleranceShare = 0.001
	proposedToleranceDeg   = 0.5
	proposedBurrPx         = 3
	// proposedBurrFactor is the suggested limit for burrs, as a multiple of the good part's largest edge deviation. The
	// limit is never less than proposedBurrPx.
	proposedBurrFactor = 1.5
	// maxFormError is the largest deviation from a circle or straight line for which gauge limits are still proposed.
	// It is a fraction of the diameter or width. A hexagon, at 0.05, is too far from a circle.
	maxFormError = 0.04
)

// Propose suggests gauge settings that can measure the given good part. Starting from the current settings, it tries
// dark and bright objects, other scan directions and other edges. The proposal uses millimetres if the image's scale is
// known, and is corrected by any masters (parts of known size).
func (c *checker) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	tried := *c
	var err error
	if tried.unit, err = c.proposedUnit(good); err != nil {
		return nil, err
	}
	var firstRefusal error
	for _, tried.features = range c.arrangements() {
		m, err := tried.measureGoodPart(good)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if err := tried.objection(m); err != nil {
			// Keep the first error to report, unless it is errSeveralEdges. A later iteration resolves that error by
			// picking the outer edge, so a later error is more useful.
			if firstRefusal == nil || errors.Is(firstRefusal, errSeveralEdges) {
				firstRefusal = err
			}
			continue
		}
		tried.features, m = tried.askWhichEdge(good, m)
		return tried.proposalFrom(good, m)
	}
	return nil, firstRefusal
}

// proposedUnit returns millimetres if a scale is known, and pixels otherwise. It keeps the current unit if the recipe
// lists masters, because their sizes are given in that unit.
func (c *checker) proposedUnit(good inspection.GoodPart) (string, error) {
	lens, err := good.Calibration(c.opticsOf(good))
	switch {
	case err != nil || len(c.masters) > 0:
		return c.unit, err
	case lens != nil || good.PxPerMM > 0:
		return "mm", nil
	}
	return "px", nil
}

func (c *checker) measureGoodPart(good inspection.GoodPart) (measurement, error) {
	output, err := c.Run(good)
	m, _ := output.(measurement)
	m.deviation = m.deviationWithPatches()
	return m, err
}

// deviationWithPatches returns the smallest max_deviation with which the part passes, with its rough patches too.
func (m *measurement) deviationWithPatches() float64 {
	deviation := m.deviation
	for _, e := range m.traced {
		deviation = max(deviation, e.roughPatches(&m.view).spreadAround(0))
	}
	return deviation
}

func (c *checker) hasBoxes() bool { return c.measure == distance || c.measure == angle }

// arrangements lists the combinations of edge search settings that Propose tries.
func (c *checker) arrangements() (all [][]feature) {
	for _, first := range c.features[0].variants() {
		switch {
		case c.hasBoxes():
			for _, second := range c.features[1].variants() {
				all = append(all, []feature{first, second})
			}
		case c.isWidth():
			all = append(all, []feature{first, first.reversed()})
		default:
			all = append(all, []feature{first})
		}
	}
	return all
}

// variants returns alternative settings for finding the edge f, so that Propose can try each in turn. The alternatives
// are all combinations of:
//   - a dark or a bright object
//   - the current or the perpendicular scan direction, for a straight edge
//   - the only edge or the outermost edge, if f does not already choose one
func (f feature) variants() (all []feature) {
	directions := []point{f.direction}
	if f.arcDeg == 0 {
		directions = append(directions, f.direction*1i)
	}
	for _, direction := range directions {
		for _, bright := range []bool{f.bright, !f.bright} {
			for _, choice := range slices.Compact([]string{f.choice, cmp.Or(f.choice, outer)}) {
				variant := f
				variant.direction = direction
				variant.bright = bright
				variant.choice = choice
				all = append(all, variant)
			}
		}
	}
	return all
}

// objection returns an error if a measurement is too unreliable to derive limits from.
func (c *checker) objection(m measurement) error {
	hasForm := c.measure == diameter || c.measure == width
	switch {
	case m.refusal != nil:
		return m.refusal
	case slices.ContainsFunc(m.traced, func(e edge) bool { return len(e.gaps) > 0 }):
		return errors.New("the edge has a gap: draw the region where the whole edge is clear, or improve the light")
	case hasForm && m.deviation > max(maxFormError*m.reading, proposedBurrPx):
		return errors.New("the edge is far from round or straight: draw the region around one feature")
	}
	return nil
}

func (c *checker) proposalFrom(good inspection.GoodPart, m measurement) (inspection.Proposal, error) {
	p := inspection.Proposal{}
	if c.hasBoxes() {
		p["from"] = c.features[0].keys(m.first)
		p["to"] = c.features[1].keys(m.second)
	} else {
		p = c.features[0].keys(m.first, m.second)
	}
	p["edges"] = len(m.traced)
	if c.boreSightings(&m, new(c.newScanner(good)), faintShare) == coarseScans {
		p["edges"] = len(m.traced) + 1
	}
	if c.hasBoxes() && (c.features[0].arcDeg == 0 || c.features[1].arcDeg == 0) {
		p["side"] = c.sideOf(good)
		m.reading = math.Abs(m.reading)
	}
	scale, offset, err := c.conversion(&m, good.PxPerMM)
	if err != nil {
		return nil, err
	}
	sizes, err := c.proposeLocalSizes(p, &m, scale, offset)
	if err != nil {
		return nil, err
	}
	nominal := scale*m.reading + offset
	spread := proposedBurrFactor * sizes.spreadAround(m.reading)
	tolerance := roundUp(scale * max(proposedTolerancePx, proposedToleranceShare*m.reading, spread))
	if c.measure == angle {
		nominal = min(m.reading, 360-m.reading)
		tolerance = proposedToleranceDeg
	}
	c.proposeLimits(p, nominal, tolerance)
	p["max_deviation"] = roundUp(scale * max(proposedBurrPx, proposedBurrFactor*m.deviation))
	return p, nil
}

func (c *checker) proposeLimits(p inspection.Proposal, nominal, tolerance float64) {
	p["unit"] = c.unit
	p["nominal"] = *inspection.Rounded(nominal, 1-int(math.Floor(math.Log10(tolerance))))
	p["tolerance"] = tolerance
	p["min"] = nil
	p["max"] = nil
}

// proposeLocalSizes adds the key `two_point_px` or `thread` to p, where one of them applies. It returns the good part's
// local sizes, for which the tolerance must leave room.
func (c *checker) proposeLocalSizes(p inspection.Proposal, m *measurement, scale, offset float64) (track, error) {
	if c.measure == largestWidth {
		thread, crests, err := proposeThread(m, scale, offset)
		switch {
		case err == nil:
			p["thread"] = thread
		case c.thread != nil:
			return track{}, err
		case errors.Is(err, errNoThread):
			p["thread"] = none
		}
		return crests, nil
	}
	if !c.hasOppositePoints() || c.declinesTwoPoint {
		return track{}, nil
	}
	// A twelfth of the track is 15 degrees of a circle. A median over that angle hides only 1 % of an ovality.
	const share, shortestPx, longestPx = 1.0 / 12, 20, 60
	sizes := c.features[0].twoPointSizes(m.first, m.second)
	window := math.Floor(min(max(share*sizes.extent(), shortestPx), longestPx, sizes.extent()/4))
	if window < pitchPx {
		p["two_point_px"] = nil
		return track{}, nil
	}
	p["two_point_px"] = window
	return sizes.medianFiltered(window)
}

// sideOf chooses the gauge's "side" setting, such as "ahead" or "behind", so that the good part gives a positive
// reading.
func (c *checker) sideOf(good inspection.GoodPart) string {
	positive := *c
	positive.side = 1
	positive.limits = symmetricLimits(0, 1)
	output, _ := positive.Run(good) // Run cannot fail here, because it has just measured the same edges.
	m, _ := output.(measurement)
	return c.sideNameOf(m.reading)
}

// sideNameOf returns the value of the key `side` that makes a reading positive, if it was taken with c.side = 1.
func (c *checker) sideNameOf(reading float64) string {
	names := [2]string{"ahead", "behind"}
	if c.measure == angle {
		names = [2]string{"clockwise", "anticlockwise"}
	}
	if reading < 0 {
		return names[1]
	}
	return names[0]
}

// keys returns the settings of f as recipe keys and values. It includes only the settings that Propose varies, and the
// grey levels of the edges that f has found on the good part.
func (f feature) keys(found ...*edge) inspection.Proposal {
	p := inspection.Proposal{"object": f.objectName()}
	proposeGrey(p, found...)
	if f.choice != "" {
		p["edge"] = f.choice
	}
	if f.arcDeg == 0 {
		p["direction_deg"] = *inspection.Rounded(cmplx.Phase(f.direction)/degree, 3)
	}
	return p
}

// roundUp rounds a positive limit up to one significant digit.
func roundUp(x float64) float64 {
	x = max(x, shortest)
	decimals := -int(math.Floor(math.Log10(x)))
	return *inspection.Rounded(math.Ceil(x*math.Pow10(decimals))/math.Pow10(decimals), decimals)
}
