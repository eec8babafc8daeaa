package replay

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// goodImage is what the rate of false calls needs of a good image. That rate counts each view of a part once, by its
// first image that the side did not refuse (ADR 0118). A part whose images are all refused is a false call.
type goodImage struct {
	result  inspection.ResultID // empty for a file
	learned bool
	// verdicts are those of the draft and the baseline. One is nil if the image says nothing about that side.
	verdicts [2]*inspection.Verdict
}

func newGoodImage(im ReplayImage) goodImage {
	g := goodImage{result: im.Result, learned: im.Learned}
	for side, j := range [...]*inspection.Judgement{im.Draft, im.Baseline} {
		switch {
		case j == nil:
		case j.Source == inspection.SourceRule: // a refused image is FAIL if it also has a call
			g.verdicts[side] = new(inspection.Undetermined)
		case !im.Decided.LeavesOpen(j):
			g.verdicts[side] = new(j.Verdict)
		}
	}
	return g
}

func (t *tally) goodResults() (ids []inspection.ResultID) {
	for _, g := range t.good {
		if g.result != "" {
			ids = append(ids, g.result)
		}
	}
	return ids
}

// countFalseCalls sets Count and Of of each rate of false calls.
func (t *tally) countFalseCalls(r *Report) {
	slices.SortStableFunc(t.good, func(a, b goodImage) int { return t.parts[a.result].Compare(t.parts[b.result]) })
	for side := range 2 {
		for _, g := range t.onePerPart(side) {
			group := &r.Unseen
			if g.learned {
				group = &r.Learned
			}
			for _, c := range []*Comparison{&r.All, group} {
				rate := [...]*inspection.Rate{&c.Draft.FalseCalls, &c.Baseline.FalseCalls}[side]
				rate.Of++
				if *g.verdicts[side] != inspection.Pass {
					rate.Count++
				}
			}
		}
	}
}

// onePerPart returns the good images that count for a side. A file is a part, and so is a test item whose result is
// no longer in the record.
func (t *tally) onePerPart(side int) (counted []goodImage) {
	index := map[store.PartView]int{}
	for _, g := range t.good {
		im, recorded := t.parts[g.result]
		switch at, seen := index[im.PartView]; {
		case g.verdicts[side] == nil:
		case !recorded || !seen:
			index[im.PartView] = len(counted)
			counted = append(counted, g)
		case *counted[at].verdicts[side] == inspection.Undetermined:
			counted[at] = g
		}
	}
	return counted
}
