//go:build gocv_specific_modules

package inference

import (
	"image"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/tiling"
	"github.com/assay-vision/assay/inference/tools/model"
	"github.com/assay-vision/assay/inspection"
)

// The recipe's threshold is the pixel value 127.5. The variant "fast" underrates a pixel by 10, and its band is 25.5.
const (
	withBand    = "second_look: {band: 0.1, share: 0.25, thresholds: [0.4, 0.6]}"
	closeDefect = 130 // The variant alone would pass this defect.
)

// fastOn makes the variant "fast" quicker and less exact than the float graph.
func fastOn(d *simulatedDevice) *simulatedDevice {
	d.slowness = map[string]int{"default": 3}
	d.darkens = map[string]byte{"fast": 10}
	return d
}

func fastRig(keys string, listed ...*simulatedDevice) rigConfig {
	return rigConfig{
		cpu:         fastOn(newSimulatedCPU(20 * ms)),
		listed:      listed,
		variants:    map[string][]byte{"fast": []byte("f")},
		variantKeys: keys,
	}
}

// expectAnswer inspects a frame, and compares its verdict, graph and device with `want`.
func (r *deviceRig) expectAnswer(job inspection.Job, want string) inspection.Judgement {
	r.t.Helper()
	j, err := r.Inspect(r.t.Context(), job)
	mustSucceed(r.t, err)
	if got := strings.Join([]string{j.Verdict.String(), j.Variant, j.Device}, " "); strings.TrimSpace(got) != want {
		r.t.Errorf("got %q (%s), want %q", got, j.Detail, want)
	}
	return j
}

func TestFloatGraphDecidesCloseCalls(t *testing.T) {
	for _, c := range []struct {
		name   string
		width  int
		change func(*inspection.Recipe)
	}{
		{"whole frames", 8, func(*inspection.Recipe) {}},
		{"tiles", 24, func(r *inspection.Recipe) { r.Tiling = inspection.Tiling{Width: 8, Height: 8} }},
		{"tiles, with a score that falls below report_at", 24, func(r *inspection.Recipe) {
			r.ReportAt = 0.5
			r.Tiling = inspection.Tiling{Width: 8, Height: 8}
		}},
		{"regions, with a score that falls below report_at", 8, func(r *inspection.Recipe) {
			r.ReportAt = 0.5
			r.Tools = map[string]inspection.Tool{"t": {Checker: model.Checker{}, Model: r.Model, Classes: r.Classes}}
			r.Regions = []inspection.Region{{Name: "a", Tool: "t", Polygon: inspection.Box{X2: 8, Y2: 8}.Polygon()}}
			r.Model = inspection.ModelSelector{}
			r.Classes = nil
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newDeviceRig(t, fastRig(withBand))
				r.recipe.Image.Size = map[string]inspection.Size{"*": {Width: c.width, Height: 8}}
				c.change(r.recipe)
				r.load()
				r.expectAnswer(r.job(60, c.width, 0), "PASS fast cpu")
				r.expectAnswer(r.job(220, c.width, 0), "FAIL fast cpu")
				r.expectAnswer(r.job(closeDefect, c.width, 0), "FAIL default cpu")
				r.expectAnswer(r.job(125, c.width, time.Minute), "PASS default cpu")
				if got := r.metric("assay_second_looks_total", "r", outcomeJudged); got != 2 {
					t.Errorf("%v second looks are counted, want 2", got)
				}
				if s := r.Models()[0]; s.Graph != "fast" ||
					!strings.Contains(s.GraphReason, "within 0.1 of a threshold") {
					t.Errorf("the status names graph %q, because %q", s.Graph, s.GraphReason)
				}
			})
		})
	}
}

func TestFaintDetectionDoesNotChangeADefectThatATileHasCut(t *testing.T) {
	grid := tiling.Grid{
		Width:  160,
		Height: 100,
		Tiles:  []image.Rectangle{image.Rect(0, 0, 100, 100), image.Rect(60, 0, 160, 100)},
	}
	cut := inspection.Candidate{Class: "dent", Score: 0.9, Box: inspection.Box{X1: 70, Y1: 40, X2: 100, Y2: 50}}
	faint := inspection.Candidate{Class: "dent", Score: 0.02, Box: inspection.Box{X1: 10, Y1: 40, X2: 30, Y2: 50}}
	f := newTiledFrame(&frameTask{}, batch.Options{}, grid)
	defer f.sharedImage.Close()
	f.logs[0] = []inspection.Candidate{cut}
	f.faintLogs[1] = []inspection.Candidate{faint}
	mustSucceed(t, f.mergeTiles())
	if got := f.answer.Candidates; len(got) != 2 || got[0].Box != cut.Box {
		t.Errorf("got %+v, want the defect as it was, and the faint detection", got)
	}
}

func TestVariantWithoutABandRunsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := loadedDeviceRig(t, fastRig(""))
		r.expectAnswer(r.job(closeDefect, 8, 0), "PASS fast cpu")
	})
}

func TestCloseCallWithoutTimeNeverPasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newDeviceRig(t, fastRig(withBand))
		r.recipe.Fallback = inspection.Review
		r.load()
		const budget = 50 * ms // The variant takes 20 ms, and the float graph 60 ms.
		for range 2 {          // A stale estimate rejects nothing, so the float graph must have run just now.
			r.expectAnswer(r.job(closeDefect, 8, 0), "FAIL default cpu")
		}
		if j := r.expectAnswer(r.job(closeDefect, 8, budget), "REVIEW"); j.Reason != inspection.ReasonDeadline {
			t.Errorf("the reason is %s, want DEADLINE", j.Reason)
		}
		if j := r.expectAnswer(r.job(145, 8, budget), "FAIL fast cpu"); j.Source != inspection.SourceRule {
			t.Errorf("the source is %s, so dismissing the defect would pass the frame", j.Source)
		}
		if got := r.metric("assay_second_looks_total", outcomeFallback); got != 2 {
			t.Errorf("%v fallbacks are counted, want 2", got)
		}
	})
}

// The pipeline answers with the fallback at the deadline, and records what the engine returns afterwards as a late
// judgement. That must be the float graph's judgement, and not the close call.
func TestSecondLookThatOverrunsTheDeadlineStillGivesItsJudgement(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := fastRig(withBand)
		r := loadedDeviceRig(t, config)
		config.cpu.set(func() { config.cpu.slowness["default"] = 100 }) // The scheduler does not expect this.
		job := r.job(closeDefect, 8, 500*ms)
		r.expectAnswer(job, "FAIL default cpu")
		if !time.Now().After(job.Deadline) {
			t.Error("the second look has met the deadline, so the test proves nothing")
		}
	})
}

func TestSecondLookSurvivesTheReleaseOfItsRecipe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// A frame that fails over from an accelerator releases its first task before the second look begins. On the CPU
		// alone, that order is not fixed.
		gpu := newSimulatedGPU("cuda:0")
		gpu.failsOn = closeDefect
		r := loadedDeviceRig(t, fastRig(withBand, gpu))
		time.AfterFunc(5*ms, func() { r.Release(r.recipe, r.model) })
		time.AfterFunc(100*ms, func() { // The first look takes 75 ms, and the second takes longer still.
			if len(r.Models()) == 0 {
				t.Error("the model was unloaded during the second look")
			}
		})
		r.expectAnswer(r.job(closeDefect, 8, 0), "FAIL default cpu")
		synctest.Wait()
		if left := r.Models(); len(left) > 0 {
			t.Errorf("%+v is still loaded", left)
		}
	})
}

func TestForecastAllowsForSecondLooks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plain := loadedDeviceRig(t, fastRig(""))
		r := loadedDeviceRig(t, fastRig(withBand))
		// A quarter of the frames also run the float graph, which is three times as slow.
		got := float64(r.Forecast(r.job(60, 8, 0)).Each) / float64(plain.Forecast(plain.job(60, 8, 0)).Each)
		if got < 1.7 || got > 1.8 {
			t.Errorf("a frame costs %.2f times as much as without second looks, want 1.75", got)
		}
	})
}

func TestRecipeOutsideTheComparisonRunsTheFloatGraph(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := loadedDeviceRig(t, fastRig(withBand))
		other := goldenRecipe()
		other.Name = "strict"
		other.Digest = "e"
		other.Classes["*"] = inspection.ClassRule{ReviewAt: 0.3, RejectAt: 0.3}
		_, err := r.Prepare(t.Context(), other)
		mustSucceed(t, err)
		job := r.job(20, 8, 0)
		r.expectAnswer(job, "PASS fast cpu")
		job.Recipe = other
		r.expectAnswer(job, "PASS default cpu")
		if got := r.metric("assay_second_looks_total"); got != -1 {
			t.Errorf("%v second looks are counted, want the float graph to run at once", got)
		}
		said := r.Models()[0].RejectedVariants
		if len(said) != 1 || !strings.Contains(said[0], "recipe strict, because the threshold 0.3 is outside") {
			t.Errorf("the status says %q", said)
		}
	})
}

func TestFailoverToAnUncoveredVariantGetsASecondLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := newSimulatedGPU("cuda:0")
		gpu.failsOn = 20
		r := loadedDeviceRig(t, fastRig("second_look: {thresholds: [0.7, 0.9]}", gpu))
		r.expectAnswer(r.job(60, 8, 0), "PASS default cuda:0")
		r.expectAnswer(r.job(20, 8, 0), "PASS default cpu")
	})
}

func TestVariantWithASecondLookRunsOnlyOnTheCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		gpu := fastOn(newSimulatedGPU("cuda:0"))
		r := loadedDeviceRig(t, fastRig(withBand, gpu))
		r.expectAnswer(r.job(60, 8, 0), "PASS default cuda:0")
		r.expectAnswer(r.job(closeDefect, 8, 0), "FAIL default cuda:0")
		gpu.set(func() { gpu.lost = true })
		r.expectAnswer(r.job(closeDefect, 8, 0), "FAIL default cpu") // This frame meets the failure.
		r.expectAnswer(r.job(60, 8, 0), "PASS fast cpu")
		r.expectAnswer(r.job(closeDefect, 8, 0), "FAIL default cpu")
		if slices.Contains(gpu.opened, "fast") {
			t.Errorf("the accelerator has opened %q", gpu.opened)
		}
	})
}
