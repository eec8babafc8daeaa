package containment

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
)

func TestClearedDustDoesNotHideARefusal(t *testing.T) {
	dust := inspection.Defect{ID: 1, Class: "dust", Called: true, Verdict: inspection.Fail}
	j := inspection.Judgement{Verdict: inspection.Fail, Source: inspection.SourceModel}
	j.Defects = []inspection.Defect{dust}
	r := &inspection.Result{
		Judgements:   []inspection.Judgement{j},
		Dispositions: []inspection.Disposition{{Kind: inspection.FalseCall, DefectID: 1}},
	}
	if l := classify(r, replay.ReplayImage{Draft: &j}); !l.Clean {
		t.Errorf("with the dust alone: got %+v, want clean", l)
	}
	j.Source = inspection.SourceRule
	if l := classify(r, replay.ReplayImage{Draft: &j}); l.Clean || l.Judgement != nil {
		t.Errorf("with a refusal beside the dust: got %+v, want unjudged", l)
	}
}

// sortedAs returns a judgement in which the region "cap" has the given class. The number 0 gives no valid number.
func sortedAs(class string, number float64, v inspection.Verdict) inspection.Judgement {
	box := inspection.Box{X2: 9, Y2: 9}
	g := inspection.RegionResult{Name: "cap", Tool: "kind", Box: box, Verdict: v}
	g.Values = []inspection.Value{{Name: inspection.ValueClass, Text: class}}
	if number > 0 {
		g.Values = append(g.Values, inspection.Value{Name: inspection.ValueClassNumber, Number: &number})
	}
	j := inspection.Judgement{Verdict: v, Source: inspection.SourceModel, Regions: []inspection.RegionResult{g}}
	if v != inspection.Pass {
		j.Defects = []inspection.Defect{
			{ID: 1, Class: class, Region: "cap", Tool: "kind", Box: box, Called: true, Verdict: v},
		}
	}
	return j
}

func TestPartThatPassedWithAnotherClassIsAffected(t *testing.T) {
	unsure := sortedAs(inspection.ClassUnsure, 0, inspection.Review)
	given := func(class string, number int) []inspection.Disposition {
		return []inspection.Disposition{{Kind: inspection.FalseCall, DefectID: 1, Class: class, ClassNumber: number}}
	}
	for name, tc := range map[string]struct {
		was       inspection.Judgement
		decisions []inspection.Disposition
		want      string // the reason for the hold, or "" for a clean part
	}{
		"another class":                   {sortedAs("red", 1, inspection.Pass), nil, "red → green"},
		"the same class":                  {sortedAs("green", 3, inspection.Pass), nil, ""},
		"the class had another name":      {sortedAs("lime", 3, inspection.Pass), nil, ""},
		"the part failed":                 {sortedAs("cracked", 4, inspection.Fail), nil, ""},
		"the part had no class":           {unsure, []inspection.Disposition{{Kind: inspection.JudgedGood}}, ""},
		"an operator gave the same class": {unsure, given("green", 3), ""},
		"an operator gave another class":  {unsure, given("red", 1), "red → green"},
	} {
		r := &inspection.Result{Judgements: []inspection.Judgement{tc.was}, Dispositions: tc.decisions}
		r.Effective = inspection.Effective(r.Judgements, nil, r.Dispositions)
		l := classify(r, replay.ReplayImage{Draft: new(sortedAs("green", 3, inspection.Pass))})
		if l.Why != tc.want || l.Clean != (tc.want == "") || (l.Judgement == nil) != l.Clean {
			t.Errorf("%s: got %+v, want the reason %q", name, l, tc.want)
		}
	}
}
