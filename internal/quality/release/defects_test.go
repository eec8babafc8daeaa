package release

import (
	"fmt"
	"strings"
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
		if l.add(im, c.confirmed); len(l.dropped)+len(l.otherReason) != c.dropped {
			t.Errorf("%s: got %+v, want %d dropped", name, l, c.dropped)
		}
	}
}

func TestOneValueDoesNotStandInForAnother(t *testing.T) {
	failing := func(region string, values ...string) *inspection.Judgement {
		j := &inspection.Judgement{Verdict: inspection.Fail, Regions: []inspection.RegionResult{{Name: region}}}
		for _, name := range values {
			d := inspection.Defect{Called: true, Region: region, Box: inspection.Box{X2: 9, Y2: 9}}
			d.Value = &inspection.Value{Name: name}
			j.Defects = append(j.Defects, d)
		}
		return j
	}
	size := []inspection.Characteristic{{Region: "rim", Value: "diameter"}}
	for name, c := range map[string]struct {
		confirmed []inspection.Characteristic
		draft     *inspection.Judgement
		dropped   int
	}{
		"only the dust is left": {size, failing("rim", "deviation"), 1},
		"the whole part is bad": {nil, failing("rim", "deviation"), 1},
		"the dust is tolerated": {size, failing("rim", "diameter"), 0},
		"the region is renamed": {size, failing("outside", "diameter"), 0},
	} {
		im := replay.ReplayImage{Truth: inspection.TruthDefective, Draft: c.draft}
		im.Baseline = failing("rim", "diameter", "deviation")
		im.Decided.Confirmed = c.confirmed
		var l losses
		if l.add(im, nil); len(l.dropped)+len(l.otherReason) != c.dropped {
			t.Errorf("%s: got %+v, want %d dropped", name, l, c.dropped)
		}
	}
}

func TestOnlyAMarkedDefectIsCalledConfirmed(t *testing.T) {
	failing := func(value string) *inspection.Judgement {
		d := inspection.Defect{Called: true, Box: confirmed, Value: &inspection.Value{Name: value}}
		return &inspection.Judgement{Verdict: inspection.Fail, Defects: []inspection.Defect{d}}
	}
	for name, c := range map[string]struct {
		boxes   []inspection.Box
		decided []inspection.Characteristic
		want    inspection.ProblemCode
	}{
		"only a label":      {nil, nil, "GATE_OTHER_REASON"},
		"a box":             {[]inspection.Box{confirmed}, nil, "GATE_CALLS_ELSEWHERE"},
		"a confirmed value": {nil, []inspection.Characteristic{{Value: "level"}}, "GATE_CALLS_ELSEWHERE"},
	} {
		im := replay.ReplayImage{Item: "a", Truth: inspection.TruthDefective}
		im.Baseline = failing("level")
		im.Draft = failing("area")
		im.Decided.Confirmed = c.decided
		var l losses
		l.add(im, c.boxes)
		var gate check
		gate.objectToLosses(l, replay.Replay{}, nil)
		if len(gate.objections) != 1 {
			t.Fatalf("%s: got %+v, want one objection", name, gate.objections)
		}
		o := gate.objections[0]
		saysConfirmed := strings.Contains(o.Text, "confirmed defect")
		if o.Code != c.want || saysConfirmed != (c.want == "GATE_CALLS_ELSEWHERE") || len(o.Items) != 1 {
			t.Errorf("%s: got %+v, want %s with its image", name, o, c.want)
		}
	}
}

func TestSharedNameAcceptsNoImage(t *testing.T) {
	passed := lostImages{{id: "top", name: "S-1"}, {id: "other", name: "S-2"}}
	dropped := lostImages{{id: "side", name: "S-1"}}
	accepted := accept([]string{"S-1", "S-2"}, &passed, &dropped)
	if got := fmt.Sprint(accepted.ids(), passed.ids(), dropped.ids()); got != "[other] [top] [side]" {
		t.Errorf("got the accepted, passed and dropped images %s, want only S-2 accepted", got)
	}
}
