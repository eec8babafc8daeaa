//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/synthetic/assembly"
)

// The model's input has 128 px, so the engine decodes a JPEG of 960 px at a quarter of its size.
func TestStatedScaleGivesOneSharpnessInEveryFormat(t *testing.T) {
	if testing.Short() {
		t.Skip("draws a part, and loads a model")
	}
	file := asJPEG(t, drawDim(t, assembly.Part{Seed: 3}))
	decoded, err := jpeg.Decode(bytes.NewReader(file))
	pixels, isGrey := decoded.(*image.Gray)
	if !isGrey {
		t.Fatalf("got %T, %v; want a grey image", decoded, err)
	}
	imageOf := func(format inspection.ImageFormat, data []byte) inspection.Image {
		return inspection.Image{Format: format, Data: inspection.NewBuffer(nil, data)}
	}
	e := newEngine(t, newORT(t), glareModels(t))
	const (
		model = "model: scaled\nclasses: {anomaly: {reject_at: 0.98}}\n"
		tools = "regions: [{name: a, tool: lit, box: [260, 470, 290, 500]}]\ntools: {lit: {brightness: {min: 1}}}\n"
	)
	inspect := func(checks, scale string, im inspection.Image) (inspection.Judgement, error) {
		const format = "name: open\nbudget: 1m\nkeep: {reduced: true}\nimage: {size: [960, 960], min_sharpness: 1%s}\n%s"
		r, err := recipe.Parse("", fmt.Appendf(nil, format, scale, checks), nil)
		if err != nil {
			t.Fatal(err)
		}
		job := prepareRecipe(t, e, r)(jobOf(1, nil))
		job.Frame.Image = im
		return e.Inspect(t.Context(), job)
	}
	passed := func(checks, scale string, im inspection.Image) inspection.Judgement {
		j, err := inspect(checks, scale, im)
		if err != nil || j.Verdict != inspection.Pass {
			t.Fatalf("%s%s: got %v (%s), %v; want PASS", im.Format, scale, j.Verdict, j.Detail, err)
		}
		return j
	}
	asJPEG, asRaw := imageOf(inspection.FormatJPEG, file), codetest.Raw(pixels)
	for _, n := range []int{1, 2, 4, 8} {
		scale := fmt.Sprint(", sharpness_scale: ", n)
		raw := passed(model, scale, asRaw)
		kept := imageOf(inspection.FormatReduced, raw.Reduced)
		for name, j := range map[string]inspection.Judgement{
			"JPEG":    passed(model, scale, asJPEG),
			"PNG":     passed(model, scale, imageOf(inspection.FormatPNG, asPNG(t, pixels))),
			"reduced": passed(model, scale, kept),
			"tools":   passed(tools, scale, asJPEG),
		} {
			if math.Abs(j.Facts.Sharpness/raw.Facts.Sharpness-1) > 0.03 || j.Facts.SharpnessScale != n {
				t.Errorf("%s at scale %d: got %+v, want the sharpness %.1f", name, n, *j.Facts, raw.Facts.Sharpness)
			}
		}
		if _, err := inspect(model, ", sharpness_scale: 3", kept); !errors.Is(err, inspection.ErrReduced) {
			t.Errorf("an image that was kept at scale %d: got %v, want no judgement at another scale", n, err)
		}
	}
	for n, im := range map[int]inspection.Image{4: asJPEG, 1: asRaw} {
		want := passed(model, fmt.Sprint(", sharpness_scale: ", n), im).Facts
		if got := passed(model, "", im).Facts; *got != *want {
			t.Errorf("%s without a stated scale: got %+v, want %+v", im.Format, *got, *want)
		}
	}
}
