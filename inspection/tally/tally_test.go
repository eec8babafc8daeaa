package tally

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestCountsOfTheRowsThatThePageCountsToo(t *testing.T) {
	var cases []struct {
		Name string
		Rows []Row
		Want Counts
	}
	data, err := os.ReadFile("testdata/rows.json")
	if err == nil {
		err = json.Unmarshal(data, &cases)
	}
	if err != nil || len(cases) == 0 {
		t.Fatalf("got %d cases, %v", len(cases), err)
	}
	for _, c := range cases {
		if got := Of(c.Rows...); got != c.Want {
			t.Errorf("%s: got %+v, want %+v", c.Name, got, c.Want)
		}
	}
}

func TestOnlyACallAtTheMarkFindsADefect(t *testing.T) {
	mark := inspection.Box{X2: 9, Y2: 9}
	beside := inspection.Box{X1: 20, X2: 29, Y2: 9}
	for name, c := range map[string]struct {
		call   inspection.Box
		source inspection.Source
		want   Counts
	}{
		"at the mark":             {mark, inspection.SourceModel, Counts{Bad: 1}},
		"beside the mark":         {beside, inspection.SourceModel, Counts{Bad: 1, Missed: 1}},
		"beside it, and too dark": {beside, inspection.SourceRule, Counts{RefusedBad: 1}},
	} {
		j := &inspection.Judgement{Verdict: inspection.Fail, Source: c.source}
		j.Defects = []inspection.Defect{{Box: c.call, Called: true}}
		known := inspection.KnownDefect{Marks: []inspection.Box{mark}}
		if got := Of(OfJudgement(inspection.TruthDefective, known, j)); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestOneCallStopsAPartWithSeveralImages(t *testing.T) {
	for isBad, want := range map[bool]Counts{false: {Good: 1, FalseCalls: 1}, true: {Bad: 1}} {
		part := Row{}.Join(OfCall(isBad, false)).Join(OfCall(isBad, true)).Join(OfCall(isBad, false))
		if got := Of(part); got != want {
			t.Errorf("bad = %t: got %+v, want %+v", isBad, got, want)
		}
	}
}
