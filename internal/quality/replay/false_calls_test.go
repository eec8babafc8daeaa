package replay

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// failing returns a FAIL judgement in which the named measurements of the region "rim" are above their limits.
func failing(values ...string) *inspection.Judgement {
	j := &inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceModel}
	j.Regions = []inspection.RegionResult{{Name: "rim", Tool: "across"}}
	for i, name := range values {
		j.Defects = append(j.Defects, inspection.Defect{
			ID:      i + 1,
			Class:   inspection.ClassAboveLimit,
			Tool:    "across",
			Region:  "rim",
			Box:     inspection.Box{X2: 9, Y2: 9},
			Called:  true,
			Verdict: inspection.Fail,
			Value:   &inspection.Value{Name: name},
		})
	}
	return j
}

func TestDecisionsCountOnlyForTheirValue(t *testing.T) {
	oversize := ReplayImage{Truth: inspection.TruthDefective}
	oversize.Decided.Confirmed = []inspection.Characteristic{{Region: "rim", Value: "diameter"}}
	for value, want := range map[string]inspection.Verdict{"diameter": inspection.Fail, "deviation": inspection.Pass} {
		if j := oversize.WithoutOtherCalls(*failing(value)); j.Verdict != want {
			t.Errorf("an oversize that fails its %s: got %v, want %v", value, j.Verdict, want)
		}
	}
	dusty := ReplayImage{Truth: inspection.TruthGood, Draft: failing("diameter"), Baseline: failing("deviation")}
	dusty.Decided.Cleared = []inspection.Characteristic{{Region: "rim", Value: "deviation"}}
	var sum reportBuilder
	sum.add(dusty)
	if got := sum.report().All; got.Draft.FalseCalls.Of != 0 || got.Baseline.FalseCalls.Count != 1 {
		t.Errorf("got %+v, want only the cleared deviation as a false call", got)
	}
}

func TestFalseCallsCountParts(t *testing.T) {
	s := storetest.Open(t, t.TempDir())
	var sum reportBuilder
	var seq uint64
	for serial, verdicts := range map[string][]inspection.Verdict{
		"called":  {inspection.Fail, inspection.Pass, inspection.Pass},
		"blurred": {inspection.Undetermined, inspection.Pass, inspection.Fail},
		"misty":   {inspection.Fail, inspection.Pass},
		"refused": {inspection.Undetermined, inspection.Undetermined},
	} {
		for _, v := range verdicts {
			seq++
			e := storetest.RunEntry(seq, serial, "", inspection.Pass)
			must(t, s.Commit(t.Context(), []inspection.Entry{e}))
			j := &inspection.Judgement{Verdict: v}
			// This image breaks an image quality rule, in addition to having a reported defect.
			if serial == "misty" && v == inspection.Fail {
				j.Source = inspection.SourceRule
			}
			sum.add(ReplayImage{Result: e.Key.ID(), Truth: inspection.TruthGood, Draft: j})
		}
	}
	var err error
	sum.parts, err = s.PartImages(t.Context(), sum.goodResults())
	must(t, err)
	if got := sum.report().Unseen.Draft.FalseCalls; got != stats.RateOf(2, 4) {
		t.Errorf("got %+v, want 2 of 4 parts", got)
	}
}
