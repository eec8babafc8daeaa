package train

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
)

const (
	// matchOverlap is the intersection over union from which a box has found a labelled object.
	matchOverlap = 0.3
	// heldOutEvery says that one part in so many is held out.
	heldOutEvery = 4
	// Two classes are confused if at least this share of one's found objects, and at least two, got the other class.
	confusedBoxShare = 0.1
)

// HeldOutBoxes is the result of a held-out example. All boxes are in px of the example.
type HeldOutBoxes struct {
	Missed, Extra []inspection.PartBox
	// WrongClass has the labelled boxes that were found with another class. Each has the class that the detector gave.
	WrongClass []inspection.PartBox
	// Score is the highest score of a box on a labelled object, or of any box if the example has no object.
	Score float64

	answers [][2]string // answers has the label and the detector's class for each found object.
}

// chooseHeldOut returns the indices of the images to hold out. It takes every fourth part with objects, and every fourth
// part without, from the last one backwards. It passes over a part that has the last boxes of a class, because the test
// would then only show that an unknown class is not recognised.
func (m *DetectorModel) chooseHeldOut() (heldOut []int) {
	var parts []string
	byPart := map[string][]int{}
	for i, x := range m.Images {
		part := cmp.Or(x.source.Part, x.Name)
		if byPart[part] == nil {
			parts = append(parts, part)
		}
		byPart[part] = append(byPart[part], i)
	}
	left := maps.Clone(m.Classes)
	wait := map[bool]int{
		false: 1,
	} // The only image of the empty background is more useful for teaching than for the test.
	testsObjects := false
	for _, part := range slices.Backward(parts) {
		without := maps.Clone(left)
		for _, i := range byPart[part] {
			for _, labelled := range m.Images[i].Boxes {
				without[labelled.Class]--
			}
		}
		hasObjects := !maps.Equal(without, left)
		if wait[hasObjects]--; wait[hasObjects] < 0 && slices.Min(slices.Collect(maps.Values(without))) > 0 {
			wait[hasObjects] = heldOutEvery - 1
			heldOut = append(heldOut, byPart[part]...)
			left = without
			testsObjects = testsObjects || hasObjects
		}
	}
	if !testsObjects {
		return nil
	}
	return heldOut
}

// test runs a detector on the held-out images, which it has not learned. It uses the graph that a CPU will run.
func (m *DetectorModel) test(ctx context.Context, rt *runtimes.Runtime, d *graph.Detector, heldOut []int) error {
	file, err := d.Graph(m.graphs[graph.Int8File] != nil)
	if err != nil {
		return err
	}
	s, err := newSearcher(rt, file, m.manifest)
	if err != nil {
		return err
	}
	defer s.close()
	return parallel.Try(ctx, len(heldOut), func(_ *struct{}, k int) error {
		x := &m.Images[heldOut[k]]
		resized, err := m.resize(*x)
		if err != nil {
			return err
		}
		found, err := s.search(resized)
		scaleX, scaleY := m.placement(*x)
		for i := range found {
			found[i].Box = scaleBox(found[i].Box, 1/scaleX, 1/scaleY)
		}
		x.HeldOut = compareBoxes(found, x.Boxes)
		return err
	})
}

// compareBoxes gives each found box to the labelled object that it overlaps most, unless a box with a higher score has
// taken that object. The boxes must be sorted by descending score.
func compareBoxes(found []inspection.Candidate, labelled []inspection.PartBox) *HeldOutBoxes {
	out := &HeldOutBoxes{Missed: slices.Clone(labelled)}
	for _, k := range found {
		best, most := -1, matchOverlap
		for i, part := range out.Missed {
			if overlap := part.Box.Overlap(k.Box); overlap >= most {
				best, most = i, overlap
			}
		}
		if best >= 0 || len(labelled) == 0 {
			out.Score = max(out.Score, k.Score)
		}
		switch {
		case k.Score < inspection.FoundScore:
		case best < 0:
			out.Extra = append(out.Extra, inspection.PartBox{Box: k.Box, Class: k.Class})
		default:
			part := out.Missed[best]
			out.Missed = slices.Delete(out.Missed, best, best+1)
			out.answers = append(out.answers, [2]string{part.Class, k.Class})
			if part.Class != k.Class {
				out.WrongClass = append(out.WrongClass, inspection.PartBox{Box: part.Box, Class: k.Class})
			}
		}
	}
	return out
}

// Confused returns the pairs of classes that were often taken for each other in the held-out images.
func (m *DetectorModel) Confused() (pairs [][2]string) {
	answers := map[[2]string]int{}
	found := map[string]int{}
	for _, x := range m.Images {
		for _, answer := range cmp.Or(x.HeldOut, &HeldOutBoxes{}).answers {
			answers[answer]++
			found[answer[0]]++
		}
	}
	isMistaken := func(label, answer string) bool {
		n := answers[[2]string{label, answer}]
		return n > 1 && float64(n) >= confusedBoxShare*float64(found[label])
	}
	classes := slices.Sorted(maps.Keys(m.Classes))
	for i, first := range classes {
		for _, second := range classes[i+1:] {
			if isMistaken(first, second) || isMistaken(second, first) {
				pairs = append(pairs, [2]string{first, second})
			}
		}
	}
	return pairs
}
