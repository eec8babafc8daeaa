//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"log/slog"
	"reflect"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// looseParts is a recipe that cuts each bright square out at the size of the fake model's input.
const looseParts = `name: r
budget: 1s
image: {size: any}
regions:
  - {name: belt, tool: find, box: [0, 0, 320, 160]}
  - {name: part, tool: check, each: {of: belt, max: 6, size_px: 32}}
tools:
  find: {count: {object: bright, min: 1, threshold: 80, min_area_px: 120, max_area_px: 230}}
  check: {model: spots, classes: {spot: {reject_at: 0.5}}}
`

const beltGrey, partGrey = 40, 160

// objectsEngine returns a single-threaded engine whose fake model "spots" takes crops of any size.
func objectsEngine(t *testing.T, spots *spotRuntime) *Engine {
	t.Helper()
	repo, err := models.Open(models.Root{Name: "test", FS: fstest.MapFS{
		"spots/1/model.yaml": {Data: []byte(strings.Replace(spotsManifest, "resize: none", "resize: stretch", 1))},
		"spots/1/model.onnx": {Data: []byte("spots")},
	}})
	mustSucceed(t, err)
	e, err := New(Config{Threads: 1}, spots, repo, "n", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, e.Close()) })
	return e
}

// beltWith returns a frame of 320 x 160 px with the given parts, and with a white spot of 2 x 2 px at each point.
func beltWith(parts []image.Rectangle, spots ...image.Point) inspection.Image {
	pixels := bytes.Repeat([]byte{beltGrey}, 320*160)
	fill := func(r image.Rectangle, v byte) {
		for y := r.Min.Y; y < r.Max.Y; y++ {
			copy(pixels[y*320+r.Min.X:], bytes.Repeat([]byte{v}, r.Dx()))
		}
	}
	for _, part := range parts {
		fill(part, partGrey)
	}
	for _, p := range spots {
		fill(image.Rect(0, 0, 2, 2).Add(p), spot)
	}
	im := grey(320, 160, image.Rectangle{}, 0, nil)
	im.Data = inspection.NewBuffer(nil, pixels)
	return im
}

// rowOfSquares returns n squares of 12 px, at the given distance from each other.
func rowOfSquares(n, pitch int) (squares []image.Rectangle) {
	for i := range n {
		squares = append(squares, image.Rect(20, 60, 32, 72).Add(image.Pt(i*pitch, 0)))
	}
	return squares
}

func TestObjectsShareBatchesAndEnterTheForecast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		spots := &spotRuntime{takes: 10 * ms, onRun: func() { runs++ }}
		e := objectsEngine(t, spots)
		job, err := prepareTools(t, e, looseParts)
		mustSucceed(t, err)
		mustSucceed(t, e.devices.CPU().SetCurve(spots, schedule.Curve{
			{Size: 1, Expected: 10 * ms, P99: 10 * ms},
			{Size: 2, Expected: 10 * ms, P99: 10 * ms},
		}))
		runs = 0
		job.Frame.Image = beltWith(rowOfSquares(6, 40), image.Pt(105, 64))
		j, err := e.Inspect(t.Context(), job)
		mustSucceed(t, err)
		called := j.Called()
		if runs != 3 || len(called) != 1 || fmt.Sprint(called[0].Object, called[0].Box) != "3 {105 64 107 66}" {
			t.Errorf("got %d runs and %+v (%s); want 3 runs, and the spot on object 3", runs, called, j.Detail)
		}
		if f := e.Forecast(job); f.Takes < 30*ms {
			t.Errorf("got the forecast %+v, want the time of six objects", f)
		}

		runs = 0
		job.Frame.Image = beltWith(rowOfSquares(7, 40))
		j, err = e.Inspect(t.Context(), job)
		if err != nil || runs != 0 || j.Cause.Code != inspection.CauseTooManyObjects {
			t.Errorf(
				"too many: got %v (%s), %v after %d runs; want a refusal without a run",
				j.Verdict,
				j.Detail,
				err,
				runs,
			)
		}
	})
}

func TestADeadlineAmongTheObjectsPassesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		e := objectsEngine(t, &spotRuntime{takes: 10 * ms, onRun: func() { runs++ }})
		job, err := prepareTools(t, e, looseParts)
		mustSucceed(t, err)
		job.Frame.Image = beltWith(rowOfSquares(6, 40))
		cutShort := 0
		for budget := ms; budget < 100*ms; budget += 2 * ms {
			runs = 0
			job.Deadline = time.Now().Add(budget)
			j, err := e.Inspect(t.Context(), job)
			switch {
			case errors.Is(err, inspection.ErrDeadline):
				cutShort += min(runs, 1)
			case err != nil || j.Verdict != inspection.Pass || runs < 3:
				t.Errorf("with %v: got %v, %v after %d runs; want all objects checked, or ErrDeadline",
					budget, j.Verdict, err, runs)
			}
		}
		if cutShort == 0 {
			t.Error("no deadline has ended among the objects")
		}
	})
}

func TestANeighboursDefectIsPaintedOut(t *testing.T) {
	e := objectsEngine(t, &spotRuntime{})
	job, err := prepareTools(t, e, looseParts)
	mustSucceed(t, err)
	job.Frame.Image = beltWith(rowOfSquares(2, 15), image.Pt(37, 64)) // The first square's crop reaches to x = 42.
	j, err := e.Inspect(t.Context(), job)
	mustSucceed(t, err)
	objects := j.Regions[1].Objects
	if len(objects) != 2 || objects[0].Verdict != inspection.Pass || objects[1].Verdict != inspection.Fail {
		t.Errorf("got %+v, want that only the second object fails", objects)
	}
}

// Teaching must get the pixels that the model gets, although that model does not exist yet.
func TestTeachingCutsObjectsAsInspectionDoes(t *testing.T) {
	e := objectsEngine(t, &spotRuntime{})
	text := strings.Replace(looseParts, "size_px: 32", "size_px: 32, upright: true", 1)
	job, err := prepareTools(t, e, text)
	mustSucceed(t, err)
	lying := image.Rect(100, 4, 124, 10)
	job.Frame.Image = beltWith([]image.Rectangle{lying, lying.Add(image.Pt(0, 10))}, image.Pt(103, 6))
	j, err := e.Inspect(t.Context(), job)
	mustSucceed(t, err)
	if called := j.Called(); len(called) != 1 ||
		called[0].Box.Overlap(inspection.Box{X1: 103, Y1: 6, X2: 105, Y2: 8}) < 0.2 {
		t.Errorf("got %+v (%s), want the spot at its place in the frame", called, j.Detail)
	}

	untaught, err := prepareTools(t, e, strings.Replace(text, "model: spots", "model: untaught", 1))
	if !errors.Is(err, inspection.ErrUnknownModel) {
		t.Fatal(err)
	}
	finder, err := NewObjectFinder(t.Context(), e, untaught.Recipe, "part")
	mustSucceed(t, err)
	defer finder.Close()
	objects, _, err := finder.Find(t.Context(), job.Frame)
	if err != nil || len(objects) != 2 || objects[1].Box != j.Regions[1].Objects[1].Box {
		t.Fatalf("got %+v, %v; want the objects of the inspection", objects, err)
	}
	cutter, err := locate.NewCutter(inspection.ReferenceSpec{})
	mustSucceed(t, err)
	defer cutter.Close()
	crops, err := cutter.ObjectCrops(job.Frame.Image, untaught.Recipe.Regions[1].Each, objects)
	mustSucceed(t, err)
	crop, err := png.Decode(bytes.NewReader(crops[0].Data.Bytes()))
	mustSucceed(t, err)
	// The part stands upright. Its neighbour lies on one side, and the other side is beyond the frame.
	for at, want := range map[image.Point]uint32{{16, 12}: partGrey, {16, 20}: partGrey, {5, 16}: beltGrey, {27, 16}: beltGrey} {
		if got, _, _, _ := crop.At(at.X, at.Y).RGBA(); got>>8 != want {
			t.Errorf("the crop has the grey level %d at %v, want %d", got>>8, at, want)
		}
	}
}

// The fake model serves as a detector and as the second look. Only the pixels that they have read are stored.
func TestAReducedImageKeepsTheObjects(t *testing.T) {
	e := objectsEngine(t, &spotRuntime{})
	const text = `name: r
budget: 1s
image: {size: any}
keep: {reduced: true}
regions:
  - {name: belt, tool: find, box: [32, 32, 64, 64]}
  - {name: part, tool: check, each: {of: belt, max: 6, size_px: 32}}
tools:
  find: {model: spots, classes: {spot: {ignore: true}}}
  check: {model: spots, classes: {spot: {reject_at: 0.95}}}
`
	judge := func(text string, im inspection.Image) (inspection.Judgement, error) {
		job, err := prepareTools(t, e, text)
		mustSucceed(t, err)
		job.Frame.Image = im
		return e.Inspect(t.Context(), job)
	}
	line, err := judge(text, beltWith(nil, image.Pt(58, 36)))
	if err != nil || len(line.Reduced) == 0 || len(line.Regions[1].Objects) != 1 {
		t.Fatalf("got %v (%s), %v; want a PASS with one object and a reduced image", line.Verdict, line.Detail, err)
	}
	kept := inspection.Image{Format: inspection.FormatReduced, Data: inspection.NewBuffer(nil, line.Reduced)}
	again, err := judge(text, kept)
	if err != nil || !reflect.DeepEqual(again.Regions, line.Regions) ||
		!reflect.DeepEqual(again.Defects, line.Defects) {
		t.Errorf("got %+v, %v; want %+v", again, err, line)
	}
	if _, err := judge(
		strings.Replace(text, "size_px: 32", "size_px: 64", 1),
		kept,
	); !errors.Is(
		err,
		inspection.ErrReduced,
	) {
		t.Errorf("a larger crop: got %v, want ErrReduced", err)
	}
}

// The fake model reports each white spot in its input, so it shows which part of an object reaches the model.
func TestACentreCropHidesNoEndOfAnObject(t *testing.T) {
	e := objectsEngine(t, &spotRuntime{})
	job, err := prepareTools(t, e, strings.Replace(looseParts, ", size_px: 32", "", 1))
	mustSucceed(t, err)
	for _, l := range e.loaded { // A manifest may ask for a crop only if its model is a classifier.
		l.Specs[0].Resize = imaging.Crop
	}
	job.Frame.Image = beltWith([]image.Rectangle{image.Rect(100, 60, 132, 66)}, image.Pt(102, 62))
	j, err := e.Inspect(t.Context(), job)
	if err != nil || j.Verdict != inspection.Fail {
		t.Errorf("got %v (%s), %v; want FAIL for the spot at the end of a long object", j.Verdict, j.Detail, err)
	}
}

func TestAModelThatCropsItsInput(t *testing.T) {
	m := &models.Model{Manifest: models.Manifest{Inputs: []models.Input{{Width: 100, Height: 100}}}}
	m.Manifest.Output.MapArea = []float64{10, 10, 90, 90}
	object := inspection.Object{Box: inspection.Box{X1: 100, Y1: 100, X2: 180, Y2: 140}}
	frame := inspection.Size{Width: 400, Height: 400}
	area, _ := withRoomForRim(&inspection.ObjectRule{}, object, frame, &m.Manifest).CropOf(object, frame)
	if want := image.Rect(90, 95, 190, 145); area != want {
		t.Errorf("got the crop %v, want %v, whose middle 80 %% are the object", area, want)
	}

	r := &inspection.Recipe{Regions: []inspection.Region{{Name: "label", Tool: "t", Polygon: object.Box.Polygon()}}}
	want := func(text string) {
		t.Helper()
		if got := RegionWarnings(
			r,
			"t",
			m,
		); (len(got) == 0) != (text == "") ||
			!strings.Contains(fmt.Sprint(got), text) {
			t.Errorf("got the warnings %v, want %q", got, text)
		}
	}
	want("middle 64 % of region label")
	m.Manifest.Output.MapArea = nil
	want("")
	m.Manifest.Inputs[0].Resize = models.Crop
	want("middle 50 % of region label")
	m.Manifest.Inputs[0].CropShare = 0.875
	want("middle 38 % of region label")
	r.Regions[0].Each = &inspection.ObjectRule{}
	want("")
	m.Manifest.Training.Images = make([]models.TrainingImage, 1)
	want("does not check the size")
	r.Regions[0].Each.Ranges = make([]inspection.ObjectRanges, 1)
	want("")
}

func TestUprightNeedsADetectorThatGivesAngles(t *testing.T) {
	_, err := prepareTools(t, objectsEngine(t, &spotRuntime{}), `name: r
budget: 1s
image: {size: any}
regions:
  - {name: belt, tool: find, box: [32, 32, 64, 64]}
  - {name: part, tool: check, each: {of: belt, max: 6, upright: true}}
tools:
  find: {model: spots, classes: {spot: {ignore: true}}}
  check: {model: spots, classes: {spot: {reject_at: 0.95}}}
`)
	if err == nil || !strings.Contains(err.Error(), "neither rotated boxes nor masks") {
		t.Errorf("got %v, want that plain boxes have no angle", err)
	}
}
