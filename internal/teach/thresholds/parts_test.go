package thresholds

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

func TestARetestIsNoFurtherPart(t *testing.T) {
	r := newRescorer(&inspection.Recipe{})
	var runs []scoredRun
	for _, run := range []trace.Run{ // The runs are listed from newest to oldest.
		{ID: "retest", Serial: "A"},
		{ID: "first", Serial: "A"},
		{ID: "pallet 2", Serial: "P", Carrier: true},
		{ID: "pallet 1", Serial: "P", Carrier: true},
	} {
		runs = append(runs, r.scoreRun([]string{"a"}, run, inspection.TruthUndecided, nil))
	}
	samples, _ := oncePerPart(runs, 0)
	if len(samples) != 3 || slices.ContainsFunc(samples, func(s sample) bool { return s.ID == "retest" }) {
		t.Errorf("got %+v, want all runs but the retest", samples)
	}
}

func TestAPartCountsByTheImageAfterARefusedOne(t *testing.T) {
	l := new(fakeLine).revise("classes: {a: {review_at: 0.5}}")
	blurred := inspection.Result{Judgements: []inspection.Judgement{{Source: inspection.SourceRule}}}
	l.add(blurred, l.judge(candidates{at("a", 0.6, 0)}))
	blurred.Frame.View = "bottom"
	l.add(blurred, l.judge(nil))
	if r := l.report("", 0); r.NotJudged != 1 || r.Classes[0].Current.Review != 1 {
		t.Errorf("got %+v, want the first part in review, and the second one not judged", r)
	}
}
