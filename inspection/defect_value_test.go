package inspection_test

import (
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

var speck = inspection.Box{X1: 4, Y1: 4, X2: 8, Y2: 8}

// judgeRing returns the judgement for a ring with the given measurements. The upper limits are 24.05 mm for the
// diameter and 0.15 mm for the deviation from a circle.
func judgeRing(t *testing.T, diameter, deviation float64, place inspection.Box) inspection.Judgement {
	r := parseTools(t)
	r.Tools["serial"] = inspection.Tool{Checker: answering{Values: []inspection.Value{
		{Name: "diameter", Number: &diameter, Max: new(24.05)},
		{Name: "deviation", Number: &deviation, Max: new(0.15), Place: place},
	}}}
	got := r.Judge(goodPump("bottom", nil))
	return inspection.Judgement{Verdict: got.Verdict, Source: got.Source, Defects: got.Defects, Regions: got.Regions}
}

func decided(j inspection.Judgement, ds ...inspection.Disposition) inspection.Result {
	r := inspection.Result{Judgements: []inspection.Judgement{j}, Dispositions: ds}
	r.Effective = inspection.Effective(r.Judgements, nil, ds)
	return r
}

func TestEachFailedValueIsADefectAtItsPlace(t *testing.T) {
	for _, place := range []inspection.Box{speck, {}, {X1: -9, X2: -1, Y2: 5}, {X2: math.NaN(), Y2: 5}} {
		j := judgeRing(t, 24.3, 0.8, place)
		if place != speck {
			place = j.Regions[0].Box
		}
		boxes := map[string]inspection.Box{}
		for _, d := range j.Called() {
			boxes[d.Kind()] = d.Box
		}
		if boxes["above_limit mark/deviation"] != place || boxes["above_limit mark/diameter"] != j.Regions[0].Box {
			t.Errorf("got %v, want the deviation at %v, and the diameter at its region", boxes, place)
		}
	}
}

func TestClearingCountsOnlyForWhatWasShown(t *testing.T) {
	var whole inspection.Box
	dust := judgeRing(t, 24, 0.8, whole)
	both := judgeRing(t, 24.3, 0.8, whole)
	ofOtherTool := judgeRing(t, 24, 0.8, whole)
	ofOtherTool.Defects[0].Tool = "bore"
	marginal := judgeRing(t, 24.06, 0, whole)
	chip := judgeRing(t, 24, 0.8, inspection.Box{X1: 20, X2: 24, Y2: 4})
	for name, c := range map[string]struct {
		cleared, replayed inspection.Judgement
		want              string
	}{
		"the same dust":          {dust, dust, ""},
		"an oversize beside it":  {dust, both, "diameter"},
		"a burr on an oversize":  {judgeRing(t, 24.3, 0, whole), both, "deviation"},
		"another tool":           {dust, ofOtherTool, "deviation"},
		"another place":          {judgeRing(t, 24, 0.8, speck), chip, "deviation"},
		"nearly the same number": {marginal, judgeRing(t, 24.061, 0, whole), ""},
		"a far larger number":    {marginal, judgeRing(t, 24.3, 0, whole), "diameter"},
	} {
		r := decided(c.cleared, inspection.Disposition{Kind: inspection.JudgedGood})
		j, isNew := r.NewEvidence(c.replayed)
		if isNew != (c.want != "") || isNew && (len(j.Defects) != 1 || j.Defects[0].ValueName() != c.want) {
			t.Errorf("%s: got %+v, want %q", name, j.Defects, c.want)
		}
	}
}

func TestAHoldNeedsADecisionOnEachValue(t *testing.T) {
	held := judgeRing(t, 24.3, 0.8, inspection.Box{})
	held.Kind = inspection.JudgementRejudge
	ds := []inspection.Disposition{{Kind: inspection.Contained}}
	for id := 1; id <= 2; id++ {
		ds = append(ds, inspection.Disposition{Kind: inspection.FalseCall, DefectID: 3 - id})
		if got := inspection.UnresolvedHolds([]inspection.Judgement{held}, ds); len(got) != 2-id {
			t.Errorf("with %d of 2 values cleared: got %d holds", id, len(got))
		}
	}
}

func TestAClearedCallTeachesNoOtherTool(t *testing.T) {
	j := judgeRing(t, 24, 0.8, speck)
	got := truth.Of(decided(j, inspection.Disposition{Kind: inspection.FalseCall, DefectID: 1}))
	if !got.IsGoodFor(j.Defects[0].Tool) || got.IsGoodFor("surface") {
		t.Errorf("got %+v, want a frame that is good for the gauge alone", got)
	}
}

func TestAChallengePartIsProvenOnlyByItsValue(t *testing.T) {
	for value, want := range map[string]inspection.ChallengeEventKind{
		"":          inspection.ChallengeRight,
		"deviation": inspection.ChallengeRight,
		"diameter":  inspection.ChallengeWrong,
		"size":      inspection.ChallengeUnproven,
	} {
		r := parseTools(t)
		challengePart := inspection.ChallengePart{Serial: "NG", Bad: true, Region: "mark", Value: value}
		r.Challenge = &inspection.Challenge{Parts: []inspection.ChallengePart{challengePart}}
		dusty := decided(judgeRing(t, 24, 0.8, speck))
		dusty.Frame.View = "bottom"
		if got, why := r.JudgeChallengePart("NG", []inspection.Result{dusty}, ""); got != want {
			t.Errorf("value %q: got %s (%s), want %s", value, got, why, want)
		}
	}
}

type diameterGauge struct{ answering }

func (diameterGauge) MainValue() string { return "diameter" }

func TestAChallengePartWithoutItsValueGetsAWarning(t *testing.T) {
	r := parseTools(t)
	r.Tools["serial"] = inspection.Tool{Checker: diameterGauge{}}
	for challengePart, want := range map[inspection.ChallengePart]int{
		{Bad: true, Region: "mark"}:                    1,
		{Bad: true, Region: "mark", Value: "diameter"}: 0,
		{Bad: true, Region: "face"}:                    0,
		// No warning: a challenge part without a region tests the model, not a measuring tool, so it needs no Value.
		{Bad: true}: 0,
	} {
		r.Challenge = &inspection.Challenge{Parts: []inspection.ChallengePart{challengePart}}
		if got := r.ChallengePartWarnings(); len(got) != want {
			t.Errorf("%+v: got %q, want %d warnings", challengePart, got, want)
		}
	}
}

// If one region of an image cannot be judged, the measurements from the other regions must be kept. This happens most
// often with the worst parts, so dropping their measurements would make the statistics look too good.
func TestARefusedRegionLeavesTheOtherValues(t *testing.T) {
	for name, c := range map[string]struct {
		refusal  string
		withheld []string
		minMean  float64
		want     []string
	}{
		"a sound image":            {want: []string{"screw-1", "screw-2", "face"}},
		"no edge":                  {refusal: "no edge", want: []string{"face"}},
		"unconfirmed":              {withheld: []string{"screws"}, want: []string{"face"}},
		"no edge, all unconfirmed": {refusal: "no edge", withheld: []string{"screws", "surface"}},
		"no edge in the dark":      {refusal: "no edge", minMean: 50},
		"unconfirmed in the dark":  {withheld: []string{"screws"}, minMean: 50},
	} {
		r := parseTools(t)
		r.Image.MinMean = &c.minMean
		r.Tools["screws"] = inspection.Tool{Checker: answering{Values: width(99), Undetermined: c.refusal}}
		r.Tools["surface"] = inspection.Tool{Checker: answering{Values: width(99)}}
		ruling := r.Judge(goodPump("top", nil))
		j := inspection.Judgement{Source: ruling.Source, Regions: ruling.Regions}
		if c.withheld != nil {
			j.Withhold(c.withheld, "another camera")
		}
		accepted, _ := new(decided(j)).AcceptedJudgement()
		var got []string
		for _, g := range accepted.Regions {
			got = append(got, g.Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the values of %q, want %q", name, got, c.want)
		}
	}
}
