package inspection_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestDefectNumberIsTheCodesLastDigits(t *testing.T) {
	const none = inspection.UnnumberedDefect
	for code, want := range map[string]uint16{
		"E102": 102, "7": 7, "A1-020": 20, "": none, "SHORT": none, "E0": none, "1A": none, "E65536": none,
	} {
		if got := inspection.DefectNumber(code); got != want {
			t.Errorf("%q: got %d, want %d", code, got, want)
		}
	}
}

func TestSummaryNamesTheWorstDefectOfAllViews(t *testing.T) {
	r := &inspection.Recipe{Tools: map[string]inspection.Tool{"a": {Bit: 0}, "b": {Bit: 17}, "c": {Bit: 2}}}
	view := func(serial string, defects ...inspection.Defect) inspection.Result {
		j := inspection.Judgement{Defects: defects, Codes: []inspection.CodeReading{{Serial: serial}}}
		return inspection.Result{Judgements: []inspection.Judgement{j, j}}
	}
	recipeOf := func(inspection.RecipeRef) *inspection.Recipe { return r }
	cleared := view("", inspection.Defect{Class: "false call", Code: "E5", Severity: 9, Called: true, Tool: "c"})
	cleared.Effective.Verdict = inspection.Pass
	frames := []inspection.Result{
		cleared,
		view("", inspection.Defect{Class: "dust", Code: "E1", Severity: 1, Score: 0.99, Called: true, Tool: "a"}),
		view("SN1",
			inspection.Defect{Class: "dent", Code: "E2", Severity: 4, Score: 0.6, Called: true, Tool: "b"},
			inspection.Defect{Class: "crack", Code: "E3", Severity: 4, Score: 0.7, Called: true, Tool: "b"},
			inspection.Defect{Class: "uncalled", Code: "E4", Severity: 5, Score: 0.1, Tool: "c"}),
	}
	s := inspection.SummarizePart(frames, r, recipeOf)
	if s.DefectNumber() != 3 || s.FailedTools != 1|1<<17 || s.ReadSerial != "SN1" || s.Defects != 3 {
		t.Errorf("got %+v, want the crack, tools a and b, SN1, and 3 defects", s)
	}
	s = inspection.SummarizePart(append(frames, view("SN2"), view("SN1")), r, recipeOf)
	if s.ReadSerial != "" {
		t.Errorf("views that disagree give the serial %q", s.ReadSerial)
	}
}
