package release

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/replay"
)

func TestToolWithoutAModelDoesNotStandInForOne(t *testing.T) {
	scratch := inspection.Defect{Called: true, Region: "face", Box: inspection.Box{X2: 5, Y2: 5}}
	dark := inspection.Defect{Called: true, Region: "label", Box: inspection.Box{X2: 50, Y2: 50}}
	failing := func(defects ...inspection.Defect) *inspection.Judgement {
		model := inspection.ModelRef{Name: "surface"}
		regions := []inspection.RegionResult{{Name: "face", Model: model}, {Name: "label"}}
		return &inspection.Judgement{Verdict: inspection.Fail, Model: model, Regions: regions, Defects: defects}
	}
	for name, c := range map[string]struct {
		baseline  *inspection.Judgement
		confirmed []inspection.Box
		dropped   int
	}{
		"the scratch is confirmed":   {failing(scratch, dark), []inspection.Box{scratch.Box}, 1},
		"the place is unknown":       {failing(scratch), nil, 1},
		"the label is confirmed":     {failing(scratch, dark), []inspection.Box{dark.Box}, 0},
		"no model has ever found it": {failing(dark), nil, 0},
	} {
		var l losses
		im := replay.ReplayImage{Truth: inspection.TruthDefective, Baseline: c.baseline, Draft: failing(dark)}
		if l.add(im, c.confirmed); len(l.dropped) != c.dropped {
			t.Errorf("%s: got %+v, want %d dropped", name, l, c.dropped)
		}
	}
}
