package export

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
)

func (f pages) Get(_ context.Context, id inspection.ResultID) (inspection.Result, error) {
	all := must(f(0))
	return all[slices.IndexFunc(all, func(r inspection.Result) bool { return r.ID == id })], nil
}

// GetRun takes all frames of a serial for one part.
func (f pages) GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error) {
	serial := must(f.Get(ctx, id)).Frame.Serial
	return trace.Run{ID: inspection.ResultID(strings.ToLower(serial)), Serial: serial}, nil
}

// ListLostParts returns the results whose lot is the reason.
func (f pages) ListLostParts(_ context.Context, _ trace.RunQuery, reason stats.Loss, _ bool) (inspection.Page, error) {
	isOther := func(r inspection.Result) bool { return r.Frame.Lot != string(reason) }
	return inspection.Page{Results: slices.DeleteFunc(must(f(0)), isOther)}, nil
}

func selectableResults() []inspection.Result {
	left := inspection.Box{X1: 10, Y1: 10, X2: 20, Y2: 20}
	right := inspection.Box{X1: 70, Y1: 10, X2: 80, Y2: 20}
	frame := func(serial, view string, decisions ...inspection.Disposition) inspection.Result {
		return inspection.Result{
			ID:    inspection.ResultID(strings.ToLower(serial) + view),
			Frame: inspection.Frame{Serial: serial, View: view, Lot: "lost-" + view},
			Image: inspection.ImageInfo{Width: 100, Height: 100},
			Judgements: []inspection.Judgement{{Defects: []inspection.Defect{
				{ID: 1, Called: true, Class: "dent", Box: left},
				{
					ID:     2,
					Called: true,
					Class:  "above_limit",
					Region: "rim",
					Value:  &inspection.Value{Name: "d"},
					Box:    right,
				},
			}}},
			Dispositions: decisions,
		}
	}
	return []inspection.Result{
		frame("SN1", "top"),
		frame("SN1", "side", inspection.Disposition{ID: "a", Kind: inspection.FalseCall, DefectID: 1}),
		frame("SN2", "top", inspection.Disposition{ID: "b", Kind: inspection.RealDefect, DefectID: 1, Class: "crack"}),
		frame("SN3", "back", inspection.Disposition{ID: "c", Kind: inspection.Escape, Class: "stain", Box: right}),
	}
}

func TestSelectionNarrowsEachTable(t *testing.T) {
	type criteria = inspection.ExportSelection
	for name, c := range map[string]struct {
		table     string
		selection criteria
		want      string
	}{
		"a view":                    {"results", criteria{View: "top"}, "SN1 SN2"},
		"a template":                {"results", criteria{Reference: "other"}, ""},
		"a decision":                {"results", criteria{Decision: "false_call"}, "SN1"},
		"the operator's class":      {"results", criteria{DefectKind: "crack"}, "SN2"},
		"the class that was called": {"results", criteria{DefectKind: "dent", Decision: "undecided"}, "SN1 SN3"},
		"a missed defect":           {"results", criteria{DefectKind: "stain", Decision: "escape"}, "SN3"},
		"only called defects":       {"results", criteria{DefectKind: "stain"}, ""},
		"criteria of two defects":   {"results", criteria{Decision: "real", Area: "0.5,0,1,1"}, ""},
		"an area":                   {"defects", criteria{Decision: "real", Area: "0,0,0.5,1"}, "SN2"},
		"a failed value":            {"defects", criteria{DefectKind: "above_limit rim/d"}, "SN1 SN1 SN2 SN3"},
		"a part counts once":        {"parts", criteria{DefectKind: "above_limit rim/d"}, "SN1 SN2 SN3"},
		"the parts of the results":  {"parts", criteria{ByResults: true}, "SN1 SN2 SN3"},
		"a reason":                  {"parts", criteria{Reason: "lost-back"}, "SN3"},
	} {
		t.Run(name, func(t *testing.T) {
			records := pages(func(n int) ([]inspection.Result, error) { return onePage(selectableResults()...)(n) })
			var out bytes.Buffer
			req := inspection.ExportRequest{Table: c.table, Format: "csv", Selection: c.selection}
			must(New(records, nil).Export(t.Context(), req, &out))
			if got := strings.Join(regexp.MustCompile(`SN\d`).FindAllString(out.String(), -1), " "); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
