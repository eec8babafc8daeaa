package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// labelledRecipe reads a serial number and a label, so it needs no model. Any label other than "OK" counts as a defect.
const labelledRecipe = `name: labelled
budget: 1m
image: {size: [400, 200]}
regions:
  - {name: mark, tool: serial, box: [0, 0, 200, 200]}
  - {name: label, tool: label, box: [200, 0, 400, 200]}
tools:
  serial: {code: {format: datamatrix}, sets: serial}
  label: {code: {format: datamatrix, pattern: 'OK.*'}}
`

func TestCamerasOfTwoNodesFollowThePartsFindings(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	a.WriteRecipe("labelled.yaml", labelledRecipe)
	a.WaitRecipeReady("labelled")
	b.WaitRecipeReady("labelled")
	cam := a.NewCamera("cam-1")
	twin := b.NewCamera("cam-2", func(c *camera.StreamConfig) { c.Line = "line-2" })
	runs := 0
	view := ""
	judge := func(cam *camera.Stream, announced, code, label string, want inspection.Reason) camera.Outcome {
		t.Helper()
		runs++
		image := codetest.Raw(codetest.Draw(t, 400, 200,
			codetest.Mark{Text: code, X: 100, Y: 100, ModulePx: 4},
			codetest.Mark{Text: fmt.Sprint(label, runs), X: 300, Y: 100, ModulePx: 4}))
		frame := inspection.Frame{
			Recipe: "labelled",
			Serial: announced,
			RunID:  fmt.Sprint(runs),
			View:   view,
			Image:  image,
		}
		o := a.Judge(cam, frame)
		if o.Reason != want || (o.Verdict == inspection.Pass) != (want == "") {
			t.Fatalf("%q: got %s %s (%s), want %q", code, o.Verdict, o.Reason, o.Answer.Judgement.Detail, want)
		}
		return o
	}

	judge(cam, "", "PC1", "NG", inspection.ReasonDefect)
	judge(cam, "", "PC1", "OK", inspection.ReasonFinding)
	detail := judge(twin, "", "PC1", "OK", inspection.ReasonFinding).Answer.Judgement.Detail
	if !strings.Contains(detail, `run 1 at line-1/aoi (product "labelled") has a defect`) {
		t.Errorf("got %q, want the station of the defect", detail)
	}

	judge(cam, "", "PC2", "OK", "")
	judge(twin, "PC3", "PC2", "NG", inspection.ReasonDefect)
	testutil.NoError(t, checkInterlock(a, "PC2", http.StatusConflict, "an image with its code"))

	for first, second := range map[string]string{
		"\x1d010952123454321321000123":      "\x1d010952123450000121000123",
		"[)>\x1e06\x1d1P100\x1dS47\x1e\x04": "[)>\x1e06\x1d1P200\x1dS47\x1e\x04",
	} {
		judge(cam, "", first, "OK", "")
		judge(twin, "", second, "OK", inspection.ReasonSerialConflict)
	}

	// The defect was found in the view "". After a repair, a good image of the view "top" must not clear it, since that
	// could be another side of the part. It does clear it once the recipe lists "top" as its only view.
	a.MustCall(http.MethodPost, "/v1/repairs", `{"serial": "PC1", "by": "Li"}`, &assayv1.RecordRepairResponse{})
	view = "top"
	judge(cam, "", "PC1", "OK", inspection.ReasonFinding)
	a.WriteRecipe("labelled.yaml", labelledRecipe+"views: [top]\n")
	testutil.Eventually(t, "the recipe names its view", func() error {
		if len(a.Recipe("labelled").GetViews()) == 0 {
			return inspection.ErrNotReady
		}
		return nil
	})
	judge(cam, "", "PC1", "OK", "")
}
