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

// Sketch shows the edge points and the worst deviation. If no shape fits, it shows the steps of the coarse scans, so
// that a person sees what has misled the gauge.
func (c *checker) Sketch(crop *inspection.SavedCrop, output any) []inspection.Mark {
	m, _ := output.(measurement)
	tool := c.newCaliper(crop)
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

// The proposed limits. They are a start, until somebody types those of the drawing.
const (
	proposedTolerancePx    = 1
	proposedToleranceShare = 0.001 // of the dimension, if that is more
	proposedToleranceDeg   = 0.5
	proposedBurrPx         = 3
	proposedBurrFactor     = 1.5 // times the good part's own deviation, if that is more
	// maxFormError is the share of a diameter or width by which its edge may deviate. A hexagon has 0.05.
	maxFormError = 0.04
)

// Propose searches for the shade, the scan direction and the edge with which the good part can be measured, and begins
// with the checker's own. It measures in mm if there is a scale, and applies the masters.
func (c *checker) Propose(ctx context.Context, good inspection.GoodPart) (inspection.Proposal, error) {
	lens, err := good.Calibration(c.opticsOf(good))
	if err != nil {
		return nil, err
	}
	tried := *c
	if len(c.masters) == 0 { // the sizes of masters are in the present unit
		tried.unit = "px"
		if lens != nil || good.PxPerMM > 0 {
			tried.unit = "mm"
		}
	}
	var firstRefusal error
	for _, tried.features = range c.arrangements() {
		output, err := tried.Run(good)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		m, _ := output.(measurement)
		if err := tried.objection(m); err != nil {
			if firstRefusal == nil || errors.Is(firstRefusal, errSeveralEdges) { // the search chooses an edge itself
				firstRefusal = err
			}
			continue
		}
		return tried.proposalFrom(good, m)
	}
	return nil, firstRefusal
}

func (c *checker) hasBoxes() bool { return c.measure == distance || c.measure == angle }

// arrangements lists the features that a proposal tries.
func (c *checker) arrangements() (all [][]feature) {
	for _, first := range c.features[0].variants() {
		switch {
		case c.hasBoxes():
			for _, second := range c.features[1].variants() {
				all = append(all, []feature{first, second})
			}
		case c.isWidth():
			far := first
			far.direction = -first.direction
			all = append(all, []feature{first, far})
		default:
			all = append(all, []feature{first})
		}
	}
	return all
}

// variants returns the feature in both shades, with its outer edge, and for a straight edge also scanned crosswise.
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

// objection says why a measurement is no basis for limits, or returns nil.
func (c *checker) objection(m measurement) error {
	hasForm := c.measure == diameter || c.measure == width
	switch {
	case m.refusal != nil:
		return m.refusal
	case m.hasGap:
		return errors.New("the edge has a gap: draw the region where the whole edge is clear, or improve the light")
	case hasForm && m.deviation > max(maxFormError*m.reading, proposedBurrPx):
		return errors.New("the edge is far from round or straight: draw the region around one feature")
	}
	return nil
}

func (c *checker) proposalFrom(good inspection.GoodPart, m measurement) (inspection.Proposal, error) {
	p := inspection.Proposal{}
	if c.hasBoxes() {
		p["from"] = c.features[0].keys()
		p["to"] = c.features[1].keys()
	} else {
		p = c.features[0].keys()
	}
	if c.hasBoxes() && (c.features[0].arcDeg == 0 || c.features[1].arcDeg == 0) {
		p["side"] = c.sideOf(good)
		m.reading = math.Abs(m.reading)
	}
	scale, offset, err := c.conversion(&m, good.PxPerMM)
	if err != nil {
		return nil, err
	}
	nominal := scale*m.reading + offset
	tolerance := roundUp(scale * max(proposedTolerancePx, proposedToleranceShare*m.reading))
	if c.measure == angle {
		nominal = min(m.reading, 360-m.reading)
		tolerance = proposedToleranceDeg
	}
	p["unit"] = c.unit
	p["nominal"] = *inspection.Rounded(nominal, 1-int(math.Floor(math.Log10(tolerance))))
	p["tolerance"] = tolerance
	p["max_deviation"] = roundUp(scale * max(proposedBurrPx, proposedBurrFactor*m.deviation))
	return p, nil
}

// sideOf returns the value of the key side with which the good part's distance or angle is positive.
func (c *checker) sideOf(good inspection.GoodPart) string {
	names := [2]string{"ahead", "behind"}
	if c.measure == angle {
		names = [2]string{"clockwise", "anticlockwise"}
	}
	positive := *c
	positive.side = 1
	positive.nominal = 0
	output, _ := positive.Run(good) // the same features have just been measured
	if m, _ := output.(measurement); m.reading < 0 {
		return names[1]
	}
	return names[0]
}

// keys returns the recipe keys in which the variants of a feature differ.
func (f feature) keys() inspection.Proposal {
	p := inspection.Proposal{"object": "dark"}
	if f.bright {
		p["object"] = "bright"
	}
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
