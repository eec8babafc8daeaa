package train

import (
	"bytes"
	"image"
	"image/draw"
	"image/png"
	"math"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/models"
)

// recoloured returns a copy of im in which each pixel's red, green and blue are multiplied by their gains.
func recoloured(im image.Image, gains func(at image.Point, rgb []uint8) [3]float64) *image.NRGBA {
	out := image.NewNRGBA(im.Bounds())
	draw.Draw(out, out.Rect, im, image.Point{}, draw.Src)
	for i := range len(out.Pix) / 4 {
		rgb := out.Pix[4*i:][:3]
		for c, gain := range gains(image.Pt(i%out.Rect.Dx(), i/out.Rect.Dx()), rgb) {
			rgb[c] = uint8(min(math.Round(gain*float64(rgb[c])), 255))
		}
	}
	return out
}

func tinted(im image.Image, red, green, blue float64) *image.NRGBA {
	return recoloured(im, func(image.Point, []uint8) [3]float64 { return [3]float64{red, green, blue} })
}

// stained draws a beige part, which is pink within the given area.
func stained(number int, area image.Rectangle) *image.NRGBA {
	return recoloured(blotches(number, 4), func(at image.Point, _ []uint8) [3]float64 {
		if at.In(area) {
			return [3]float64{1.2, 0.7, 0.9}
		}
		return [3]float64{1.1, 0.95, 0.7}
	})
}

func beigeParts(t *testing.T) (good []GoodImage) {
	t.Helper()
	if testing.Short() {
		t.Skip("trains models")
	}
	for number := range 10 {
		good = append(good, asPNG(t, "", stained(number, image.Rectangle{})))
	}
	return good
}

func TestBothGraphsScoreAStainAsTeachingDoes(t *testing.T) {
	good := readable(beigeParts(t))
	stain := image.Rect(64, 16, 96, 48)
	bad := DefectImage{Image: asPNG(t, "", stained(50, stain)).Image}
	for _, grade := range []graph.Grade{graph.Standard, graph.Fine} {
		req := Request{
			Options:  Options{Grade: grade},
			Good:     good,
			Defects:  []DefectImage{bad},
			Backbone: graphtest.Backbone(t),
		}
		req.Colour = models.ColourIgnored
		req.DryRun = true
		without := must(trainSmall(t.Context(), req)).Defects[0].Score
		req.Colour = models.ColourCompared
		// The stand-in for DINOv2 has random weights, which int8 distorts even without colour.
		req.DryRun = grade == graph.Fine
		m := must(trainSmall(t.Context(), req))
		want := m.Defects[0].Score
		var exact, rounded []float64
		if req.DryRun {
			exact = engineScores(t, m.Files(), []inspection.Image{bad.Image})
			rounded = exact
		} else {
			exact, rounded = judge(t, m.Files(), bad.Image)
		}
		if want < without+0.03 || math.Abs(exact[0]-want) > 5e-4 || math.Abs(rounded[0]-want) > 0.015 {
			t.Errorf("%s: the stain scores %.4f in teaching, %.4f in float, %.4f in int8, and %.4f without colour",
				grade, want, exact[0], rounded[0], without)
		}
		heat := heatmapOf(t, m, m.Defects[0].Resized)
		peak := slices.Index(heat, slices.Max(heat))
		const columns = graph.MinSide / graph.Stride
		if at := image.Pt(peak%columns, peak/columns).Mul(graph.Stride); !at.In(stain) {
			t.Errorf("%s: the heatmap peaks at %v, want a place in %v", grade, at, stain)
		}
	}
}

func TestColourOfAnIgnoredAreaDoesNotCount(t *testing.T) {
	req := Request{Options: Options{Colour: models.ColourCompared, DryRun: true}, Good: readable(beigeParts(t))}
	req.Ignore = []inspection.Box{{X2: 40, Y2: 40}}
	m := must(trainSmall(t.Context(), req))
	clean := heatmapOf(t, m, stained(50, image.Rectangle{}))
	if !slices.Equal(clean, heatmapOf(t, m, stained(50, image.Rect(0, 0, 40, 40)))) {
		t.Error("a stain in the ignored area changes the heatmap")
	}
}

func TestEachCellHasItsOwnColour(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	left := image.Rect(0, 0, 64, 128)
	text := dividedRecipe("128, 128", "0, 0, 128, 128", 1, 2)
	req := dividedRequest(t, text, 6, func(n int) image.Image { return stained(n, left) })
	req.Colour = models.ColourCompared
	inspect := inspector(t, text, must(trainSmall(t.Context(), req)).Files())
	for area, want := range map[image.Rectangle]inspection.Verdict{left: inspection.Pass, {}: inspection.Review} {
		if j := inspect(asPNG(t, "", stained(0, area)).Image); j.Verdict != want {
			t.Errorf("a part that is pink in %v got %s, want %s", area, j.Verdict, want)
		}
	}
}

func TestGreyImagesGiveAModelWithoutColour(t *testing.T) {
	if testing.Short() {
		t.Skip("trains models")
	}
	good := readable([]GoodImage{surface(t, 0, ""), surface(t, 1, ""), surface(t, 2, "")})
	before := must(trainSmall(t.Context(), Request{Options: Options{DryRun: true}, Good: good}))
	m := must(
		trainSmall(t.Context(), Request{Options: Options{DryRun: true, Colour: models.ColourCompared}, Good: good}),
	)
	if m.Colour != "" || !bytes.Equal(m.Graph, before.Graph) {
		t.Errorf("grey images give another graph, or the colour %q", m.Colour)
	}
}

func TestDefectHeadDoesNotHideAnotherColour(t *testing.T) {
	if testing.Short() {
		t.Skip("trains a model")
	}
	part := func(number int, class string, green float64) GoodImage {
		grey := surface(t, number, class)
		return asPNG(t, grey.Name, tinted(must(png.Decode(bytes.NewReader(grey.Image.Data.Bytes()))), 1.1, green, 0.7))
	}
	req := Request{Options: Options{Colour: models.ColourCompared}}
	var good []GoodImage
	for n := range 16 {
		good = append(good, part(n, "", 0.95))
		req.Defects = append(req.Defects, DefectImage{Image: part(100+n, "crack", 0.95).Image})
	}
	req.Good = readable(good)
	m := must(trainSmall(t.Context(), req))
	c := m.float.scorers[0].DefectHead
	if c == nil {
		t.Fatal("the model has no defect head")
	}
	pinkish := part(0, "", 0.75)
	exact, rounded := judge(t, m.Files(), pinkish.Image)
	c.Colour = 0
	m.Graph = must(m.float.at(m.Threshold))
	without, _ := judge(t, m.Files(), pinkish.Image)
	if exact[0] < ProposedScore || math.Abs(exact[0]-rounded[0]) > 0.02 || without[0] >= ProposedScore {
		t.Errorf("got %.3f in float and %.3f in int8, and %.3f without the extra weight", exact, rounded, without)
	}
}
