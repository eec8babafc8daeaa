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

func TestFindingsNameTheWorstDefectOfAllViews(t *testing.T) {
	r := &inspection.Recipe{Tools: map[string]inspection.Tool{"a": {Bit: 0}, "b": {Bit: 17}, "c": {Bit: 2}}}
	view := func(serial string, defects ...inspection.Defect) *inspection.Judgement {
		return &inspection.Judgement{Defects: defects, Codes: []inspection.CodeReading{{Serial: serial}}}
	}
	var f inspection.PartFindings
	for _, j := range []*inspection.Judgement{
		view("", inspection.Defect{Class: "dust", Code: "E1", Severity: 1, Score: 0.99, Called: true, Tool: "a"}),
		view("SN1",
			inspection.Defect{Class: "dent", Code: "E2", Severity: 4, Score: 0.6, Called: true, Tool: "b"},
			inspection.Defect{Class: "crack", Code: "E3", Severity: 4, Score: 0.7, Called: true, Tool: "b"},
			inspection.Defect{Class: "uncalled", Code: "E4", Severity: 5, Score: 0.1, Tool: "c"}),
	} {
		f.AddDefects(j, r)
		f.AddSerial(j)
	}
	if f.DefectNumber() != 3 || f.FailedTools != 1|1<<17 || f.ReadSerial != "SN1" {
		t.Errorf("got %+v, want the crack, tools a and b, and SN1", f)
	}
	f.AddSerial(view("SN2"))
	if f.AddSerial(view("SN1")); f.ReadSerial != "" {
		t.Errorf("views that disagree give the serial %q", f.ReadSerial)
	}
}
