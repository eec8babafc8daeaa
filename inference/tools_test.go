//go:build gocv_specific_modules

package inference

import (
	"context"
	"errors"
	"fmt"
	"image"
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

// fourRegions is a recipe with four regions side by side. Three use the model "spots", and one uses "dots".
const fourRegions = `name: r
budget: 1s
image: {size: any}
regions:
  - {name: a, tool: first, box: [0, 0, 32, 32]}
  - {name: b, tool: first, box: [32, 0, 64, 32]}
  - {name: c, tool: second, box: [64, 0, 96, 32]}
  - {name: d, tool: third, box: [96, 0, 128, 32]}
tools:
  first: {model: spots, classes: {spot: {reject_at: 0.5}}}
  second: {model: spots, classes: {spot: {review_at: 0.5}}}
  third: {model: dots, classes: {spot: {reject_at: 0.5}}}
`

// runtimeByModel gives each model its own session.
type runtimeByModel map[string]*spotRuntime

func (r runtimeByModel) Open(_ context.Context, m *models.Model, _ backend.OpenOptions) (backend.Session, error) {
	return r[m.Ref.Name], nil
}

// toolsEngine returns a single-threaded engine with two fake models, named "spots" and "dots".
func toolsEngine(t *testing.T, spots, dots *spotRuntime) *Engine {
	t.Helper()
	return toolsEngineWith(t, spots, dots, prometheus.NewRegistry())
}

func toolsEngineWith(t *testing.T, spots, dots *spotRuntime, reg prometheus.Registerer) *Engine {
	t.Helper()
	files := fstest.MapFS{}
	for _, name := range []string{"spots", "dots"} {
		files[name+"/1/model.yaml"] = &fstest.MapFile{Data: []byte(spotsManifest)}
		files[name+"/1/model.onnx"] = &fstest.MapFile{Data: []byte(name)}
	}
	repo, err := models.Open(models.Root{Name: "test", FS: files})
	mustSucceed(t, err)
	rt := runtimeByModel{"spots": spots, "dots": dots}
	e, err := New(Config{Threads: 1}, rt, repo, "n", slog.New(slog.DiscardHandler), reg)
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, e.Close()) })
	return e
}

func prepareTools(t *testing.T, e *Engine, text string) (inspection.Job, error) {
	t.Helper()
	r, err := recipe.Parse("", []byte(text), nil)
	mustSucceed(t, err)
	ref, err := e.Prepare(t.Context(), r)
	return inspection.Job{Recipe: r, Model: ref}, err
}

// fourRegionsWith returns a frame for the recipe fourRegions. Region i contains a small square with the grey level
// values[i].
func fourRegionsWith(freed *int, values ...byte) inspection.Image {
	pixels := make([]byte, 128*32)
	for i, v := range values {
		for y := 4; y < 8; y++ {
			copy(pixels[y*128+32*i+10:], []byte{v, v, v, v})
		}
	}
	im := grey(128, 32, image.Rectangle{}, 0, nil)
	im.Data = inspection.NewBuffer(func() { *freed++ }, pixels)
	return im
}

func TestCropsOfOneModelShareABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		runs := 0
		spots := &spotRuntime{takes: 10 * ms, onRun: func() { runs++ }}
		e := toolsEngine(t, spots, &spotRuntime{takes: 30 * ms})
		job, err := prepareTools(t, e, fourRegions)
		mustSucceed(t, err)
		mustSucceed(t, e.devices.CPU().SetCurve(spots, schedule.Curve{
			{Size: 1, Expected: 10 * ms, P99: 10 * ms},
			{Size: 2, Expected: 10 * ms, P99: 10 * ms},
		}))
		runs = 0
		job.Frame.Image = fourRegionsWith(new(int), 0, spot, spot)
		j, err := e.Inspect(t.Context(), job)
		mustSucceed(t, err)

		if runs != 2 || j.Timings.ComputeInfer != 50*ms {
			t.Errorf("three crops took %d runs, and all %v; want 2 runs and 50 ms", runs, j.Timings.ComputeInfer)
		}
		var got []string
		for _, d := range j.Called() {
			got = append(got, fmt.Sprint(d.Region, d.Box, d.Verdict))
		}
		if want := "[b{42 4 46 8} FAIL c{74 4 78 8} REVIEW]"; fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
		if j.Model.Label() != "dots@1, spots@1" || j.Regions[3].Model.Name != "dots" || j.Device != backend.CPU {
			t.Errorf("got %v on %q with the regions %+v", j.Model, j.Device, j.Regions)
		}
		if f := e.Forecast(job); f.Takes < 50*ms || f.Takes > 70*ms {
			t.Errorf("got the forecast %+v, want the time of both models", f)
		}
	})
}

func TestUnfinishedToolNeverPasses(t *testing.T) {
	e := toolsEngine(t, &spotRuntime{}, &spotRuntime{})
	job, err := prepareTools(t, e, fourRegions)
	mustSucceed(t, err)
	for name, values := range map[string][]byte{"good": {0, 0, 0, poison}, "review": {0, 0, spot, poison}} {
		job.Frame.Image = fourRegionsWith(new(int), values...)
		j, err := e.Inspect(t.Context(), job)
		if !errors.Is(err, errBad) || !strings.Contains(err.Error(), "region d") {
			t.Errorf("%s otherwise: got %v, %v; want the error that gives the fallback", name, j.Verdict, err)
		}
	}

	job.Frame.Image = fourRegionsWith(new(int), spot, 0, 0, poison)
	j, err := e.Inspect(t.Context(), job)
	cleared := []inspection.Disposition{{Kind: inspection.FalseCall, DefectID: 1}}
	after := inspection.Effective([]inspection.Judgement{j}, nil, cleared).Verdict
	if err != nil || j.Verdict != inspection.Fail || after != inspection.Undetermined {
		t.Errorf("failed otherwise: got %v, %v, and %v after a false call; want FAIL, then UNDETERMINED",
			j.Verdict, err, after)
	}

	job.Frame.Image = grey(120, 32, image.Rectangle{}, 0, nil)
	if j, err := e.Inspect(t.Context(), job); err != nil || j.Reason != inspection.ReasonImageLimits {
		t.Errorf("a region beyond the frame: got %v %s, %v; want IMAGE_LIMITS", j.Verdict, j.Reason, err)
	}
}

// Whenever an inspection is aborted, the engine must release the frame's buffer and its concurrency slot. Otherwise
// later frames could not be judged.
func TestToolFrameIsReleasedAtAnyMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := toolsEngine(t, &spotRuntime{takes: 10 * ms}, &spotRuntime{takes: 10 * ms})
		job, err := prepareTools(t, e, fourRegions)
		mustSucceed(t, err)
		for i := range 24 {
			after := time.Duration(i/2) * 5 * ms
			ctx, cancel := context.WithTimeout(t.Context(), after)
			job.Deadline = time.Time{}
			if i%2 == 1 {
				ctx = t.Context()
				job.Deadline = time.Now().Add(after)
			}
			freed := 0
			job.Frame.Image = fourRegionsWith(&freed)
			j, err := e.Inspect(ctx, job)
			job.Frame.Image.Data.Release()
			cancel()
			<-time.After(time.Second) // advance virtual time so that any started run finishes
			synctest.Wait()
			if (err == nil) != (j.Verdict == inspection.Pass) || after < 15*ms && err == nil ||
				after > 45*ms && err != nil {
				t.Errorf("step %d, after %v: got %v, %v", i, after, j.Verdict, err)
			}
			if freed != 1 || e.Load().InFlight != 0 {
				t.Fatalf("step %d: the bytes were freed %d times, and %d frames are in flight",
					i, freed, e.Load().InFlight)
			}
		}
	})
}

func TestRecipeIsReadyOnlyWithAllItsModels(t *testing.T) {
	e := toolsEngine(t, &spotRuntime{}, &spotRuntime{})
	for text, want := range map[string]error{
		strings.Replace(fourRegions, "model: dots", "model: dots@2", 1):     inspection.ErrUnknownModel,
		strings.Replace(fourRegions, "spot: {review", "stain: {review", 1):  inspection.ErrInvalid,
		strings.Replace(fourRegions, "96, 0, 128, 32", "96, 0, 129, 32", 1): inspection.ErrInvalid,
	} {
		if _, err := prepareTools(t, e, text); !errors.Is(err, want) || len(e.Models()) > 0 {
			t.Errorf("got %v with %v loaded, want %v and nothing", err, e.Models(), want)
		}
	}
	job, err := prepareTools(t, e, fourRegions)
	mustSucceed(t, err)
	if all := e.Models(); len(all) != 2 || len(all[0].Recipes) != 1 || len(all[1].Recipes) != 1 {
		t.Errorf("got %+v, want two models that know their recipe", all)
	}
	_, _, err = e.Prepared(job.Recipe.Digest, job.Model.Members()[0].Digest)
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("asked for one of the two models: got %v, want ErrNotReady", err)
	}
	e.Release(job.Recipe, job.Model)
	if all := e.Models(); len(all) > 0 {
		t.Errorf("got %+v after the release, want nothing", all)
	}
}
