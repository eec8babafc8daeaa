package cfx

import (
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
)

func TestOnlyAPartThatMayPassIsPassed(t *testing.T) {
	type part = trace.Run
	for name, c := range map[string]struct {
		verdict, frame inspection.Verdict
		change         func(*part)
		want           string
	}{
		"pass":            {inspection.Pass, inspection.Pass, nil, "Passed"},
		"fail":            {inspection.Fail, inspection.Fail, nil, "Failed"},
		"review":          {inspection.Review, inspection.Review, nil, "Failed"},
		"undetermined":    {inspection.Undetermined, inspection.Undetermined, nil, "Error"},
		"failed since":    {inspection.Pass, inspection.Fail, nil, "Failed"},
		"replaced":        {inspection.Pass, inspection.Pass, func(p *part) { p.Replaced = true }, "Aborted"},
		"serial in doubt": {inspection.Pass, inspection.Pass, func(p *part) { p.SerialInDoubt = true }, "Error"},
		"missing view":    {inspection.Pass, inspection.Pass, func(p *part) { p.Add(inspection.PartSpec{Views: []string{"b"}}, "", inspection.Pass) }, "Error"},
	} {
		var p part
		if p.Add(inspection.PartSpec{}, "", c.verdict); c.change != nil {
			c.change(&p)
		}
		d := interlocktest.Decide(interlock.Question{}, &p)
		frames := []inspection.Result{{Effective: inspection.EffectiveVerdict{Verdict: c.frame}}}
		u := UnitsInspected("", p, d, frames).MessageBody.(unitsInspected).InspectedUnits[0]
		if u.OverallResult != c.want || u.Inspections[len(u.Inspections)-1].Result != c.want ||
			u.Verification != "NotVerifiedYet" {
			t.Errorf("%s: got %+v, want %s", name, u, c.want)
		}
	}
}

func TestDefectsCarryTheirDispositions(t *testing.T) {
	called := []inspection.Defect{{ID: 1, Called: true}, {ID: 2, Called: true}, {ID: 3, Called: true}, {ID: 4}}
	var got []string
	for _, d := range frameStep(inspection.Result{
		Judgements: []inspection.Judgement{{Defects: called}, {Kind: inspection.JudgementRejudge, Defects: called}},
		Dispositions: []inspection.Disposition{
			{ID: "a", Kind: inspection.FalseCall, DefectID: 1},
			{ID: "b", Kind: inspection.RealDefect, DefectID: 2},
			{ID: "c", Kind: inspection.FalseCall, DefectID: 3},
			{ID: "d", Kind: inspection.Withdrawn, Of: "c"},
			{ID: "e", Kind: inspection.Escape},
		},
	}).DefectsFound {
		got = append(got, d.Verification)
	}
	wantResults := []string{"DefectRejected", "DefectConfirmed", "NotVerifiedYet", "DefectConfirmed"}
	if want := wantResults; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestDefectsAreCountedAsInTheStatistics(t *testing.T) {
	j := inspection.Judgement{Defects: []inspection.Defect{{ID: 1, Called: true}}}
	for want, ds := range map[string][]inspection.Disposition{
		"NotVerifiedYet":  {{Kind: inspection.JudgedGood, Bulk: "x"}},
		"DefectRejected":  {{Kind: inspection.JudgedGood}},
		"DefectConfirmed": {{Kind: inspection.JudgedGood}, {Kind: inspection.JudgedBad}},
	} {
		got := frameStep(inspection.Result{Judgements: []inspection.Judgement{j, j}, Dispositions: ds}).DefectsFound
		if len(got) != 1 || got[0].Verification != want {
			t.Errorf("got %+v, want one defect that is %s", got, want)
		}
	}
}

func TestRepairIsSentWithTheRunThatItFollowed(t *testing.T) {
	run := trace.Run{ID: "p2", Number: 2, Serial: "SN1"}
	run.Repairs = []trace.Repair{{ID: "old", After: 1}, {ID: "new", By: "Li", Code: "RESOLDER", After: 2}}
	messages := UnitsRepaired("", run)
	if len(messages) != 1 {
		t.Fatalf("got %d messages, want 1", len(messages))
	}
	body := messages[0].MessageBody.(unitsRepaired)
	unit := body.RepairedUnits[0]
	if body.RepairOperator.OperatorIdentifier != "Li" || unit.UnitIdentifier != "SN1" ||
		unit.Repairs[0].RepairName != "RESOLDER" {
		t.Errorf("got %+v, want Li's RESOLDER of SN1", body)
	}
}

func TestCommentsHaveTheValues(t *testing.T) {
	gap := inspection.Value{Name: "gap", Number: new(0.25), Unit: "mm", Max: new(0.5)}
	j := inspection.Judgement{Regions: []inspection.RegionResult{{Name: "seal", Values: []inspection.Value{gap}}}}
	r := inspection.Result{Judgements: []inspection.Judgement{j}}
	r.Effective.Verdict = inspection.Pass
	if got, want := frameStep(r).Comments, "PASS; seal: gap 0.25 mm (at most 0.5)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCommentsEndWithThePlantsFieldsOnOneLine(t *testing.T) {
	var r inspection.Result
	r.Frame.Fields, _ = inspection.ParseFields("note==1+1\n<b>")
	const want = `UNDETERMINED; fields: {"note":"=1+1\n\u003cb\u003e"}`
	if got := frameStep(r).Comments; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
