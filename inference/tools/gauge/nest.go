package gauge

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// edgeReading is one way to choose the edges of a diameter or a width, with what the gauge then measures.
type edgeReading struct {
	id       string // inner or outer
	features []feature
	measurement
}

// askWhichEdge handles a part that lies in a nest, where the outer edge is the nest's. Given the measurement with the
// current c.features, it returns the features and the measurement that the user means. See ADR 0139.
func (c *checker) askWhichEdge(good inspection.GoodPart, m measurement) ([]feature, measurement) {
	const (
		apartPx = 4 // Readings that differ by less come from the same edge.
		// An opening is a bore if its grey level differs from the background's by less than this share of its contrast.
		boreShare = 0.25
		// An inner edge is more likely a chamfer's than a nested part's if it has this share of the outer size.
		chamferFrom = 0.88
	)
	if c.measure != diameter && c.measure != width {
		return c.features, m
	}
	inside := edgeReading{inner, c.features, m}
	outside := edgeReading{outer, c.features, m}
	for _, r := range c.edgeReadings(good) {
		if r.reading < inside.reading-apartPx {
			inside = edgeReading{inner, r.features, r.measurement}
		}
		if r.reading > outside.reading+apartPx {
			outside = edgeReading{outer, r.features, r.measurement}
		}
	}
	isBore := math.Abs(inside.first.grey[1]-outside.first.grey[0]) < boreShare*inside.first.contrast()
	if isBore || inside.reading == outside.reading {
		return c.features, m
	}
	// A new gauge has the nominal size 0. Any other gauge keeps its edge, unless the user chooses the other one.
	readings := []edgeReading{outside, inside}
	switch isNew := c.limits.middle() == 0; {
	case isNew && inside.reading < chamferFrom*outside.reading, inside.reading == m.reading:
		slices.Reverse(readings)
	case outside.reading != m.reading: // The gauge measures a third edge, which lies between the two.
		return c.features, m
	}
	q := inspection.Question{ID: "edge", Kind: inspection.QuestionEdge}
	for _, r := range readings {
		r.traced = []edge{*r.first, *r.second}
		marks := c.Sketch(good.SavedCrop, r.measurement)[:1]
		q.Options = append(q.Options, inspection.QuestionOption{ID: r.id, Marks: marks})
	}
	chosen := readings[good.Interview.Ask(q)]
	return chosen.features, chosen.measurement
}

// edgeReadings measures the outer and the inner edge of a dark and of a bright object, as far as these exist.
func (c *checker) edgeReadings(good inspection.GoodPart) (all []edgeReading) {
	for _, choice := range []string{outer, inner} {
		for _, bright := range []bool{false, true} {
			tried := *c
			tried.features = slices.Clone(c.features)
			for i := range tried.features {
				tried.features[i].bright = bright
				tried.features[i].choice = choice
			}
			if m, err := tried.measureGoodPart(good); err == nil && tried.objection(m) == nil {
				all = append(all, edgeReading{choice, tried.features, m})
			}
		}
	}
	return all
}
