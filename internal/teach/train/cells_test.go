package train

import (
	"fmt"
	"image"
	"image/draw"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

func dividedRecipe(size, box string, rows, columns int) string {
	return fmt.Sprintf(`{name: a, budget: 1h, image: {size: [%s]},
  regions: [{name: face, tool: t, box: [%s], repeat: {rows: %d, columns: %d, overlap_px: 8}}],
  tools: {t: {model: a, classes: {"*": {review_at: 0.5}}}}}`, size, box, rows, columns)
}

// dividedRequest returns a training request for a recipe that divides the image into a grid. It calls frame count
// times, and adds each grid cell of each frame as a good image.
func dividedRequest(t *testing.T, text string, count int, frame func(number int) image.Image) Request {
	t.Helper()
	r := must(recipe.Parse("", []byte(text), nil))
	var good []GoodImage
	for number := range count {
		whole := frame(number)
		for _, g := range r.Regions {
			crop := image.NewNRGBA(g.Rect())
			draw.Draw(crop, crop.Rect, whole, crop.Rect.Min, draw.Src)
			im := asPNG(t, fmt.Sprint(number, g.Name), crop)
			im.Part = fmt.Sprint(number)
			im.Cell = models.CellOf(g)
			good = append(good, im)
		}
	}
	return Request{Good: readable(good)}.ForRecipe(r, "a")
}

func filesOf(t *testing.T, m *Model) (map[string][]byte, models.Training) {
	t.Helper()
	files, training, err := m.Version(t.Context(), Config{}, models.Training{Background: models.BackgroundVisible}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return files, training
}

// A model must find gross defects when the inspected area is divided into nine cells that all look different. The test
// would catch two bugs:
//   - If the cells shared one memory bank, it would be too small, and a part with a blocked bore would pass.
//   - If training discarded off-centre parts as outliers, the good test part, which is off centre, would be flagged.
func TestDividedAreaFindsGrossDefects(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	text := dividedRecipe("480, 480", "90, 90, 390, 390", 3, 3)
	req := dividedRequest(t, text, 12, func(n int) image.Image { return must(parts.Draw(n, parts.Good)) })
	files, _ := filesOf(t, must(trainSmall(t.Context(), req)))
	files[models.ManifestFile] = models.WithoutSections(files[models.ManifestFile], "variants")
	for _, name := range []string{models.GraphFile, graph.Int8File} {
		files[models.GraphFile] = files[name]
		inspect := inspector(t, text, files)
		for _, d := range []parts.Defect{parts.Good, parts.BlockedBore, parts.MissingBolt, parts.MissingPlate} {
			if j := inspect(cover(t, 303, d).Image); (j.Verdict == inspection.Pass) != (d == parts.Good) {
				t.Errorf("%s, %s: got %s", name, d, j.Verdict)
			}
		}
	}
}

// strip draws three squares side by side, one for each character in `cells`. "o" draws a hole, "-" a plain surface, and
// "w" a white square.
func strip(number int, cells string) *image.Gray {
	random := rand.New(rand.NewPCG(1, uint64(number))) //nolint:gosec // a drawing
	shift := 2 * random.Float64()
	im := image.NewGray(image.Rect(0, 0, 300, 100))
	for i := range im.Pix {
		x := i % 300
		grey := 150 + 3*random.NormFloat64()
		if cells[x/100] == 'o' && math.Hypot(float64(x%100-50)+shift, float64(i/300-50)) < 25 {
			grey -= 120
		}
		if cells[min(x+10, 299)/100] == 'w' {
			grey = 255
		}
		im.Pix[i] = byte(grey)
	}
	return im
}

func TestCellMayNotLookLikeAnotherCell(t *testing.T) {
	if testing.Short() {
		t.Skip("trains two models")
	}
	text := dividedRecipe("300, 100", "0, 0, 300, 100", 1, 3)
	check := func(files map[string][]byte, good string, bad ...string) {
		t.Helper()
		inspect := inspector(t, text, files)
		for _, cells := range append(bad, good) {
			if j := inspect(asRaw(strip(99, cells))); (j.Verdict == inspection.Pass) != (cells == good) {
				t.Errorf("taught from %s, got %s for %s", good, j.Verdict, cells)
			}
		}
	}
	req := dividedRequest(t, text, 8, func(n int) image.Image {
		if n == 7 {
			return strip(n, "---") // Slip a defective part in among the good parts. Training must leave it out.
		}
		return strip(n, "o--")
	})
	files, _ := filesOf(t, must(trainSmall(t.Context(), req)))
	check(files, "o--", "---", "oo-", "--o")

	// Teach again with added good images whose third cell is white ("w"), as if overexposed. The model must still detect
	// wrong content in the first cell.
	var kept []GoodImage
	for im := range req.Good {
		kept = append(kept, im)
	}
	for im := range dividedRequest(t, text, 2, func(n int) image.Image { return strip(50+n, "o-w") }).Good {
		im.Added = true
		kept = append(kept, im)
	}
	req.Good = readable(kept)
	files, _ = filesOf(t, must(trainSmall(t.Context(), req)))
	check(files, "o-w", "--w", "w-w")

	model := &models.Model{Manifest: must(models.ParseManifest("", files[models.ManifestFile]))}
	finer := must(recipe.Parse("", []byte(dividedRecipe("300, 100", "0, 0, 300, 100", 1, 4)), nil))
	if err := inference.CheckRecipe(finer.ForTool("t"), model); err == nil || !strings.Contains(err.Error(), "r1c4") {
		t.Errorf("a cell that was not taught: got %v", err)
	}
}
