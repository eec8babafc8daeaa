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
