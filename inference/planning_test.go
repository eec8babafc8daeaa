//go:build gocv_specific_modules

package inference

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// These constants say how long the fake timedRuntime takes for one sample, on one thread and on several.
const (
	singleThreadTime = 10 * time.Millisecond
	fastParallelTime = 6 * time.Millisecond
)

// timedRuntime is a fake Runtime whose runs take a fixed virtual time. A test therefore knows which settings the
// profiler should choose.
type timedRuntime struct {
	goldenRuntime
	parallelTime time.Duration // run time of one sample with intra-op parallelism

	options         []backend.OpenOptions // the options passed to each Open
	runs, blankRuns atomic.Int64          // runs counts all runs, and blankRuns counts the runs whose input was all zeros.
}

func newTimedRuntime(parallelTime time.Duration) *timedRuntime {
	return &timedRuntime{goldenRuntime: goldenRuntime{ran: map[string]int{}}, parallelTime: parallelTime}
}

func (r *timedRuntime) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	r.options = append(r.options, o)
	s, err := r.goldenRuntime.Open(ctx, m, o)
	return &timedSession{Session: s, runtime: r, intraOp: o.IntraOpThreads > 1}, err
}

type timedSession struct {
	backend.Session
	runtime *timedRuntime
	intraOp bool
}

func (s *timedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	single := sleepingBatch{Batch: b, runtime: s.runtime, size: size}
	if s.intraOp {
		return sleepingParallelBatch{single}, nil
	}
	return single, nil
}

type sleepingBatch struct {
	backend.Batch
	runtime *timedRuntime
	size    int
}

func (b sleepingBatch) Run() ([]decode.Output, error) { return b.run(singleThreadTime) }

func (b sleepingBatch) run(perSample time.Duration) ([]decode.Output, error) {
	b.runtime.runs.Add(1)
	if in := b.Inputs()[0]; bytes.Count(in, []byte{0}) == len(in) {
		b.runtime.blankRuns.Add(1)
	}
	time.Sleep(time.Duration(b.size) * perSample)
	return b.Batch.Run()
}

type sleepingParallelBatch struct{ sleepingBatch }

func (b sleepingParallelBatch) RunParallel() ([]decode.Output, error) {
	return b.run(b.runtime.parallelTime)
}

// newPlanningEngine returns an engine with two threads that profiles models and caches their plans in dir.
func newPlanningEngine(t *testing.T, rt backend.Runtime, dir string) *Engine {
	t.Helper()
	config := Config{Threads: 2, Planning: device.Planning{Budget: time.Minute, Dir: dir, Library: "test 1"}}
	e, err := New(config, rt, goldenModels(t), "n", slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	mustSucceed(t, err)
	t.Cleanup(func() { mustSucceed(t, e.Close()) })
	return e
}

// loadAndInspect loads the test model and judges the given number of frames. It pauses before each frame, so that the
// engine is idle.
func loadAndInspect(t *testing.T, e *Engine, frames int) {
	t.Helper()
	recipe := goldenRecipe()
	ref, err := e.Prepare(t.Context(), recipe)
	mustSucceed(t, err)
	for range frames {
		time.Sleep(time.Second)
		im := inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, goldenPNG(t))}
		job := inspection.Job{Frame: inspection.Frame{Image: im}, Recipe: recipe, Model: ref, Received: time.Now()}
		_, err := e.Inspect(t.Context(), job)
		mustSucceed(t, err)
	}
}

func profileOf(t *testing.T, e *Engine, remeasure bool) device.Profile {
	t.Helper()
	p, err := e.Profile(t.Context(), goldenModel, "", remeasure)
	mustSucceed(t, err)
	return p
}

// forBothPlans runs test twice in virtual time. In the first run, using several threads for one sample (intra-op
// parallelism) is faster than using one thread. In the second run, it is no faster.
func forBothPlans(t *testing.T, test func(t *testing.T, parallelTime time.Duration, wantIntraOp bool)) {
	t.Run("intra-op is faster", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, fastParallelTime, true) })
	})
	t.Run("intra-op is no faster", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, singleThreadTime, false) })
	})
}

func TestModelIsProfiledAtLoadAndRunsAsPlanned(t *testing.T) {
	forBothPlans(t, func(t *testing.T, parallelTime time.Duration, wantIntraOp bool) {
		const frames = 4
		e := newPlanningEngine(t, newTimedRuntime(parallelTime), "")
		loadAndInspect(t, e, frames)
		p := profileOf(t, e, false)
		if !p.Loaded || p.NeedsReload || p.Plan.Cached || !p.Plan.Complete {
			t.Errorf("got %+v, want a complete plan that was measured now and is in use", p)
		}
		if key := p.Plan.Key; key.Device != backend.CPU || key.Library != "test 1" || key.Threads != 2 {
			t.Errorf("got the key %+v", key)
		}
		if got := p.Plan.Choice.Throughput.Median; got != singleThreadTime {
			t.Errorf("a run under load was measured at %v, want %v", got, singleThreadTime)
		}
		if got := p.Plan.Choice.Idle != nil; got != wantIntraOp {
			t.Errorf("intra-op parallelism planned: %v, want %v", got, wantIntraOp)
		}
		used := p.Drift.SingleThread
		unused := p.Drift.Parallel
		if wantIntraOp {
			used, unused = unused, used
		}
		if used.Runs != frames || unused.Runs != 0 {
			t.Errorf("%d frames ran as planned and %d otherwise, want %d and 0", used.Runs, unused.Runs, frames)
		}
	})
}

func TestSecondStartUsesCachedPlan(t *testing.T) {
	forBothPlans(t, func(t *testing.T, parallelTime time.Duration, wantIntraOp bool) {
		dir := filepath.Join(t.TempDir(), "plans")
		first := newPlanningEngine(t, newTimedRuntime(parallelTime), dir)
		loadAndInspect(t, first, 0)
		measured := profileOf(t, first, false).Plan.Measured
		mustSucceed(t, first.Close())

		rt := newTimedRuntime(parallelTime)
		second := newPlanningEngine(t, rt, dir)
		loadAndInspect(t, second, 0)
		if p := profileOf(t, second, false).Plan; !p.Cached || !p.Measured.Equal(measured) {
			t.Errorf("got the plan of %v, cached %v; want the cached one of %v", p.Measured, p.Cached, measured)
		}
		if len(rt.options) != 1 || (rt.options[0].IntraOpThreads == 2) != wantIntraOp {
			t.Errorf("opened %+v, want one session, with intra-op threads: %v", rt.options, wantIntraOp)
		}

		if p := profileOf(t, second, true); p.Plan.Cached || !p.Plan.Measured.After(measured) || p.NeedsReload {
			t.Errorf("measured again: got %+v, want a new plan with the same settings", p)
		}
	})
}

func TestRemeasuredPlanWithOtherSettingsNeedsReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt := newTimedRuntime(singleThreadTime)
		e := newPlanningEngine(t, rt, "")
		loadAndInspect(t, e, 0)
		rt.parallelTime = fastParallelTime
		if p := profileOf(t, e, true); !p.NeedsReload || p.Plan.Choice.Idle == nil {
			t.Errorf("got %+v, want a plan with intra-op parallelism that needs a reload", p)
		}
	})
}

// The profiler must time the model on its self-test ("golden") image, not on blank input. The fake runtime zeroes each
// batch, so the profiler has to fill in the image itself.
func TestModelIsProfiledOnGoldenImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt := newTimedRuntime(fastParallelTime)
		timedRuns := int64(0)
		for _, point := range profileOf(t, newPlanningEngine(t, rt, ""), false).Plan.Surface {
			timedRuns += int64(point.Runs)
		}
		if timedRuns == 0 || rt.runs.Load() < timedRuns {
			t.Fatalf("the runtime saw %d runs, and the plan has %d", rt.runs.Load(), timedRuns)
		}
		if blank := rt.blankRuns.Load(); blank > 0 {
			t.Errorf("%d of %d runs had a blank input, want none", blank, rt.runs.Load())
		}
	})
}

func TestProfileOfUnloadedModelLeavesNothingOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt := newTimedRuntime(fastParallelTime)
		e := newPlanningEngine(t, rt, "")
		if p := profileOf(t, e, false); len(p.Plan.Surface) == 0 || p.Loaded {
			t.Errorf("got %d points, loaded %v; want some, and not loaded", len(p.Plan.Surface), p.Loaded)
		}
		if len(e.Models()) != 0 || rt.open != 0 || rt.leased != 0 {
			t.Errorf("profiling left models %+v, %d sessions and %d leases", e.Models(), rt.open, rt.leased)
		}
		if _, err := e.Profile(t.Context(), "nobody", "", false); !errors.Is(err, inspection.ErrUnknownModel) {
			t.Errorf("got %v, want ErrUnknownModel", err)
		}
		mustSucceed(t, e.Close())
		if _, err := e.Profile(t.Context(), goldenModel, "", false); !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("closed: got %v, want ErrClosed", err)
		}
	})
}

// withWeights returns the repository of goldenModels, with a real graph that has the given weights.
func withWeights(t *testing.T, weights ...float32) *models.Repository {
	t.Helper()
	contents, err := goldenModels(t).List()[0].Model.Contents()
	mustSucceed(t, err)
	graph := onnx.Extension{Weights: []onnx.Weight{{Name: "w", Shape: []int{len(weights)}, Floats: weights}}}
	contents[models.GraphFile], err = onnx.Extend(onnx.Empty("g"), graph)
	mustSucceed(t, err)
	files := fstest.MapFS{}
	for name, data := range contents {
		files["spots/1/"+name] = &fstest.MapFile{Data: data}
	}
	repo, err := models.Open(models.Root{Name: "here", FS: files})
	mustSucceed(t, err)
	return repo
}

func TestVersionWithOtherWeightsInheritsThePlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rt := newTimedRuntime(fastParallelTime)
		e := newPlanningEngine(t, rt, t.TempDir())
		for _, c := range []struct {
			weights  []float32
			inherits bool
		}{{[]float32{1, 2}, false}, {[]float32{3, 4}, true}, {[]float32{1, 2, 3}, false}} {
			e.models = withWeights(t, c.weights...)
			rt.options = nil
			loadAndInspect(t, e, 1)
			if p := profileOf(t, e, false).Plan; p.Inherited != c.inherits || (len(rt.options) == 1) != c.inherits {
				t.Errorf("%+v: got inherited %v, after %d sessions", c, p.Inherited, len(rt.options))
			}
		}
		e.models = withWeights(t, 5, 6)
		rt.wrong = []string{models.DefaultVariant}
		if _, err := e.Prepare(t.Context(), goldenRecipe()); !errors.Is(err, inspection.ErrGolden) {
			t.Errorf("with wrong answers: got %v, want ErrGolden", err)
		}
	})
}

func TestTaughtModelRunsItsInt8GraphWithoutAComparison(t *testing.T) {
	contents, err := goldenModels(t, "int8").List()[0].Model.Contents()
	mustSucceed(t, err)
	quantize := onnx.Node{Op: "QuantizeLinear", Inputs: []string{"x"}, Outputs: []string{"y"}}
	contents["int8.onnx"], err = onnx.Extend(onnx.Empty("g"), onnx.Extension{Nodes: []onnx.Node{quantize}})
	mustSucceed(t, err)
	files := fstest.MapFS{}
	for name, data := range contents {
		files["spots/1/"+name] = &fstest.MapFile{Data: data}
	}
	for name, c := range map[string]struct {
		isTaught, remeasure bool
		wrong, wantTimed    []string
	}{
		"imported":       {wantTimed: []string{"default", "int8"}},
		"taught":         {isTaught: true, wantTimed: []string{"int8"}},
		"wrong answers":  {isTaught: true, wrong: []string{"int8"}, wantTimed: []string{"default"}},
		"measured again": {isTaught: true, remeasure: true, wantTimed: []string{"default", "int8"}},
	} {
		synctest.Test(t, func(t *testing.T) {
			rt := newTimedRuntime(fastParallelTime)
			rt.wrong = c.wrong
			e := newPlanningEngine(t, rt, "")
			e.models, err = models.Open(models.Root{Name: "here", FS: files})
			mustSucceed(t, err)
			if c.isTaught {
				e.models.List()[0].Model.Manifest.Training.Images = []models.TrainingImage{{File: "golden/a.png"}}
			}
			loadAndInspect(t, e, 1)
			var timed []string
			for _, point := range profileOf(t, e, c.remeasure).Plan.Surface {
				timed = append(timed, point.Variant)
			}
			if timed = slices.Compact(timed); !slices.Equal(timed, c.wantTimed) || rt.open != 1 {
				t.Errorf("%s: timed %v, and left %d sessions open; want %v and 1", name, timed, rt.open, c.wantTimed)
			}
		})
	}
}
