package thresholds

import (
	"fmt"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/plant/draft"
)

func TestProposalFromLabelledImages(t *testing.T) {
	times := func(n int, score float64, more ...float64) []float64 {
		return append(slices.Repeat([]float64{score}, n), more...)
	}
	for _, c := range []struct {
		what, want string
		isTaught   bool
		source     Source
		good, bad  []float64
	}{
		{"too few", "", true, SourceChosen, times(10, 0.3), times(4, 0.7)},
		{"no good part", "", true, SourceChosen, nil, times(30, 0.7)},
		{"learned parts are no evidence", "", true, SourceLearned, times(60, 0.3), times(30, 0.7)},
		{"good parts give the share", "{0.4 2}", true, SourceHeldOut, times(60, 0.405), nil},
		{"an imported model", "{0.43 0.5}", false, SourceChosen, times(10, 0.3), times(5, 0.7, 0.45)},
		{"a missed part lowers it", "{0.43 0.5}", true, SourceChosen, times(10, 0.3), times(5, 0.7, 0.45)},
		{"but not below the good parts", "{0.43 0.5}", true, SourceChosen, times(10, 0.3), times(5, 0.7, 0.45, 0.2)},
		{"a gap raises it", "{0.61 0.63}", true, SourceChosen, times(10, 0.59), times(30, 0.65)},
		{"but not with few bad parts", "{0.5 0.63}", true, SourceChosen, times(10, 0.59), times(29, 0.65)},
		{"or those that a model found", "{0.5 0.63}", true, SourceRecorded, times(10, 0.59), times(30, 0.65)},
	} {
		l := new(fakeLine).revise("report_at: 0.1\nclasses: {a: {review_at: 0.5}}")
		r, _, _ := l.Resolve("")
		var parts []Part
		add := func(scores []float64, label inspection.Truth) {
			for _, score := range scores {
				im := NewScorer(r).Score("", l.judge(candidates{at("a", score, 0)}).Judgements[0], nil)
				id := fmt.Sprint("part-", len(parts))
				parts = append(parts, Part{ID: id, Truth: label, Source: c.source, Images: []Image{im}})
			}
		}
		add(c.good, inspection.TruthGood)
		add(c.bad, inspection.TruthDefective)
		s := New(Deps{Parts: l, Catalog: l, IsTaught: func(inspection.ModelSelector) bool { return c.isTaught }})
		report := must(s.ScoresWith(t.Context(), trace.RunQuery{}, draft.ResolvedRecipe{Recipe: r}, parts))
		got := ""
		if p := report.Classes[0].Proposal; p != nil {
			got = fmt.Sprint(p.Thresholds)
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

func TestMarksFollowThePresentThreshold(t *testing.T) {
	const text = `classes: {"*": {review_at: %g, reject_at: %g}}`
	j := new(fakeLine).revise(text, 0.5, 0.9).judge(candidates{at("a", 0.4, 10), at("a", 0.6, 30)}).Judgements[0]
	for _, c := range []struct {
		reviewAt float64
		heldOut  []inspection.Defect
		want     string
	}{
		{0.3, nil, "[30 10]"},
		{0.5, nil, "[30]"},
		{0.7, nil, "[30]"}, // The image passes, and this box came closest.
		{0.5, []inspection.Defect{{Class: "a", Score: 0.8}}, "[]"},
	} {
		r, _, _ := new(fakeLine).revise(text, c.reviewAt, 0.9).Resolve("")
		s := NewScorer(r)
		var left []float64
		for _, box := range s.Marks(s.Score("", j, c.heldOut)) {
			left = append(left, box.X1)
		}
		if got := fmt.Sprint(left); got != c.want {
			t.Errorf("%+v: got boxes at %s", c, got)
		}
	}
}
