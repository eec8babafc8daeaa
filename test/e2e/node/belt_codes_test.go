package node_test

import (
	"bytes"
	"fmt"
	"image/png"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestWindowOfABeltGetsOnlyItsOwnPartsSerial(t *testing.T) {
	t.Parallel()
	const coded = `name: coded
budget: 1m
image: {size: [240, 120]}
regions: [{name: mark, tool: serial, box: [0, 0, 240, 120]}]
tools: {serial: {code: {format: datamatrix}, sets: [serial]}}
belt: {model: tiny, frame_px: [640, 480], direction: right, max_speed_px: 100, part_px: [100, 100], window_px: [240, 120]}
`
	n := startWithYOLO(t, "")
	n.MustAssay("recipes", "apply", testutil.TempFile(t, "coded.yaml", coded), "--reason", "a test")
	n.WaitRecipeReady("coded")
	cam := n.NewCamera("codes")
	judge := func(want string, window *inspection.BeltWindow, marks ...codetest.Mark) inspection.ResultID {
		t.Helper()
		var file bytes.Buffer
		err := png.Encode(&file, codetest.Draw(t, 240, 120, marks...))
		data := file.Bytes()
		if window != nil && err == nil {
			data, err = inspection.MarkWindow(data, *window)
		}
		testutil.NoError(t, err)
		im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)}
		r := n.Result(n.Judge(cam, inspection.Frame{Recipe: "coded", Image: im}).Answer.ID)
		if got := fmt.Sprint(r.Effective.Verdict, " ", r.Frame.Serial); got != want {
			t.Errorf("got %q (%s), want %q", got, r.Primary().Detail, want)
		}
		if got := r.Frame.Window; window != nil && (got == nil || *got != *window) {
			t.Errorf("the result has the window %+v, want %+v", got, window)
		}
		return r.ID
	}
	own := func(text string) codetest.Mark { return codetest.Mark{Text: text, X: 60, Y: 60, ModulePx: 4} }
	neighbour := codetest.Mark{Text: "NEIGHBOUR", X: 180, Y: 60, ModulePx: 4}
	left := inspection.Box{X2: 120, Y2: 120}

	// A replay sees the stored windows as the line has seen them.
	n.WaitImageKept(judge("FAIL ", &inspection.BeltWindow{Part: left}, neighbour))
	n.WaitImageKept(judge("REVIEW CUT", &inspection.BeltWindow{Part: left, Cut: true}, own("CUT")))
	report := strings.Join(strings.Fields(n.MustAssay("replay", "coded", "--since=1h")), " ")
	const nonePasses = "PASS draft 0 unknown unknown 0 0 active"
	testutil.WantText(t, report, "Judged 2 of 2", nonePasses)

	judge("PASS OWN", &inspection.BeltWindow{Part: left}, own("OWN"), neighbour)
	judge("UNDETERMINED ", nil, neighbour)
}
