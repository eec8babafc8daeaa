package node_test

import (
	"bytes"
	"fmt"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/poll"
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
	own := codetest.Mark{Text: "OWN", X: 60, Y: 60, ModulePx: 4}
	neighbour := codetest.Mark{Text: "NEIGHBOUR", X: 180, Y: 60, ModulePx: 4}
	left := inspection.Box{X2: 120, Y2: 120}
	for want, c := range map[string]struct {
		window *inspection.BeltWindow
		marks  []codetest.Mark
	}{
		"PASS OWN":      {&inspection.BeltWindow{Part: left}, []codetest.Mark{own, neighbour}},
		"FAIL ":         {&inspection.BeltWindow{Part: left}, []codetest.Mark{neighbour}},
		"REVIEW CUT":    {&inspection.BeltWindow{Part: left, Cut: true}, []codetest.Mark{{Text: "CUT", X: 60, Y: 60, ModulePx: 4}}},
		"UNDETERMINED ": {nil, []codetest.Mark{neighbour}},
	} {
		var file bytes.Buffer
		testutil.NoError(t, png.Encode(&file, codetest.Draw(t, 240, 120, c.marks...)))
		data := file.Bytes()
		if c.window != nil {
			var err error
			data, err = inspection.MarkWindow(data, *c.window)
			testutil.NoError(t, err)
		}
		im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, data)}
		r := n.Result(n.Judge(cam, inspection.Frame{Recipe: "coded", Image: im}).Answer.ID)
		if got := fmt.Sprint(r.Effective.Verdict, " ", r.Frame.Serial); got != want {
			t.Errorf("got %q (%s), want %q", got, r.Primary().Detail, want)
		}
		if c.window != nil {
			poll.UntilTrue(t, "the image is stored", func() bool {
				return n.Result(r.ID).Image.State == inspection.ImageKept
			})
		}
	}
	// A replay sees the stored windows as the line has seen them.
	testutil.WantText(t, n.MustAssay("replay", "coded", "--since=1h"), "Judged 3 of", "Changed verdicts: 0.")
}
