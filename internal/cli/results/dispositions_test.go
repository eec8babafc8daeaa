package results

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/proto"
)

func TestPrintResultListsDispositions(t *testing.T) {
	at := time.Date(2026, 11, 22, 8, 0, 0, 0, time.Local)
	r := inspection.Result{
		Judgements: []inspection.Judgement{
			{Defects: []inspection.Defect{{ID: 1, Class: "open"}, {ID: 2, Class: "short"}}},
		},
		Dispositions: []inspection.Disposition{
			{
				ID:       "a",
				Kind:     inspection.FalseCall,
				DefectID: 2,
				Operator: "Li Wei",
				Comment:  "dust\nagain",
				At:       at,
			},
			{ID: "b", Kind: inspection.Withdrawn, Of: "a", Operator: "Li Wei", At: at},
			{
				ID:       "c",
				Kind:     inspection.Escape,
				Class:    "spur",
				Box:      inspection.Box{X1: 1, Y1: 2, X2: 3, Y2: 4},
				Operator: "\x1b[31mAnn",
				At:       at,
			},
			{ID: "d", Kind: inspection.JudgedBad, Operator: "Ann", At: at},
		},
	}
	var out bytes.Buffer
	if err := printResult(&cli.App{Out: &out}, proto.FromResult(r)); err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(out.String(), "Dispositions:\n")
	var got []string
	for line := range strings.Lines(table) {
		got = append(got, strings.Join(strings.Fields(line), " "))
	}
	missedBox := formatBox(proto.FromBox(r.Dispositions[2].Box), 1)
	want := []string{
		"AT BY DISPOSITION TARGET COMMENT",
		cli.FormatTime(at) + " Li Wei false_call (withdrawn) defect 2 of judgement 0, short dust again",
		cli.FormatTime(at) + " Li Wei withdrawn false_call, defect 2 of judgement 0, short -",
		cli.FormatTime(at) + " " + `"\x1b[31mAnn" escape a missed defect, spur at ` + missedBox + " px -",
		cli.FormatTime(at) + " Ann judged_bad the frame -",
	}
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
