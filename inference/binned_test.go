//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"math"
	"testing"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
)

// largePin draws a textured pin of 1100 px. The glare is in the pin's coordinates.
func largePin(size image.Point, pose inspection.Pose, glare image.Rectangle) *image.Gray {
	im := image.NewGray(image.Rectangle{Max: size})
	for i := range im.Pix {
		x, y := i%size.X, i/size.X
		at := pose.ToTemplate(inspection.Point{X: float64(x), Y: float64(y)})
		switch p := image.Pt(int(at.X), int(at.Y)); {
		case p.In(glare):
			im.Pix[i] = 255
		case p.In(image.Rect(100, 280, 1200, 420)), p.In(image.Rect(100, 200, 400, 500)):
			im.Pix[i] = uint8(120 + p.X*p.Y%31)
		default:
			im.Pix[i] = 30
		}
	}
	return im
}

// taughtInput returns the pixels from which teaching would learn an area of a frame.
func taughtInput(t *testing.T, r *inspection.Recipe, frame inspection.Image, area image.Rectangle, binned bool) []byte {
	t.Helper()
	cutter, errCutter := locate.NewCutter(r.Reference)
	w, err := imaging.NewWorker(imaging.Limits{})
	if err := errors.Join(err, errCutter); err != nil {
		t.Fatal(err)
	}
	defer cutter.Close()
	defer w.Close()
	crops, _, err := cutter.SurfaceCrops(frame, "", r.Reference.PaintBackground, area)
	if err != nil {
		t.Fatal(err)
	}
	spec := imaging.Spec{
		Width: 128, Height: 128, Resize: imaging.Stretch, Binned: binned,
		Sources: []imaging.Source{imaging.FromFrame}, Uint8: true,
	}
	crop := imaging.NewImage()
	defer crop.Close()
	input := make([]byte, spec.SampleBytes())
	if err = w.DecodeCrop(crops[0], spec, crop); err == nil {
		_, err = w.Fill(input, spec, crop, nil, imaging.Shift{})
	}
	if err != nil || crop.Width() < area.Dx() != binned {
		t.Fatalf("binned is %t: got a crop that is %d px wide, and the error %v", binned, crop.Width(), err)
	}
	return input
}

func TestABinnedModelSeesWhatItWasTaughtAndReportsTheSamePlace(t *testing.T) {
	if testing.Short() {
		t.Skip("loads a model")
	}
	const (
		head  = "reference: {folder: t, align: silhouette, paint_background: %t}\nkeep: {reduced: true}\n"
		model = "model: %s\nclasses: {anomaly: {reject_at: 0.98}}\n"
		tool  = "tools: {t: {model: %s, classes: {anomaly: {reject_at: 0.98}}}}\n" +
			"regions: [{name: a, tool: t, box: [40, 20, 1291, 691]}]\n"
	)
	template := largePin(image.Pt(1301, 701), inspection.Pose{}, image.Rectangle{})
	frame := func(glare image.Rectangle) inspection.Image {
		return codetest.Raw(largePin(image.Pt(1400, 900), inspection.Pose{X: 200, Y: -70, Angle: 20}, glare))
	}
	good, bad := frame(image.Rectangle{}), frame(image.Rect(1000, 320, 1080, 380))
	e := newEngine(t, newORT(t), glareModels(t))
	for _, c := range []struct {
		checks  string
		painted bool
	}{{model, true}, {tool, true}, {tool, false}} {
		var kept inspection.Image
		var boxes []inspection.Box
		var inputs [][]byte
		for i, name := range []string{"glare", "binned"} {
			r := parseWithTemplate(t, fmt.Sprintf(head+c.checks, c.painted, name), template)
			job := prepareRecipe(t, e, r)(jobOf(1, nil))
			judge := func(im inspection.Image, want error) inspection.Judgement {
				t.Helper()
				job.Frame.Image = im
				j, err := e.Inspect(t.Context(), job)
				if !errors.Is(err, want) {
					t.Fatalf("%s in %v: got the error %v, want %v", name, c, err, want)
				}
				return j
			}
			if i > 0 {
				judge(kept, inspection.ErrReduced) // The other model's input has other pixels.
			}
			kept.Format = inspection.FormatReduced
			kept.Data = inspection.NewBuffer(nil, judge(good, nil).Reduced)
			stored, err := reduced.Parse(kept.Data.Bytes())
			defects := judge(bad, nil).Defects
			if err != nil || judge(kept, nil).Verdict != inspection.Pass || len(defects) != 1 {
				t.Fatalf(
					"%s in %v: got %v and %v, want a reduced image that passes, and a defect",
					name,
					c,
					err,
					defects,
				)
			}
			inputs = append(inputs, stored.Patches[0].Pixels)
			if !bytes.Equal(inputs[i], taughtInput(t, r, good, stored.Patches[0].Area, i > 0)) {
				t.Errorf("%s in %v: teaching gets other pixels than the line", name, c)
			}
			boxes = append(boxes, defects[0].Box)
		}
		const modelPixel = 11
		if a, b := boxes[0], boxes[1]; math.Hypot(a.X1-b.X1, a.Y2-b.Y2) > modelPixel {
			t.Errorf("%v: got the box %v, want %v", c, b, a)
		}
		for i, want := range inputs[0] {
			if got := inputs[1][i]; max(got, want)-min(got, want) > 4 {
				t.Fatalf("%v: pixel %d is %d, but %d without binning", c, i, got, want)
			}
		}
	}
}
