package device

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

const ms = time.Millisecond

func mustSucceed(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// sleepingSession is a runtime with one session, whose runs only sleep. A sample is one byte.
type sleepingSession struct {
	sizes           []int
	takes, parallel time.Duration
	lastInput       atomic.Pointer[[]byte]
}

func (s *sleepingSession) Open(context.Context, *models.Model, backend.OpenOptions) (backend.Session, error) {
	return s, nil
}
func (s *sleepingSession) BatchSizes() []int { return s.sizes }
func (*sleepingSession) Device() string      { return backend.CPU }
func (*sleepingSession) Fallbacks() []string { return nil }
func (*sleepingSession) Close() error        { return nil }
func (s *sleepingSession) Lease(size int) (backend.Batch, error) {
	return sleepingBatch{s, make([]byte, size)}, nil
}

type sleepingBatch struct {
	*sleepingSession
	input []byte
}

func (b sleepingBatch) Inputs() [][]byte                      { return [][]byte{b.input} }
func (sleepingBatch) Release()                                {}
func (b sleepingBatch) Run() ([]decode.Output, error)         { return b.sleep(b.takes) }
func (b sleepingBatch) RunParallel() ([]decode.Output, error) { return b.sleep(b.parallel) }

func (b sleepingBatch) sleep(perSample time.Duration) ([]decode.Output, error) {
	b.lastInput.Store(&b.input)
	time.Sleep(time.Duration(len(b.input)) * perSample)
	return nil, nil
}

type noTask struct{}

func (noTask) Fill(int, [][]byte) error                              { return nil }
func (noTask) Read([]decode.Output, int, time.Time, time.Time) error { return nil }
func (noTask) Release()                                              {}

// newPool returns a pool with a CPU of two workers.
func newPool(t *testing.T, rt backend.Runtime) *Pool {
	t.Helper()
	p, err := New(Config{
		Threads:  2,
		Batching: batch.Config{Queue: 100},
		Metrics:  batch.NewMetrics(nil),
		Planning: Planning{Budget: 3 * time.Second, Dir: t.TempDir()},
	}, rt, slog.New(slog.DiscardHandler), nil)
	mustSucceed(t, err)
	t.Cleanup(p.Stop)
	return p
}

// newVersion returns a model that is not open. All such models have the same structure.
func newVersion(t *testing.T, p *Pool, weight float32) *Model {
	t.Helper()
	const manifest = `{task: classify, labels: [good, bad], batch_sizes: [1],
inputs: [{name: x, layout: NCHW, type: uint8, width: 1, height: 1, color: gray, resize: none}],
output: {decoder: classifier, tensors: {scores: s}, activation: none}}`
	weights := onnx.Extension{Weights: []onnx.Weight{{Name: "w", Shape: []int{2}, Floats: []float32{weight, 1}}}}
	graph, err := onnx.Extend(onnx.Empty("g"), weights)
	mustSucceed(t, err)
	files := fstest.MapFS{"m/1/model.yaml": {Data: []byte(manifest)}, "m/1/model.onnx": {Data: graph}}
	repo, err := models.Open(models.Root{Name: "here", FS: files})
	mustSucceed(t, err)
	source, err := repo.Get("m", "")
	mustSucceed(t, err)
	m, err := p.NewModel(source, nil)
	mustSucceed(t, err)
	return m
}

func TestDescriptionReportsDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sleepingSession{sizes: []int{1}, takes: 10 * ms, parallel: 6 * ms}
		m := newVersion(t, newPool(t, s), 1)
		mustSucceed(t, m.Open(t.Context()))
		defer m.Close()
		frames := func(n int) {
			for range n {
				mustSucceed(
					t,
					m.Dispatch(batch.Options{}, batch.Reservation{}).Do(t.Context(), batch.Options{}, noTask{}),
				)
				time.Sleep(2 * ms) // Keep the pause short, because drift detection ignores runs on an idle node.
			}
		}
		frames(5000)
		if got := m.Describe().Drift; got != "" {
			t.Errorf("as measured: says %q, want nothing", got)
		}
		if r := m.cpu.profile.monitor.Report(); r.Parallel.Runs != 5000 || r.Parallel.P99 != 6*ms {
			t.Errorf("got %+v, want 5000 runs by all threads of 6 ms", r)
		}
		s.parallel = 9 * ms
		frames(5000)
		if got := m.Describe().Drift; !strings.Contains(got, "1.50 times what was measured") ||
			!strings.Contains(got, "assay models profile") {
			t.Errorf("half slower for 50 s: says %q, want the ratio and the next step", got)
		}
	})
}

func TestUnsharedAndIncompletePlansArePassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &sleepingSession{sizes: []int{1}, takes: 10 * ms, parallel: 6 * ms}
		measured, err := newVersion(t, newPool(t, s), 3).Profile(t.Context(), true)
		mustSucceed(t, err)
		p := newPool(t, s)
		first, second := newVersion(t, p, 1), newVersion(t, p, 2)
		wantInherited := func(name string, want bool) {
			got, err := second.Profile(t.Context(), false)
			if err != nil || got.Plan.Inherited != want {
				t.Errorf("%s: inherited a plan: %v, %v; want %v", name, got.Plan.Inherited, err, want)
			}
			mustSucceed(t, os.RemoveAll(p.config.Planning.Dir))
		}
		incomplete := measured.Plan
		incomplete.Complete = false
		p.planner.Share(incomplete, first.structureKey(p.cpuKey(first)))
		close(p.NoteFrame())
		wantInherited("an incomplete plan beside a line", true)
		p.editor.newest.Store(nil)
		wantInherited("an incomplete plan without a line", false)
		p.planner.Share(measured.Plan, first.structureKey(p.cpuKey(first)))
		wantInherited("the next version", true)
	})
}

func TestFrameDoesNotWaitForAWarmUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPool(t, nil)
		close(p.NoteFrame())
		s := &sleepingSession{sizes: []int{1}, takes: ms, parallel: ms}
		// Two nested warm-ups would leave the frame no worker, if they ran on workers.
		mustSucceed(t, p.runWarmUp(t.Context(), 1, func() error {
			return p.runWarmUp(t.Context(), 1, func() error {
				return p.CPU().Do(t.Context(), s, batch.Options{}, noTask{})
			})
		}))
	})
}

// While another model is being profiled, a production frame waits for at most one profiling run.
func TestProfilingDelaysFramesByOneRunAtMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPool(t, nil).CPU()
		planner, err := plan.New(plan.Config{}, slog.New(slog.DiscardHandler))
		mustSucceed(t, err)
		measured := &sleepingSession{takes: 30 * ms, parallel: 16 * ms}
		measured.sizes = []int{1, 2, 4}
		ctx, cancel := context.WithCancel(t.Context())
		var delays []time.Duration
		var line sync.WaitGroup
		line.Go(func() {
			s := &sleepingSession{sizes: []int{1}, takes: 10 * ms, parallel: 10 * ms}
			var frames sync.WaitGroup
			for i := 0; ctx.Err() == nil; i++ {
				var took time.Duration
				frames.Go(func() {
					start := time.Now()
					err := b.Do(context.Background(), s, batch.Options{Priority: inspection.Priority(i % 2)},
						noTask{})
					if err != nil {
						t.Error(err)
					}
					took = time.Since(start)
				})
				// Vary the pause, so that frames arrive at different points during a profiling run.
				time.Sleep(time.Duration(17+i%29) * ms)
				frames.Wait()
				delays = append(delays, took-10*ms)
			}
		})
		p, err := planner.Measure(ctx, plan.Key{},
			plan.SearchSpace{Variants: []string{"default"}, Cores: 2, Batches: measured.sizes},
			profileRunner{batcher: b, graphs: map[string]backend.Session{"default": measured}})
		cancel()
		line.Wait()
		mustSucceed(t, err)
		longest := time.Duration(0)
		for _, q := range p.Surface {
			longest = max(longest, q.Median)
		}
		if worst := slices.Max(delays); len(delays) < 20 || worst > longest || worst == 0 {
			t.Errorf(
				"%d frames of the line waited up to %v, the longest measured run took %v: "+
					"want one run at most, and some wait",
				len(delays),
				worst,
				longest,
			)
		}
		if p.Choice.Throughput.Median != 30*ms || p.Choice.Throughput.Callers != 2 {
			t.Errorf("beside a line, one thread a run was measured as %+v, want 30 ms", p.Choice.Throughput)
		}
	})
}

// Profiling must fill the whole batch with copies of the model's self-test ("golden") image, because run time can
// depend on the input.
func TestProfileRunnerFillsBatchWithGoldenImage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newPool(t, nil).CPU()
		s := &sleepingSession{sizes: []int{4}, takes: 8 * ms, parallel: 5 * ms}
		x := profileRunner{
			batcher: b,
			graphs:  map[string]backend.Session{"a": s},
			input:   []golden.Sample{{Inputs: [][]byte{{7}}}},
		}
		for _, threads := range []int{1, 2} {
			_, err := x.Run(t.Context(), plan.Setting{Variant: "a", Callers: 1, Threads: threads, Batch: 4})
			if err != nil {
				t.Fatal(err)
			}
			if got := *s.lastInput.Load(); !slices.Equal(got, []byte{7, 7, 7, 7}) {
				t.Errorf("by %d threads it ran on %v", threads, got)
			}
		}
	})
}

func TestPlanSeedsScheduler(t *testing.T) {
	pool := newPool(t, nil)
	point := func(threads, callers, batch int, median time.Duration) plan.Point {
		return plan.Point{
			Setting: plan.Setting{Variant: "a", Threads: threads, Callers: callers, Batch: batch},
			Median:  median,
			P99:     median + ms,
		}
	}
	idle := point(2, 1, 1, 3*ms)
	r := &cpuReplica{pool: pool, session: &sleepingSession{sizes: []int{1, 2}}}
	p := plan.Plan{
		Surface: plan.Surface{point(1, 2, 2, 9*ms), point(1, 2, 1, 5*ms), idle},
		Choice:  plan.Choice{Throughput: point(1, 2, 2, 9*ms), Idle: &idle},
	}
	mustSucceed(t, r.seedScheduler(p))
	c, ok := pool.CPU().Curve(r.session)
	if !ok || len(c) != 2 || c[0].Size != 1 || c[0].Expected != 5*ms || c[0].P99 < 6*ms || c[1].Size != 2 ||
		c[1].Expected != 9*ms {
		t.Errorf("got curve %v, %t; want what the plan measured with every thread at work", c, ok)
	}
	p.Surface = p.Surface[:1]
	if err := r.seedScheduler(p); !errors.Is(err, inspection.ErrInvalid) {
		t.Errorf("a plan without the smallest batch: got %v, want ErrInvalid", err)
	}
}
