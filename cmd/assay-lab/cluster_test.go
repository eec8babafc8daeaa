package main

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestClusterSummaryFailsOnLostDuplicateOrUnjudgedFrames(t *testing.T) {
	frames := []inspection.FrameKey{{Seq: 1}, {Seq: 2}}
	result := func(seq uint64, source inspection.Source) inspection.Result {
		return inspection.Result{
			Frame:      inspection.Frame{Key: inspection.FrameKey{Seq: seq}},
			Effective:  inspection.EffectiveVerdict{Verdict: inspection.Pass},
			Judgements: []inspection.Judgement{{Source: source, Node: "b"}},
		}
	}
	good := result(1, inspection.SourceModel)
	for name, c := range map[string]struct {
		more                  []inspection.Result
		lost, twice, unjudged int
	}{
		"all is well":             {[]inspection.Result{result(2, inspection.SourceModel)}, 0, 0, 0},
		"lost":                    {nil, 1, 0, 0},
		"twice":                   {[]inspection.Result{result(2, inspection.SourceModel), good}, 0, 1, 0},
		"a PASS without a model":  {[]inspection.Result{result(2, inspection.SourceFallback)}, 0, 0, 1},
		"one is lost, one double": {[]inspection.Result{good}, 1, 1, 0},
	} {
		sum := newClusterSummary()
		sum.consistent = true
		for _, r := range append([]inspection.Result{good}, c.more...) {
			sum.add("a", r)
		}
		sum.finish(frames)
		if sum.lost != c.lost || sum.duplicated != c.twice || sum.unjudgedPasses != c.unjudged ||
			(sum.check() == nil) != (name == "all is well") {
			t.Errorf("%s: got %+v, %v", name, sum, sum.check())
		}
	}
}
