package gauge

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// These are the answers to the question which edge is meant.
const (
	inner = "inner"
	outer = "outer"
)

// edgeReading is one way to choose the edges of a diameter or a width, with what the gauge then measures.
type edgeReading struct {
	features []feature
	measurement
}

// askWhichEdge handles a part that lies in a nest, where the outer edge is the nest's. Given the measurement with the
// current g.features, it returns the features and the measurement that the user means. See ADR 0175.
func (g *checker) askWhichEdge(good inspection.GoodPart, m measurement, isNew bool) ([]feature, measurement) {
	const (
		apartPx = 4 // Readings that differ by less come from the same edge.
		// An inner edge is more likely a chamfer's than a nested part's if it has this share of the outer size.
		chamferFrom = 0.88
	)
	if g.maxDeviation == 0 || g.measure != diameter && g.measure != width || m.isBore() {
		return g.features, m
	}
	current := edgeReading{g.features, m}
	readings := map[string]edgeReading{inner: current, outer: current}
	for _, r := range g.edgeReadings(good, m) {
		if r.reading < readings[inner].reading-apartPx && !r.isBore() {
			readings[inner] = r
		}
		if r.reading > readings[outer].reading+apartPx {
			readings[outer] = r
		}
	}
	inside := readings[inner].reading
	outside := readings[outer].reading
	// A gauge that is not new keeps its edge, unless the user chooses the other one.
	order := []string{outer, inner}
	switch {
	case inside == outside:
		return g.features, m
	case isNew && inside < chamferFrom*outside, !isNew && inside == m.reading:
		slices.Reverse(order)
	case !isNew && outside != m.reading: // The gauge measures a third edge, which lies between the two.
		return g.features, m
	}
	q := inspection.Question{ID: "edge", Kind: inspection.QuestionEdge}
	tool := g.newScanner(good)
	for _, id := range order {
		option := inspection.QuestionOption{ID: id}
		r := readings[id]
		for i, f := range r.features {
			option.Marks = append(option.Marks, f.dots(&tool, &r.measurement, i)[0])
		}
		q.Options = append(q.Options, option)
	}
	chosen := readings[order[good.Interview.Ask(q)]]
	return chosen.features, chosen.measurement
}

// isBore reports whether the background shows again behind the measured edge.
func (m *measurement) isBore() bool {
	const share = 0.25 // The two shades may differ by this share of the edge's contrast.
	c := candidate{picks: m.found[0].agreeing}
	difference := func(v edgePoint) float64 { return math.Abs(shadeBehind(v) - v.by.startShade()) }
	return c.quantile(0.5, difference) < share*c.quantile(0.5, contrastOf)
}

// edgeReadings measures each clear edge that the calipers of m cross. The best settings for an edge come first.
func (g *checker) edgeReadings(good inspection.GoodPart, m measurement) (all []edgeReading) {
	const mostEdges = 4         // Calipers that cross more edges see a texture, such as the ribs of a belt.
	tool, _, _ := g.begin(good) // This has just succeeded for m.
	var rakes []rake
	for _, c := range m.found {
		rakes = append(rakes, c.rake)
	}
	current := g.features[0]
	unshaded := current
	unshaded.grey = [2]greyRange{}
	candidates := unshaded.candidates(&tool, rakes, thresholdsFor)
	slices.SortStableFunc(candidates, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	var offsets []float64
	for _, c := range candidates {
		if c.score == 0 || c.anyPolarity || rakes[0].edgesCrossed(c.minContrast) > mostEdges {
			continue
		}
		offset := c.quantile(0.5, func(v edgePoint) float64 { return v.offset })
		if slices.Contains(offsets, offset) {
			continue
		}
		offsets = append(offsets, offset)
		tried := *g
		f := g.withShades(c, current)
		tried.features = []feature{f, f.reversed()}[:len(g.features)]
		if m, err := tried.run(good); err == nil && tried.objection(m) == nil {
			all = append(all, edgeReading{tried.features, m})
		}
	}
	return all
}
