//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"math"
	"reflect"
	"slices"
	"strconv"
	"testing"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
)

// tiles splits a large board into 640 px tiles, the size on which the bundled model was trained.
var tiles = inspection.Tiling{Width: 640, Height: 640, Overlap: 128}

// callThreshold is the score from which a defect counts as found. It equals the demo recipe's threshold.
const callThreshold = 0.3

// bigBoard draws a board with the given number of defects.
func bigBoard(t testing.TB, w, h, defects int) synthetic.Pair {
	t.Helper()
	spec := synthetic.Default()
	spec.Product = 31
	spec.Seed = 7
	spec.Width = w
	spec.Height = h
	spec.Defects = defects
	pair, err := synthetic.Render(spec)
	if err != nil {
		t.Fatal(err)
	}
	return pair
}

func asPNG(t testing.TB, im image.Image) []byte {
	t.Helper()
	var b bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&b, im); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func templateOf(t testing.TB, key string, im image.Image) inspection.Template {
	t.Helper()
	return inspection.Template{Key: key, Path: key + ".png", Format: inspection.FormatPNG, Data: asPNG(t, im)}
}

// boardRecipe returns a recipe for rendered boards, with tiling enabled.
func boardRecipe(templates ...inspection.Template) *inspection.Recipe {
	r := openRecipe("pcb-pair", 0.05)
	r.Tiling = tiles
	r.Reference = inspection.ReferenceSpec{
		Templates:  map[string]inspection.Template{},
		Align:      inspection.AlignTranslation,
		MaxShiftPx: 6,

		UnseenMarginPx: new(6.0),
	}
	for _, tpl := range templates {
		r.Digest += tpl.Key
		r.Reference.Templates[tpl.Key] = tpl
	}
	return r
}

// rawJob returns a job that contains im as raw pixels.
func rawJob(seq uint64, im *image.Gray) inspection.Job {
	j := jobOf(seq, nil)
	j.Frame.Image = inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       im.Rect.Dx(),
		Height:      im.Rect.Dy(),
		Stride:      im.Stride,
		Data:        inspection.NewBuffer(nil, im.Pix[:im.Stride*(im.Rect.Dy()-1)+im.Rect.Dx()]),
	}
	return j
}

// pngJob returns a job that contains im encoded as PNG.
func pngJob(t testing.TB, seq uint64, im *image.Gray) inspection.Job {
	t.Helper()
	j := jobOf(seq, asPNG(t, im))
	j.Frame.Image.Format = inspection.FormatPNG
	return j
}

// crop copies a part of an image.
func crop(im *image.Gray, r image.Rectangle) *image.Gray {
	out := image.NewGray(image.Rect(0, 0, r.Dx(), r.Dy()))
	for y := range r.Dy() {
		copy(out.Pix[y*out.Stride:(y+1)*out.Stride], im.Pix[im.PixOffset(r.Min.X, r.Min.Y+y):])
	}
	return out
}

// cropAround returns a tile-sized rectangle centred on b, moved if necessary to stay inside the image.
func cropAround(b image.Rectangle, of image.Rectangle) image.Rectangle {
	x := min(max((b.Min.X+b.Max.X-tiles.Width)/2, 0), of.Dx()-tiles.Width)
	y := min(max((b.Min.Y+b.Max.Y-tiles.Height)/2, 0), of.Dy()-tiles.Height)
	return image.Rect(x, y, x+tiles.Width, y+tiles.Height)
}

// countMatches counts the defects that match a planted defect. A match has the same class, reaches callThreshold, and
// has an IoU of at least 0.5.
func countMatches(ds []inspection.Defect, planted synthetic.Defect, at image.Point) int {
	n := 0
	for _, d := range ds {
		b := inspection.Box{
			X1: float64(planted.Box.Min.X - at.X),
			Y1: float64(planted.Box.Min.Y - at.Y),
			X2: float64(planted.Box.Max.X - at.X),
			Y2: float64(planted.Box.Max.Y - at.Y),
		}
		w := min(d.Box.X2, b.X2) - max(d.Box.X1, b.X1)
		h := min(d.Box.Y2, b.Y2) - max(d.Box.Y1, b.Y1)
		if d.Class != planted.Class || d.Score < callThreshold || w <= 0 || h <= 0 {
			continue
		}
		if shared := w * h; shared >= 0.5*(d.Box.W()*d.Box.H()+b.W()*b.H()-shared) {
			n++
		}
	}
	return n
}

// acrossSeam reports whether a border of some tile runs through a box.
func acrossSeam(g tiling.Grid, b image.Rectangle) bool {
	return slices.ContainsFunc(g.Tiles, func(r image.Rectangle) bool { return b.Overlaps(r) && !b.In(r) })
}

// boardStats counts the defects found by two methods: tiling the whole board, and, as a baseline, inspecting a crop
// around each defect. To save time, the baseline skips some crops and counts their defects as found.
type boardStats struct {
	planted, across           int
	found, twice, acrossFound int
	inCrops, acrossInCrops    int
	crops, falseCalls         int
}

func (f boardStats) String() string {
	return fmt.Sprintf(
		"%d defects, %d across a seam; found in tiles %d (%d across), of them twice %d, "+
			"in single crops at most %d (%d across, %d judged); %d false calls",
		f.planted,
		f.across,
		f.found,
		f.acrossFound,
		f.twice,
		f.inCrops,
		f.acrossInCrops,
		f.crops,
		f.falseCalls,
	)
}

// evaluateBoard counts how many of the board's real defects appear in `whole`, the result of a tiled inspection. For
// comparison, it also inspects a crop around each defect. To save time, it skips most crops if the tiled inspection
// missed nothing.
func evaluateBoard(t testing.TB, e *inference.Engine, pair synthetic.Pair, whole inspection.Judgement) boardStats {
	t.Helper()
	g, err := tiling.NewGrid(tiles, pair.Test.Rect.Dx(), pair.Test.Rect.Dy())
	if err != nil {
		t.Fatal(err)
	}
	missed := slices.ContainsFunc(pair.Defects,
		func(d synthetic.Defect) bool { return countMatches(whole.Defects, d, image.Point{}) == 0 })
	f := boardStats{planted: len(pair.Defects)}
	for i, d := range pair.Defects {
		n := countMatches(whole.Defects, d, image.Point{})
		one := 1
		if missed || i < 5 {
			at := cropAround(d.Box, pair.Test.Rect)
			r := boardRecipe(templateOf(t, "top", crop(pair.Template, at)))
			r.Digest += strconv.Itoa(i)
			one = min(countMatches(judge(t, e, r, rawJob(uint64(i+1), crop(pair.Test, at))).Defects, d, at.Min), 1)
			f.crops++
		}
		f.found += min(n, 1)
		f.inCrops += one
		if n > 1 {
			f.twice++
			t.Logf("%s at %v is found %d times", d.Class, d.Box, n)
		}
		if acrossSeam(g, d.Box) {
			f.across++
			f.acrossFound += min(n, 1)
			f.acrossInCrops += one
		}
		if n != one {
			t.Logf("%s at %v: in tiles %d, in a crop %d", d.Class, d.Box, n, one)
		}
	}
	for _, d := range whole.Defects {
		matches := func(p synthetic.Defect) bool { return countMatches([]inspection.Defect{d}, p, image.Point{}) > 0 }
		if d.Score >= callThreshold && !slices.ContainsFunc(pair.Defects, matches) {
			f.falseCalls++
			t.Logf("false call: %s %.2f at %v", d.Class, d.Score, d.Box)
		}
	}
	return f
}

// check fails the test if tiled inspection found any defect twice, or if its recall is more than 0.5 percentage points
// below that of inspecting separate crops.
func (f boardStats) check(t testing.TB) {
	t.Helper()
	t.Log(f)
	if f.twice > 0 {
		t.Errorf("%d defects are found twice", f.twice)
	}
	if lost := f.inCrops - f.found; float64(lost) > 0.005*float64(f.planted) {
		t.Errorf("%d of %d defects are found in crops and not in tiles, want half a point of recall at most",
			lost, f.planted)
	}
	if f.across < f.planted/10 || f.acrossFound < f.acrossInCrops {
		t.Errorf(
			"of %d defects across a seam %d are found, %d in crops: want as many, and a tenth of all across a seam",
			f.across, f.acrossFound, f.acrossInCrops,
		)
	}
}

// Tiling a large board must find about as many defects as inspecting a crop around each defect. The board has 18 tiles
// and 200 defects, so the tolerance of 0.5 % allows one extra miss.
func TestTiledRecallMatchesCrops(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	e := newEngine(t, newORT(t), shippedModels(t))
	pair := bigBoard(t, 3200, 1600, 200)
	job := prepareRecipe(t, e, boardRecipe(templateOf(t, "top", pair.Template)))
	whole, err := e.Inspect(context.Background(), job(pngJob(t, 1, pair.Test)))
	if err != nil {
		t.Fatal(err)
	}
	if f := whole.Facts; f == nil || f.Width != 3200 || f.Height != 1600 || !f.Aligned ||
		math.Hypot(f.ShiftX-pair.ShiftX, f.ShiftY-pair.ShiftY) > 1 {
		t.Errorf("got facts %+v of a board that is shifted by (%.2f, %.2f)", f, pair.ShiftX, pair.ShiftY)
	}
	if tm := whole.Timings; tm.Queue <= 0 || tm.Decode <= 0 || tm.ComputeInput <= 0 || tm.ComputeInfer <= 0 ||
		tm.ComputeOutput <= 0 {
		t.Errorf("got timings %+v, want every step measured", tm)
	}
	evaluateBoard(t, e, pair, whole).check(t)
	fromRaw, err := e.Inspect(context.Background(), job(rawJob(2, pair.Test)))
	if err != nil || !reflect.DeepEqual(fromRaw.Defects, whole.Defects) {
		t.Errorf("the same pixels as raw bytes, in another order of tiles: got %d defects, %v; want the same %d",
			len(fromRaw.Defects), err, len(whole.Defects))
	}
}

// This test checks that tiling finds the defects on a 128-megapixel board. BenchmarkSmallFramesBesideLargeBoard
// measures how much such a board delays other frames.
func TestTiledRecallAt128Megapixels(t *testing.T) {
	if testing.Short() {
		t.Skip("judges 500 tiles")
	}
	e := newEngine(t, newORT(t), quickModels(t))
	pair := bigBoard(t, 16000, 8000, 1000)
	job := prepareRecipe(t, e, boardRecipe(templateOf(t, "top", pair.Template)))
	whole, err := e.Inspect(t.Context(), job(rawJob(1, pair.Test)))
	if err != nil {
		t.Fatal(err)
	}
	evaluateBoard(t, e, pair, whole).check(t)
}
