//go:build gocv_specific_modules

package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/node/nodetest"
	"github.com/assay-vision/assay/internal/synthetic"
)

// TestImagesThatTheModelWasNotMadeForDoNotPass: the board model finds nothing in a white frame, nor on a product that
// is flat beside boards.
func TestImagesThatTheModelWasNotMadeForDoNotPass(t *testing.T) {
	h := prepare(t, nil)
	text := strings.Replace(nodetest.BoardRecipe(boards), ", align: translation, max_shift_px: 6", "", 1)
	h.WriteRecipe("boards.yaml", text)
	_, dull, err := h.series.Template(0)
	if err != nil {
		t.Fatal(err)
	}
	for i, v := range dull.Pix {
		dull.Pix[i] = 70 + v/3
	}
	var flat bytes.Buffer
	if err := png.Encode(&flat, dull); err != nil { // synthetic.PNG knows black and white alone
		t.Fatal(err)
	}
	dir := filepath.Join(h.Config.Recipes.Dir, "dull")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "a.png"), flat.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	h.Start()
	h.WaitReady()

	c := h.camera("cam", nil)
	if j := h.judge(c, h.board(h.good(), inspection.FormatPNG)).Answer.Judgement; j.Verdict != inspection.Pass {
		t.Errorf("a good board: got %v, %q", j.Verdict, j.Detail)
	}
	white := image.NewGray(image.Rect(0, 0, 640, 640))
	for i := range white.Pix {
		white.Pix[i] = 255
	}
	data, err := synthetic.PNG(white)
	if err != nil {
		t.Fatal(err)
	}
	j := h.judge(c, withBytes(h.board(0, inspection.FormatPNG), data)).Answer.Judgement
	if j.Verdict != inspection.Undetermined || j.Reason != inspection.ReasonReference ||
		!strings.Contains(j.Detail, "of the image differs from its template") {
		t.Errorf("a white frame: got %v %s, %q", j.Verdict, j.Reason, j.Detail)
	}
	h.WriteRecipe(
		"dull.yaml",
		strings.NewReplacer("name: boards", "name: dull", "folder: templates", "folder: dull").Replace(text),
	)
	nodetest.Until(t, "the dull recipe is refused", func() error {
		if said := fmt.Sprint(
			h.Readiness(),
		); !strings.Contains(
			said,
			"is not like the images that model pcb-pair is made for",
		) {
			return errors.New(said)
		}
		return nil
	})
}

// Displaced edges of a dense board change more pixels than another sparse layout does.
func TestABadBoardIsDistinguishedFromAnotherProduct(t *testing.T) {
	traces := func(pitch, width, offset int) []byte {
		m := image.NewGray(image.Rect(0, 0, 640, 640))
		for i := range m.Pix {
			if (i%640+offset)%pitch >= width {
				m.Pix[i] = 255
			}
		}
		data, err := synthetic.PNG(m)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	h := prepare(t, nil)
	h.WriteRecipe(
		"boards.yaml",
		strings.Replace(nodetest.BoardRecipe(boards), ", align: translation, max_shift_px: 6", "", 1),
	)
	h.WriteRecipe("templates/dense.png", string(traces(20, 10, 0)))
	h.WriteRecipe("templates/sparse.png", string(traces(300, 12, 100)))
	h.Start()
	h.WaitReady()
	cam := h.camera("cam", nil)
	for name, c := range map[string]struct {
		template string
		frame    []byte
		refused  bool
	}{
		"dense, displaced by 2 px":  {"dense", traces(20, 10, 2), false},
		"sparse, displaced by 2 px": {"sparse", traces(300, 12, 102), false},
		"another sparse layout":     {"sparse", traces(300, 12, 200), true},
		"no board":                  {"sparse", traces(300, 0, 0), true},
		"a board full of defects":   {"dense", bytesOf(h.board(h.bad(), inspection.FormatPNG)), true},
	} {
		f := withBytes(h.board(0, inspection.FormatPNG), c.frame)
		f.Reference = c.template
		j := h.judge(cam, f).Answer.Judgement
		if strings.Contains(j.Detail, "differs from its template") != c.refused ||
			c.refused && (j.Verdict != inspection.Undetermined || len(j.Called()) > 0) {
			t.Errorf("%s: got %v, %q; want refused: %v", name, j.Verdict, j.Detail, c.refused)
		}
	}
}
