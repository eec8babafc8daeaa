//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"testing"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// windowJob returns a job for a window of 600 x 400 px, whose part lies in the top left corner of 240 x 120 px.
func windowJob(
	t *testing.T,
	e *inference.Engine,
	checks string,
	picture *image.Gray,
	isCut bool,
	neighbours ...inspection.Box,
) inspection.Job {
	t.Helper()
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	window := inspection.BeltWindow{Part: inspection.Box{X2: 240, Y2: 120}, Cut: isCut}
	marked, err := inspection.MarkWindow(file.Bytes(), window, neighbours...)
	if err != nil {
		t.Fatal(err)
	}
	const head = "name: open\nbudget: 1s\nimage: {size: [600, 400]}\nkeep: {reduced: true}\n"
	r, err := recipe.Parse("", []byte(head+checks), nil)
	if err != nil {
		t.Fatal(err)
	}
	job := prepareRecipe(t, e, r)(jobOf(1, nil))
	job.Frame.Image = inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, marked)}
	return job
}

func reducedImage(file []byte) inspection.Image {
	return inspection.Image{Format: inspection.FormatReduced, Data: inspection.NewBuffer(nil, file)}
}

func TestNeighboursCodeNeverGivesTheSerial(t *testing.T) {
	if testing.Short() {
		t.Skip("starts an engine")
	}
	const checks = "regions: [{name: mark, tool: serial, box: [0, 0, 360, 120]}]\n" +
		"tools: {serial: {code: {format: datamatrix}, sets: serial}}\n"
	mark := func(text string, x float64) codetest.Mark { return codetest.Mark{Text: text, X: x, Y: 60, ModulePx: 4} }
	own, inside, outside := mark("OWN", 60), mark("INSIDE", 180), mark("OUTSIDE", 300)
	overlapping := []inspection.Box{{X1: 120, X2: 360, Y2: 120}}
	e := newEngine(t, newORT(t), glareModels(t))
	for name, c := range map[string]struct {
		marks      []codetest.Mark
		neighbours []inspection.Box
		want       string
	}{
		"beside a neighbour":          {[]codetest.Mark{own, outside}, nil, "PASS OWN"},
		"no code, beside a neighbour": {[]codetest.Mark{outside}, nil, "FAIL "},
		"the boxes overlap":           {[]codetest.Mark{own, inside}, overlapping, "PASS OWN"},
		"no code, the boxes overlap":  {[]codetest.Mark{inside}, overlapping, "FAIL "},
		"no neighbour":                {[]codetest.Mark{inside}, nil, "PASS INSIDE"},
	} {
		job := windowJob(t, e, checks, codetest.Draw(t, 600, 400, c.marks...), false, c.neighbours...)
		for _, form := range []string{"window", "reduced copy"} {
			j, err := e.Inspect(t.Context(), job)
			if err != nil || len(j.Codes) != 1 {
				t.Fatalf("%s, %s: got the codes %v, %v", name, form, j.Codes, err)
			}
			if got := fmt.Sprint(j.Verdict, " ", j.Codes[0].Serial); got != c.want {
				t.Errorf("%s, %s: got %q (%s), want %q", name, form, got, j.Detail, c.want)
			}
			if j.Verdict != inspection.Pass { // A frame that did not pass is kept whole.
				break
			}
			job.Frame.Image = reducedImage(j.Reduced)
		}
	}
}

func TestForwardedWindowShowsOnlyItsPart(t *testing.T) {
	if testing.Short() {
		t.Skip("loads a model")
	}
	const checks = "model: glare\nclasses: {anomaly: {reject_at: 0.98}}\n"
	overlapping := inspection.Box{X1: 120, X2: 360, Y2: 120}
	e := newEngine(t, newORT(t), glareModels(t))
	for name, c := range map[string]struct {
		glareAt int
		isCut   bool
		want    inspection.Verdict
	}{
		"a bad part":              {20, false, inspection.Fail},
		"a defect in the overlap": {150, false, inspection.Fail},
		"a bad neighbour":         {280, false, inspection.Pass},
		"a cut part":              {280, true, inspection.Review},
	} {
		picture := codetest.Draw(t, 600, 400)
		draw.Draw(picture, image.Rect(c.glareAt, 30, c.glareAt+60, 90), image.White, image.Point{}, draw.Src)
		job := windowJob(t, e, checks, picture, c.isCut, overlapping)
		forwarded, err := e.Reduce(t.Context(), job)
		if err != nil {
			t.Fatal(err)
		}
		for _, job.Frame.Image = range []inspection.Image{job.Frame.Image, reducedImage(forwarded.Image)} {
			if j, err := e.Inspect(t.Context(), job); err != nil || j.Verdict != c.want {
				t.Errorf(
					"%s as %v: got %v (%s), %v, want %v",
					name,
					job.Frame.Image.Format,
					j.Verdict,
					j.Detail,
					err,
					c.want,
				)
			}
		}
	}
}
