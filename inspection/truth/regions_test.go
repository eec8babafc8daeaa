package truth_test

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// A disposition must label a region as good or bad only if the disposition clearly refers to that region. The test part
// is rotated by 180 degrees. It has defect 1 in region "a", defect 2 in region "b", and no defect in region "c".
func TestRegionsAreLabelledOnlyByDecisionsThatHaveAPlace(t *testing.T) {
	j := inspection.Judgement{
		Source:  inspection.SourceModel,
		Verdict: inspection.Review,
		Facts:   &inspection.ImageFacts{Pose: &inspection.Pose{X: 30, Y: 10, Angle: 180}},
		Defects: []inspection.Defect{
			{ID: 1, Region: "a", Called: true, Verdict: inspection.Review},
			{ID: 2, Region: "b", Called: true, Verdict: inspection.Review},
		},
		Regions: []inspection.RegionResult{
			{Name: "a", Crop: inspection.Box{X2: 10, Y2: 10}},
			{Name: "b", Crop: inspection.Box{X1: 10, X2: 20, Y2: 10}},
			{Name: "c", Crop: inspection.Box{X1: 20, X2: 30, Y2: 10}},
		},
	}
	realA := inspection.Disposition{Kind: inspection.RealDefect, DefectID: 1}
	falseA := inspection.Disposition{Kind: inspection.FalseCall, DefectID: 1}
	falseB := inspection.Disposition{Kind: inspection.FalseCall, DefectID: 2}
	bad := inspection.Disposition{Kind: inspection.JudgedBad}
	escapeC := inspection.Disposition{Kind: inspection.Escape, Box: inspection.Box{X1: 2, Y1: 2, X2: 6, Y2: 6}}
	for _, c := range []struct {
		name      string
		decisions []inspection.Disposition
		want      string
	}{
		{"no decision", nil, "undecided undecided undecided"},
		{"judged good", []inspection.Disposition{{Kind: inspection.JudgedGood}}, "good good good"},
		{"false calls", []inspection.Disposition{falseA, falseB}, "good good good"},
		{"real and false", []inspection.Disposition{realA, falseB}, "defective good undecided"},
		{"escape", []inspection.Disposition{falseA, falseB, escapeC}, "good good defective"},
		{"judged bad", []inspection.Disposition{bad}, "suspect suspect suspect"},
		{"false call, then bad", []inspection.Disposition{falseA, bad}, "suspect suspect suspect"},
		{"real, then bad", []inspection.Disposition{realA, bad}, "defective undecided undecided"},
		{"escape without a box", []inspection.Disposition{realA, falseB, {Kind: inspection.Escape}}, "defective suspect suspect"},
	} {
		r := inspection.Result{Judgements: []inspection.Judgement{j}, Dispositions: c.decisions}
		r.Effective = inspection.Effective(r.Judgements, nil, c.decisions)
		var got []string
		for _, g := range truth.Regions(r) {
			label := string(g.Truth)
			if g.Suspect {
				label = "suspect"
			}
			got = append(got, label)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", c.name, got, c.want)
		}
	}
}

func TestEscapeBelongsToTheModelAroundASmallerTool(t *testing.T) {
	j := inspection.Judgement{Regions: []inspection.RegionResult{
		{Name: "label", Crop: inspection.Box{X2: 10, Y2: 10}},
		{Name: "face", Crop: inspection.Box{X2: 90, Y2: 90}, Model: inspection.ModelRef{Name: "surface"}},
	}}
	if got := truth.RegionAt(j, inspection.Box{X2: 4, Y2: 4}).Name; got != "face" {
		t.Errorf("got region %s, want face", got)
	}
}
