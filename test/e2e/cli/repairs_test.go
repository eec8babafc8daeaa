package cli_test

import (
	"net/http"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAKeyForOneLineRepairsNoDefectOfAnother(t *testing.T) {
	t.Parallel()
	n := testutil.StartDemoNode(t)
	for _, line := range []string{"line-1", "line-2"} {
		n.MustCall("PUT", "/v1/job?station=station-1&line="+line, `{"recipe": "demo-board", "by": "mes"}`, nil)
		streamBoard(t, n, "SN1", true, "--line", line)
	}
	key := n.CreateKey(&assayv1.Key{Name: "mes-1", Role: "mes", Lines: []string{"line-1"}}).Key
	resp, err := testutil.Request(n.Context(), "POST", "http://"+n.HTTPAddr()+"/v1/repairs",
		http.Header{"Authorization": {"Bearer " + key}}, `{"serial": "SN1"}`)
	if testutil.NoError(t, err); resp.Status != http.StatusOK {
		t.Fatalf("got %+v, want the repair recorded", resp)
	}
	wantProblem(t, n, "line-2", "PART_DEFECTIVE")

	// A caller who may access every line still repairs the whole part, also at a station that has only inherited its
	// defect.
	streamBoard(t, n, "SN1", false, "--line", "line-1")
	n.MustAssay("parts", "repair", "SN1", "--line", "line-1", "--by", "Li")
	wantProblem(t, n, "line-2", "PART_REPAIRED")
}

func TestARepeatedRepairCoversNoNewDefect(t *testing.T) {
	t.Parallel()
	n := testutil.StartDemoNode(t)
	n.MustCall("PUT", "/v1/job?"+station, `{"recipe": "demo-board", "by": "mes"}`, nil)
	repair := func() string { return n.MustAssay("parts", "repair", "SN1", "--by", "Li") }
	streamBoard(t, n, "SN1", true)
	testutil.WantText(t, repair(), "measure it there again")
	// The same file would be a copy of the first image, and no new defect.
	streamFile(t, n, "SN1", "x.png", n.BadBoard(inspection.FormatPNG))
	testutil.WantText(t, repair(), "covers no defect that was found since", "--id")
	var answer assayv1.RecordRepairResponse
	if n.MustCall("POST", "/v1/repairs", `{"serial": "SN1", "by": "Li"}`, &answer); !answer.GetRepeated() {
		t.Errorf("got %v, want the answer to say that the call is repeated", &answer)
	}
	wantProblem(t, n, "line-1", "PART_DEFECTIVE")

	settingsCommand(n, 0, "set", "parts.repeats_cover_new_failures=true", "--reason", "the bench sends no id")
	testutil.WantText(t, repair(), "measure it there again")
	wantProblem(t, n, "line-1", "PART_REPAIRED")
}

// wantProblem checks why the interlock refuses part SN1 at the line's first station.
func wantProblem(t *testing.T, n *testutil.Node, line, want string) {
	t.Helper()
	answer := &assayv1.CheckInterlockResponse{}
	n.Call("GET", "/v1/interlock?serial=SN1&station=station-1&line="+line, "", answer)
	if got := answer.GetProblem().GetCode(); got != want {
		t.Fatalf("on %s: got %q (%s), want %s", line, got, answer.GetDetail(), want)
	}
}
