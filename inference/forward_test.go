//go:build gocv_specific_modules

package inference_test

import (
	"image"
	"image/color"
	"image/draw"
	"reflect"
	"testing"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

// drawPin draws a striped pin with a head on a dark belt. The stripes are finer than a model's input, so a resized
// image has another mean than the rows that the engine samples.
func drawPin(length int, grey byte, glare bool) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, 1000, 700))
	fill := func(r image.Rectangle, grey byte) {
		draw.Draw(im, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
	}
	fill(im.Rect, 30)
	if length > 0 {
		fill(image.Rect(100, 300, 100+length, 400), grey)
		fill(image.Rect(100, 240, 340, 460), grey)
		for y := 250; y < 450; y += 2 {
			fill(image.Rect(110, y, 330, y+1), grey-grey/4)
		}
	}
	if glare {
		fill(image.Rect(200, 320, 250, 370), 255)
	}
	return im
}

func TestReducedFrameGetsTheJudgementOfTheWholeFrame(t *testing.T) {
	if testing.Short() {
		t.Skip("loads a model")
	}
	const (
		model   = "model: lit\nclasses: {anomaly: {reject_at: 0.98}}\n"
		painted = "reference: {folder: t, align: silhouette, paint_background: true}\n"
		plain   = "reference: {folder: t, align: silhouette, paint_background: false}\n"
		regions = "tools: {t: {model: lit, classes: {anomaly: {reject_at: 0.98}}}}\n" +
			"regions: [{name: head, tool: t, box: [100, 240, 340, 460]}, {name: tip, tool: t, box: [600, 310, 660, 390]},\n" +
			"  {name: neck, tool: t, box: [120, 260, 500, 440]}]\n"
	)
	good := drawPin(700, 170, false)
	e := newEngine(t, newORT(t), glareModels(t))
	jobFor := func(t *testing.T, text string, im inspection.Image) inspection.Job {
		t.Helper()
		r, err := recipe.Parse("", []byte("name: open\nbudget: 1s\nreport_at: 0.1\n"+text), nil)
		if err != nil || r.Reference.Align != inspection.AlignNone {
			r = parseWithTemplate(t, "report_at: 0.1\n"+text, good)
		}
		job := prepareRecipe(t, e, r)(jobOf(1, nil))
		job.Frame.Image = im
		return job
	}
	judge := func(t *testing.T, job inspection.Job) inspection.Judgement {
		t.Helper()
		j, err := e.Inspect(t.Context(), job)
		if err != nil {
			t.Fatal(err)
		}
		return j
	}
	for name, c := range map[string]struct {
		text    string
		locates bool
	}{
		"whole frame":     {model, false},
		"fixed regions":   {regions, false},
		"painted part":    {painted + model, true},
		"located regions": {plain + regions, true},
		"painted regions": {painted + regions, true},
	} {
		for part, im := range map[string]inspection.Image{
			"good":      codetest.Raw(good),
			"coloured":  tinted(good),
			"bad":       codetest.Raw(drawPin(700, 170, true)),
			"dim":       codetest.Raw(drawPin(700, 125, false)),
			"misshapen": codetest.Raw(drawPin(800, 170, false)),
			"missing":   codetest.Raw(drawPin(0, 0, false)),
		} {
			t.Run(name+", "+part, func(t *testing.T) {
				job := jobFor(t, c.text, im)
				want := judge(t, job)
				if isDim := part == "dim"; isDim && want.LightingNote == "" {
					t.Fatalf("the whole frame has no note on its lighting: %q", want.Detail)
				}
				expected, _ := e.ForecastReduction(job)
				made, err := e.Reduce(t.Context(), job)
				if isMisshapen := c.locates && part == "misshapen"; isMisshapen != (err != nil) {
					t.Fatalf("got %v, want an error only for a misshapen part", err)
				} else if isMisshapen {
					return
				}
				if isMissing := c.locates && part == "missing"; isMissing != (made.Judgement != nil) {
					t.Fatalf("got %+v, want a judgement only for a missing part", made.Judgement)
				}
				got := made.Judgement
				if got == nil {
					if size := len(made.Image); size > expected*5/4 || size < expected*3/4 {
						t.Errorf("the image has %d bytes, and the forecast was %d", size, expected)
					}
					data := inspection.NewBuffer(nil, made.Image)
					job.Frame.Image = inspection.Image{Format: inspection.FormatReduced, Data: data}
					got = new(judge(t, job))
				}
				for _, j := range []*inspection.Judgement{got, &want} {
					j.Timings = inspection.Timings{}
					j.At = time.Time{}
				}
				if !reflect.DeepEqual(*got, want) {
					t.Errorf("got\n%+v, want\n%+v", *got, want)
				}
			})
		}
	}
	job := jobFor(t, model, codetest.Raw(good))
	job.Frame.Key.Line = "only-reduces"
	if _, err := e.Reduce(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	poll.UntilTrue(t, "reducing is charged to the frame's line", func() bool {
		return e.Usage().BusyFor[backend.CPU][job.Frame.Key.Line] > 0
	})
	for name, text := range map[string]string{
		"tiles":        model + "tiling: {size: [512, 512], overlap: 64}\n",
		"another tool": "tools: {t: {brightness: {min: 1}}}\nregions: [{name: lamp, tool: t, box: [0, 0, 50, 50]}]\n",
	} {
		job := jobFor(t, text, codetest.Raw(good))
		bytes, _ := e.ForecastReduction(job)
		if _, err := e.Reduce(t.Context(), job); err == nil || bytes != 0 {
			t.Errorf("%s: got %d bytes and %v, want the frame to travel whole", name, bytes, err)
		}
	}
}
