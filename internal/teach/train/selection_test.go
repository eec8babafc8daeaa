package train

import (
	"image"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

func trainFine(t *testing.T, req Request) *Model {
	t.Helper()
	if testing.Short() {
		t.Skip("trains a model")
	}
	req.Grade = graph.Fine
	req.Backbone = graphtest.Backbone(t)
	return must(trainSmall(t.Context(), req))
}

// heatmapOf runs the float graph on an image of the input's size, and returns each patch's score.
func heatmapOf(t *testing.T, m *Model, im *image.NRGBA) (heat []float32) {
	t.Helper()
	return must(runModel(t.Context(), Config{}, m.Graph, []*image.NRGBA{im}))[0][1].Data
}

func TestGraphScoresSelectedAndDroppedPatchesAsTeachingDoes(t *testing.T) {
	m := trainFine(t, Request{Good: readable(append(covers(t, 8), cover(t, 50, parts.MissingPlate)))})
	outlier := m.Images[8]
	if !outlier.Excluded || !graph.SelectsPatches(m.Graph) {
		t.Fatal("want a model that selects patches, and has not learned the last image")
	}
	for p, got := range heatmapOf(t, m, outlier.Resized) {
		if math.Abs(float64(got)-outlier.heat[p]) > 2e-3 {
			t.Errorf("patch %d: the graph scores %.4f, teaching %.4f", p, got, outlier.heat[p])
		}
	}
	// All patches of a taught image are in the early bank, but most of those that it selects are not in the late bank.
	if got := slices.Max(heatmapOf(t, m, m.Images[0].Resized)); got > 0.01 {
		t.Errorf("a taught image scores %.3f, want 0", got)
	}
}

// grain draws a grey surface of the smallest input size. amplitude returns the strength of the noise at a pixel.
func grain(seed int, amplitude func(image.Point) float64) *image.NRGBA {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	im := image.NewNRGBA(image.Rect(0, 0, graph.MinSide, graph.MinSide))
	for i := range len(im.Pix) / 4 {
		grey := byte(128 + amplitude(image.Pt(i%graph.MinSide, i/graph.MinSide))*(2*random.Float64()-1))
		copy(im.Pix[4*i:], []byte{grey, grey, grey, 255})
	}
	return im
}

// The excluded area fills the whole selection, so the defect does not go through the late layers.
func TestDefectIsCalledBesideAnUnfamiliarExcludedThird(t *testing.T) {
	surface := func(seed int, excluded, defect float64) *image.NRGBA {
		return grain(seed, func(p image.Point) float64 {
			switch {
			case p.X < 48:
				return excluded
			case p.In(image.Rect(96, 48, 112, 64)):
				return defect
			}
			return 12
		})
	}
	var good []GoodImage
	for i := range 12 {
		good = append(good, asPNG(t, strconv.Itoa(i), surface(i, 12, 12)))
	}
	m := trainFine(t, Request{Options: Options{DryRun: true}, Good: readable(good)})
	const text = `{name: a, model: a, classes: {'*': {review_at: 0.6}}, budget: 1m, image: {size: [128, 128]},
regions: [{name: label, kind: exclude, box: [0, 0, 64, 128]}]}`
	inspect := inspector(t, text, m.Files())
	for defect, want := range map[float64]inspection.Verdict{12: inspection.Pass, 26: inspection.Review} {
		if j := inspect(asPNG(t, "", surface(99, 45, defect)).Image); j.Verdict != want {
			t.Errorf("a spot of the amplitude %g: got %v with %+v, want %v", defect, j.Verdict, j.Defects, want)
		}
	}
}

func TestBadPartsKeepAllPatchesAndTheProposalSaysSo(t *testing.T) {
	req := Request{Options: Options{DryRun: true}, Good: readable(covers(t, 5))}
	selecting := trainFine(t, req).Files()
	for i := range MinDefects {
		req.Defects = append(req.Defects, withoutPlate(t, 50+i))
	}
	labelled := trainFine(t, req).Files()
	withInt8 := map[string][]byte{models.GraphFile: selecting[models.GraphFile], graph.Int8File: {1}}
	standard := map[string][]byte{}
	for i, c := range []struct {
		active, proposed map[string][]byte
		want             string
	}{
		{selecting, labelled, "learned from bad parts"},
		{standard, selecting, "grade fine"},
		{withInt8, selecting, "no int8 graph"},
		{labelled, labelled, ""},
		{labelled, selecting, ""},
		{withInt8, standard, ""},
	} {
		if got := SlowdownNote(c.active, c.proposed); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("case %d: got the note %q, want %q", i, got, c.want)
		}
	}
}

// Each cell has its own early and late banks, and the int8 graph has its own folded weights and its own selection.
func TestBothGraphsOfADividedModelAgree(t *testing.T) {
	t.Run("fine", func(t *testing.T) { testDividedModel(t, trainFine) })
	t.Run("multiscale", func(t *testing.T) { testDividedModel(t, trainMultiscale) })
}

func testDividedModel(t *testing.T, train func(*testing.T, Request) *Model) {
	surface := func(seed int, roughSpot image.Rectangle) image.Image {
		return grain(seed, func(p image.Point) float64 {
			if p.X >= 80 || p.In(roughSpot) {
				return 60
			}
			return 20
		})
	}
	text := dividedRecipe("128, 128", "0, 0, 128, 128", 1, 2)
	m := train(t, dividedRequest(t, text, 10, func(n int) image.Image { return surface(n, image.Rectangle{}) }))
	files, _ := filesOf(t, m)
	if files[graph.Int8File] == nil {
		t.Fatalf("the version has no int8 graph, whose scores differ by %.3f", m.Int8Deviation)
	}
	files[models.ManifestFile] = models.WithoutSections(files[models.ManifestFile], "variants")
	for _, file := range []string{models.GraphFile, graph.Int8File} {
		files[models.GraphFile] = files[file]
		inspect := inspector(t, text, files)
		// A rough surface is good only in the right cell.
		for _, spot := range []image.Rectangle{{}, image.Rect(8, 32, 40, 96)} {
			if j := inspect(asPNG(t, "", surface(1, spot)).Image); (j.Verdict == inspection.Pass) != spot.Empty() {
				t.Errorf("%s, a rough spot at %v: got %s with %+v", file, spot, j.Verdict, j.Defects)
			}
		}
	}
}

func TestFoldedInt8LayersGiveTheFloatFeatures(t *testing.T) {
	tr := trainer{rt: newRuntime(t), parts: []int{0}}
	tr.set.images = []*image.NRGBA{grain(1, func(p image.Point) float64 { return float64(p.X) })}
	e := graph.Extractor{Size: graph.SizeFor(1, graph.MinSide), DINO: must(graph.ReadDINO(graphtest.Backbone(t)))}
	exact := must(tr.extract(t.Context(), e, func() {}))[graph.LateMap]
	e.Int8 = true
	rounded := must(tr.extract(t.Context(), e, func() {}))[graph.LateMap]
	for p := range exact.patches {
		if d := cosineDistance(dot(exact.patch(p), rounded.patch(p))); !(d < 0.005) {
			t.Fatalf("patch %d differs by a cosine distance of %.4f", p, d)
		}
	}
	if file := must(e.Features()); !onnx.Int8CannotSaturate(file, must(onnx.Read(file))) {
		t.Error("the int8 graph does not get the fast kernels")
	}
}
