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

func TestOnlyALossNeedsConsent(t *testing.T) {
	failing := func(d inspection.Defect, source inspection.Source) *inspection.Judgement {
		d.Called = true
		d.Box = confirmed
		return &inspection.Judgement{Verdict: inspection.Fail, Source: source, Defects: []inspection.Defect{d}}
	}
	value := func(name string) inspection.Defect { return inspection.Defect{Value: &inspection.Value{Name: name}} }
	ofClass := func(class string) *inspection.Judgement {
		return failing(inspection.Defect{Class: class}, inspection.SourceModel)
	}
	area := failing(value("area"), inspection.SourceModel)
	for name, c := range map[string]struct {
		boxes   []inspection.Box
		decided []inspection.Characteristic
		draft   *inspection.Judgement
		isLoss  bool
	}{
		"only a label":            {nil, nil, area, false},
		"a box":                   {[]inspection.Box{confirmed}, nil, area, true},
		"a confirmed value":       {nil, []inspection.Characteristic{{Value: "level"}}, area, true},
		"an unread code":          {nil, nil, ofClass(inspection.ClassCodeUnread), true},
		"an object at the border": {nil, nil, ofClass(inspection.ClassObjectAtBorder), true},
		"an image limit":          {nil, nil, failing(value("area"), inspection.SourceRule), true},
	} {
		im := replay.ReplayImage{Item: "a", Truth: inspection.TruthDefective, Draft: c.draft}
		im.Baseline = failing(value("level"), inspection.SourceModel)
		im.Decided.Confirmed = c.decided
		var l losses
		l.add(im, c.boxes)
		var gate check
		gate.objectToLosses(l, replay.Replay{}, nil)
		objects := len(gate.objections) == 1 && len(gate.objections[0].Items) == 1 && len(gate.notes) == 0
		notes := len(gate.objections) == 0 && len(gate.notes) == 1 && gate.notes[0].Code == "GATE_OTHER_REASON"
		if objects != c.isLoss || notes == c.isLoss {
			t.Errorf("%s: got the objections %+v and the notes %+v", name, gate.objections, gate.notes)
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

func TestANeighbourHidesNoEscapeFromTheReleaseRule(t *testing.T) {
	marked, neighbour := inspection.Box{X2: 40, Y2: 40}, inspection.Box{X1: 30, X2: 70, Y2: 40}
	flagging := func(class string, number int) *inspection.Judgement {
		caps := inspection.RegionResult{
			Name:    "cap",
			Objects: []inspection.ObjectResult{{Box: marked}, {Box: neighbour}},
		}
		d := inspection.Defect{
			Called: true,
			Class:  class,
			Region: "cap",
			Object: number,
			Box:    caps.Objects[number-1].Box,
		}
		return &inspection.Judgement{
			Verdict: inspection.Review, Regions: []inspection.RegionResult{caps}, Defects: []inspection.Defect{d},
		}
	}
	for _, class := range []string{inspection.ClassObjectAtBorder, "dent"} {
		im := replay.ReplayImage{Item: "a", Truth: inspection.TruthDefective, Boxes: []inspection.Box{marked}}
		im.Baseline = flagging("dent", 1)
		im.Draft = flagging(class, 2)
		var l losses
		l.add(im, im.Boxes)
		var gate check
		gate.release.Accept = []string{"a"}
		gate.objectToLosses(l, replay.Replay{}, &inspection.ReleaseRule{})
		if len(gate.objections) != 1 || !strings.Contains(gate.objections[0].Text, "allows 0 escapes") {
			t.Errorf("%s: got %+v, want an objection of the rule, which no consent lifts", class, gate.objections)
		}
	}
}

func TestPassedImageSaysWhetherAnActiveVersionHasJudgedIt(t *testing.T) {
	for _, baseline := range []*inspection.Judgement{nil, {Verdict: inspection.Fail}} {
		var l losses
		passes := &inspection.Judgement{Verdict: inspection.Pass}
		l.add(replay.ReplayImage{Truth: inspection.TruthDefective, Baseline: baseline, Draft: passes}, nil)
		if len(l.passed) != 1 || l.lacksBaseline != (baseline == nil) {
			t.Errorf("with the baseline %v: got %+v", baseline, l)
		}
	}
}
