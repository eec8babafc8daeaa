package node_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// anyCodeRecipe passes every part that has a code.
const anyCodeRecipe = `name: any-code
budget: 1m
image: {size: [400, 400]}
regions: [{name: mark, tool: code, box: [0, 0, 400, 400]}]
tools: {code: {code: {format: datamatrix}}}
`

// The ejector has missed a failed part, and nobody confirms its defect. A second part has passed the first station just
// before a failed challenge.
func TestTheLastStationRefusesFailedAndSuspectParts(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.Set("parts.independent_stations=line-1/sorter")
	n.WriteRecipe("checked.yaml", challengedRecipe+"eject_only: true\n")
	n.WriteRecipe("any-code.yaml", anyCodeRecipe)
	n.Start().WaitReady()
	frame := markedFrames(t)
	aoi := n.NewCamera("cam-1")
	cameras := map[string]*camera.Stream{}
	for _, station := range []string{"last", "sorter"} {
		cameras[station] = n.NewCamera(station, func(c *camera.StreamConfig) { c.Station = station })
	}
	inspect := func(station, serial string, want inspection.Reason) *assayv1.CheckInterlockResponse {
		t.Helper()
		f := frame(serial, serial)
		f.Recipe = "any-code"
		if o := n.Judge(cameras[station], f); o.Reason != want {
			t.Errorf("%s at %s: the camera hears %v (%s), want %q", serial, station, o.Verdict, o.Reason, want)
		}
		request := &assayv1.CheckInterlockRequest{Line: "line-1", Station: station, Serial: serial}
		answer, err := assayv1.NewPartServiceClient(n.Conn()).CheckInterlock(n.Context(), request)
		if err != nil || answer.GetAllowed() != (want == "") {
			t.Errorf("%s at %s: got %v, %v; want the same answer as the camera", serial, station, answer, err)
		}
		return answer
	}

	n.Judge(aoi, frame("", "GOOD;L2"))
	n.Judge(aoi, frame("FAILED", "wrong"))
	n.Judge(aoi, frame("", "M-OK;L1"))
	n.Judge(aoi, frame("M-NG", "wrong"))
	n.Judge(aoi, frame("", "SUSPECT;L2"))
	n.Judge(aoi, frame("M-OK", "dusty"))
	testutil.NoError(t, checkInterlock(n, "SUSPECT", http.StatusConflict, "STOPPED"))

	inspect("last", "GOOD", "")
	for serial, reason := range map[string]inspection.Reason{
		"FAILED":  inspection.ReasonFinding,
		"SUSPECT": inspection.ReasonSuspect,
	} {
		answer := inspect("last", serial, reason)
		testutil.WantText(t, answer.GetDetail(), `line-1/aoi (product "checked")`, "parts.serials_per_product")
		testutil.WantText(t, fmt.Sprint(answer.GetProblem().GetParams()),
			"origin_recipe:checked origin_station:line-1/aoi")
		inspect("sorter", serial, "")
	}
}
