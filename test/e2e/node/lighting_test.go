package node_test

import (
	"log/slog"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/node"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/testutil"
)

// litCover draws a good pump cover under different lighting. The three values in gain scale the red, green and blue
// channels.
func litCover(t *testing.T, number int, gain ...float64) inspection.Image {
	t.Helper()
	p, err := parts.Draw(number, parts.Good)
	testutil.NoError(t, err)
	pix := make([]byte, 3*parts.Side*parts.Side)
	for i := range pix {
		pix[i] = uint8(min(float64(p.Pix[i/3*4+i%3])*gain[i%3], 255))
	}
	return inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.RGB8,
		Width:       parts.Side,
		Height:      parts.Side,
		Stride:      3 * parts.Side,
		Data:        inspection.NewBuffer(nil, pix),
	}
}

func TestLightingDriftWarnsAndRefusesNothing(t *testing.T) {
	t.Parallel()
	l, err := train.Train(
		t.Context(),
		node.TeachConfig(config.Default()),
		train.Request{Good: func(yield func(train.GoodImage, error) bool) {
			for i := range 5 {
				if !yield(train.GoodImage{Name: "good", Image: litCover(t, i, 1, 1, 1)}, nil) {
					return
				}
			}
		}},
		slog.New(slog.DiscardHandler),
	)
	testutil.NoError(t, err)
	dir := t.TempDir()
	err = train.WriteFiles(filepath.Join(dir, "cover", "1"), l.Files())
	testutil.NoError(t, err)
	n := testutil.NewNode(t, func(c *config.Config) { c.Models.Dir = dir })
	n.WriteRecipe("boards.yaml", "name: boards\nmodel: cover\nclasses: {anomaly: {review_at: 0.9}}\nbudget: 60s\n")
	n.Start().WaitReady()
	c := n.NewCamera("cam")
	show := func(want string, gain ...float64) {
		answer := n.Judge(c, inspection.Frame{Recipe: testutil.Boards, Image: litCover(t, 3, gain...)}).Answer
		j := answer.Judgement
		if stored := n.Result(answer.ID).Primary().LightingNote; j.LightingNote != j.Detail || stored != j.Detail {
			t.Errorf("gain %v: got the note %q, and %q in the record; want %q", gain, j.LightingNote, stored, j.Detail)
		}
		if j.Verdict != inspection.Pass || (want == "") != (j.Detail == "") || !strings.Contains(j.Detail, want) {
			t.Errorf("gain %v: got %v, %q; want PASS, %q", gain, j.Verdict, j.Detail, want)
		}
	}
	show("", 0.98, 0.98, 0.98)
	show("brighter", 1.15, 1.15, 1.15)
	show("warmer", 1.08, 1, 0.88)
	if got := n.Status().GetWarnings(); testutil.AnyContains(got, "lighting") {
		t.Errorf("got %q after two frames, want no warning yet", got)
	}
	for range 9 {
		show("darker", 0.85, 0.85, 0.85)
	}
	if got := n.Status().GetWarnings(); !testutil.AnyContains(got, "lighting differs", "/cam", "darker") {
		t.Errorf("got %q, want a warning that names the camera", got)
	}
}
