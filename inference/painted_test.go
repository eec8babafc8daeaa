//go:build gocv_specific_modules

package inference_test

import (
	"errors"
	"image"
	"image/color"
	"image/draw"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
)

func TestOnlyASurfaceModelSeesAPaintedBackground(t *testing.T) {
	if testing.Short() {
		t.Skip("loads a model")
	}
	pin := func(glare image.Rectangle) *image.Gray {
		im := image.NewGray(image.Rect(0, 0, 400, 256))
		fill := func(r image.Rectangle, grey byte) {
			draw.Draw(im, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
		}
		fill(im.Rect, 30)
		fill(image.Rect(40, 100, 340, 130), 130)
		fill(image.Rect(40, 80, 120, 150), 130)
		fill(glare, 255)
		return im
	}
	const (
		painted = "reference: {folder: t, align: silhouette, paint_background: true}\nkeep: {reduced: true}\n"
		model   = "model: glare\nclasses: {anomaly: {reject_at: 0.98}}\n"
		// The brightness check passes only if it sees the chip.
		tools = `tools: {t: {model: glare, classes: {anomaly: {reject_at: 0.98}}}, lit: {brightness: {min: 200}},
  dim: {brightness: {min: 100}}}
regions: [{name: a, tool: t, box: [180, 90, 260, 190]}, {name: b, tool: lit, box: [204, 154, 212, 162]},
  {name: c, tool: dim, box: [204, 104, 212, 112]}]
`
	)
	chip := codetest.Raw(pin(image.Rect(200, 150, 216, 166)))
	e := newEngine(t, newORT(t), glareModels(t))
	parse := func(text string) *inspection.Recipe { return parseWithTemplate(t, text, pin(image.Rectangle{})) }
	judge := func(text string, im inspection.Image) (inspection.Judgement, error) {
		job := prepareRecipe(t, e, parse(text))(jobOf(1, nil))
		job.Frame.Image = im
		return e.Inspect(t.Context(), job)
	}
	want := func(verdict inspection.Verdict, text string, im inspection.Image) inspection.Image {
		t.Helper()
		j, err := judge(text, im)
		if err != nil || j.Verdict != verdict || verdict != inspection.Pass && j.Reduced != nil {
			t.Fatalf("%s: got %v (%s) and %v, want %v", text, j.Verdict, j.Detail, err, verdict)
		}
		return inspection.Image{Format: inspection.FormatReduced, Data: inspection.NewBuffer(nil, j.Reduced)}
	}
	want(inspection.Fail, painted+model, codetest.Raw(pin(image.Rect(200, 107, 216, 123))))
	want(inspection.Pass, painted+model+"tiling: {size: [128, 128], overlap: 16}\n", chip)
	var kept inspection.Image
	for _, text := range []string{painted + model, painted + tools} {
		older := strings.Replace(text, ", paint_background: true", "", 1)
		want(inspection.Fail, older, chip)
		kept = want(inspection.Pass, text, chip)
		want(inspection.Pass, text, kept)
		if _, err := judge(older, kept); !errors.Is(err, inspection.ErrReduced) {
			t.Errorf("got %v, want a painted copy to be refused by a recipe that sees the belt", err)
		}
	}
	if _, err := judge(
		painted+strings.Replace(tools, "180, 90, 260, 190", "204, 104, 212, 112", 1),
		kept,
	); !errors.Is(
		err,
		inspection.ErrReduced,
	) {
		t.Errorf("got %v, want no verdict on a stored window, which cannot be painted", err)
	}

	beside := parse(painted + strings.Replace(tools, "180, 90,", "180, 150,", 1))
	if _, err := e.Prepare(t.Context(), beside); err == nil || !strings.Contains(err.Error(), "beside the part") {
		t.Errorf("got %v, want a region that is all painted to be refused", err)
	}

	// Learning gets the painted input of a reduced image, and nothing else does.
	cutter, err := locate.NewCutter(parse(painted + tools).Reference)
	if err != nil {
		t.Fatal(err)
	}
	defer cutter.Close()
	for _, isPainted := range []bool{true, false} {
		crops, _, err := cutter.SurfaceCrops(kept, "", isPainted, image.Rect(180, 90, 260, 190))
		if err != nil {
			t.Fatal(err)
		}
		if crop, err := reduced.Parse(crops[0].Data.Bytes()); err != nil || len(crop.Patches) == 1 != isPainted {
			t.Errorf("painted is %t: got the wrong inputs, or the error %v", isPainted, err)
		}
	}
}
