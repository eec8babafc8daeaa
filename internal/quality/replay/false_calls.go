package replay

import (
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/store"
)

// goodImage records the verdicts on one image of a good part, for computing the false call rate.
//
// The rate counts each view of a part only once, using the first image that could be judged (ADR 0052). If none of a
// view's images could be judged, the view counts as a false call.
type goodImage struct {
	// result is the ID of the image's inspection result. It is empty for an uploaded file.
	result  inspection.ResultID
	learned bool
	// verdicts[0] is the draft recipe's verdict, and verdicts[1] is the baseline recipe's. A nil verdict is not
	// counted.
	verdicts [2]*inspection.Verdict
}

func newGoodImage(im ReplayImage) goodImage {
	g := goodImage{result: im.Result, learned: im.Learned}
	for side, j := range [...]*inspection.Judgement{im.Draft, im.Baseline} {
		switch {
		case j == nil:
		// SourceRule means that the image could not be inspected properly, for example because it was too dark. Count
		// it as UNDETERMINED, even if a defect was found.
		case j.Source == inspection.SourceRule:
			g.verdicts[side] = new(inspection.Undetermined)
		case !im.Decided.LeavesOpen(j):
			g.verdicts[side] = new(j.Verdict)
		}
	}
	return g
}

func (t *reportBuilder) goodResults() (ids []inspection.ResultID) {
	for _, g := range t.good {
		if g.result != "" {
			ids = append(ids, g.result)
		}
	}
	return ids
}

// countFalseCalls fills in the numerator and denominator of each false call rate in r.
func (t *reportBuilder) countFalseCalls(r *Report) {
	slices.SortStableFunc(t.good, func(a, b goodImage) int { return t.parts[a.result].Compare(t.parts[b.result]) })
	for side := range 2 {
		for _, g := range t.onePerPart(side) {
			group := &r.Unseen
			if g.learned {
				group = &r.Learned
			}
			counts := tally.Of(tally.Row{Truth: inspection.TruthGood, Verdict: *g.verdicts[side]})
			for _, c := range []*Comparison{&r.All, group} {
				rate := [...]*inspection.Rate{&c.Draft.FalseCalls, &c.Baseline.FalseCalls}[side]
				rate.Of += counts.Good
				rate.Count += counts.FalseCalls
			}
		}
	}
}

// onePerPart returns one good image for each part and view, so that a part inspected twice counts once. Each uploaded
// file counts as a part of its own. Pass side 0 to use the draft recipe's verdicts, or 1 for the baseline's.
func (t *reportBuilder) onePerPart(side int) (counted []goodImage) {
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
