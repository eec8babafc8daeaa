package graph

import (
	"math"
	"slices"
	"sync"

	"gonum.org/v1/gonum/floats"
)

// The test for a missing part asks the reverse of the other tests: whether the image contains what the class's examples
// show (ADR 0196). An empty nest has no unfamiliar patch, because every example shows some of the nest, too.
//
// Each patch of an example has a tolerance, which is its largest distance from any other example of the class, plus
// patchSlack. A patch that every example shows thus has a small tolerance, and a chance stain has a large one.
const (
	patchSlack = 0.15
	// maxExpectedExamples limits the examples of a class whose patches are expected, which limits the model's size.
	maxExpectedExamples = 10
)

// missingTest returns the test for an image that lacks something. Its distances are multiples of the tolerance.
func missingTest(l sortLayout) noveltyTest {
	return noveltyTest{
		reason: "missing",
		from:   l.patches.from,
		to:     l.patches.to,
		width:  l.width,
		worst:  worstPatches,
		factor: 1.5,
		least:  0.85,
		most:   1.5,
		// A misfiled image without a part is only about twice as far away as the limit, and must not raise the limit.
		strayAt: noveltyMargin,
		gaps:    &sync.Map{},
	}
}

// isReverse reports whether the test looks for the examples' patches in the image, and not the other way round.
func (t noveltyTest) isReverse() bool { return t.gaps != nil }

// gapsTo returns the squared distance from each patch of one example to the nearest patch of another example.
func (t noveltyTest) gapsTo(from, to int) []float64 {
	key := [2]int{from, to}
	gaps, known := t.gaps.Load(key)
	if !known {
		gaps = t.nearest(t.vectors[from], []int{to})
		t.gaps.Store(key, gaps)
	}
	return gaps.([]float64)
}

// tolerances returns the tolerance of each patch of one of the members.
func (t noveltyTest) tolerances(member int, members []int) []float64 {
	tolerances := make([]float64, (t.to-t.from)/t.width)
	for _, other := range members {
		for p, gap := range t.gapsTo(member, other) {
			tolerances[p] = max(tolerances[p], gap)
		}
	}
	floats.AddConst(patchSlack, tolerances)
	return tolerances
}

// shortfall returns how far an example is from containing the patches of a member, for the member that suits it best.
func (t noveltyTest) shortfall(example int, members []int) float64 {
	least := math.Inf(1)
	for _, member := range members {
		gaps := slices.Clone(t.gapsTo(member, example))
		floats.Div(gaps, t.tolerances(member, members))
		least = min(least, meanOfLargest(gaps, t.worst))
	}
	return least
}

// shortfallNodes is shortfall in the graph. The tensor `distances` has the squared distances between the image's
// patches and those of the bank, in the shape [n, patches, members*patches]. The result has the shape [n, 1].
func (t noveltyTest) shortfallNodes(b *builder, distances, class string) string {
	var tolerances []float32
	for c, members := range t.members {
		for _, member := range t.bankMembers(c) {
			for _, tolerance := range t.tolerances(member, members) {
				tolerances = append(tolerances, float32(tolerance))
			}
		}
	}
	classes := len(t.members)
	gaps := b.opWith("ReduceMin", attrs{"axes": []int{1}, "keepdims": 0}, distances)
	gaps = b.op("Div", gaps, b.op("Gather", b.floats(tolerances, classes, len(tolerances)/classes), class))
	byMember := b.reshape(gaps, -1, len(t.bankMembers(0)), (t.to-t.from)/t.width)
	return b.opWith("ReduceMin", attrs{"axes": []int{1}}, b.reduce("ReduceMean", b.largest(byMember, t.worst)))
}
