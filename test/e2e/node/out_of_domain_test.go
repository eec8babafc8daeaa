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
	"github.com/assay-vision/assay/internal/synthetic"
	"github.com/assay-vision/assay/internal/testutil"
)

// The circuit-board model cannot find defects in an all-white frame or on a low-contrast product. The node must refuse
// such images instead of passing them.
func TestOutOfDomainImagesDoNotPass(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t, testutil.WithBoardModel(t))
	text := strings.Replace(
		testutil.BoardRecipe(testutil.Boards),
		", align: translation, max_shift_px: 6, unseen_margin_px: 6",
		"",
		1,
	)
	n.WriteRecipe("boards.yaml", text)
	_, dull, err := n.Series.Template(0)
	testutil.NoError(t, err)
	for i, v := range dull.Pix {
		dull.Pix[i] = 70 + v/3
	}
	var flat bytes.Buffer
	// Use png.Encode, because synthetic.PNG supports only black and white.
	if err := png.Encode(&flat, dull); err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(n.Config.Recipes.Dir, "dull")
	testutil.NoError(t, os.Mkdir(dir, 0o700))
	testutil.WriteFile(t, filepath.Join(dir, "a.png"), flat.Bytes())
	n.Start().WaitReady()

	c := n.NewCamera("cam")
	if j := n.Judge(c, n.GoodBoard(inspection.FormatPNG)).Answer.Judgement; j.Verdict != inspection.Pass {
		t.Errorf("a good board: got %v, %q", j.Verdict, j.Detail)
	}
	white := image.NewGray(image.Rect(0, 0, 640, 640))
	for i := range white.Pix {
		white.Pix[i] = 255
	}
	data, err := synthetic.PNG(white)
	testutil.NoError(t, err)
	j := n.Judge(c, testutil.WithImage(n.Board(0, inspection.FormatPNG), data)).Answer.Judgement
	if j.Verdict != inspection.Undetermined || j.Reason != inspection.ReasonReference ||
		!strings.Contains(j.Detail, "of the image differs from its template") {
		t.Errorf("a white frame: got %v %s, %q", j.Verdict, j.Reason, j.Detail)
	}
	n.WriteRecipe("dull.yaml",
		strings.NewReplacer("name: boards", "name: dull", "folder: templates", "folder: dull").Replace(text))
	testutil.Eventually(t, "the dull recipe is refused", func() error {
		text := fmt.Sprint(n.Readiness())
		if !strings.Contains(text, "is not like the images that model pcb-pair is made for") {
			return errors.New(text)
		}
		return nil
	})
}

// The node must accept a slightly shifted board, but refuse the wrong product. A count of differing pixels would fail
// this test: a dense board differs more from a shifted copy of itself than two sparse boards differ from each other.
func TestDisplacedBoardIsDistinguishedFromAnotherProduct(t *testing.T) {
	t.Parallel()
	traces := func(pitch, width, offset int) []byte {
		m := image.NewGray(image.Rect(0, 0, 640, 640))
		for i := range m.Pix {
			if (i%640+offset)%pitch >= width {
				m.Pix[i] = 255
			}
		}
		data, err := synthetic.PNG(m)
		testutil.NoError(t, err)
		return data
	}
	n := testutil.NewNode(t, testutil.WithBoardModel(t))
	n.WriteRecipe(
		"boards.yaml",
		strings.Replace(
			testutil.BoardRecipe(testutil.Boards),
			", align: translation, max_shift_px: 6, unseen_margin_px: 6",
			"",
			1,
		),
	)
	n.WriteRecipe("templates/dense.png", string(traces(20, 10, 0)))
	n.WriteRecipe("templates/sparse.png", string(traces(300, 12, 100)))
	n.Start().WaitReady()
	cam := n.NewCamera("cam")
	for name, c := range map[string]struct {
		template string
		frame    []byte
		refused  bool
	}{
		"dense, displaced by 2 px":  {"dense", traces(20, 10, 2), false},
		"sparse, displaced by 2 px": {"sparse", traces(300, 12, 102), false},
		"another sparse layout":     {"sparse", traces(300, 12, 200), true},
		"no board":                  {"sparse", traces(300, 0, 0), true},
		"a board full of defects":   {"dense", testutil.ImageBytes(n.BadBoard(inspection.FormatPNG)), true},
	} {
		f := testutil.WithImage(n.Board(0, inspection.FormatPNG), c.frame)
		f.Reference = c.template
		j := n.Judge(cam, f).Answer.Judgement
		if strings.Contains(j.Detail, "differs from its template") != c.refused ||
			c.refused && (j.Verdict != inspection.Undetermined || len(j.Called()) > 0) {
			t.Errorf("%s: got %v, %q; want refused: %v", name, j.Verdict, j.Detail, c.refused)
		}
	}
}
