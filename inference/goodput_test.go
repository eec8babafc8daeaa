package inference

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	st "github.com/assay-vision/assay/inference/schedule/scheduletest"
)

// simulatedSession is a fake Session that computes nothing. Each run sleeps for as long as the simulated device would
// take.
type simulatedSession struct {
	device st.Device
	kind   string
}

func (s *simulatedSession) BatchSizes() []int   { return s.device.Sizes }
func (s *simulatedSession) Device() string      { return s.kind }
func (s *simulatedSession) Fallbacks() []string { return nil }
func (s *simulatedSession) Close() error        { return nil }
func (s *simulatedSession) Lease(size int) (backend.Batch, error) {
	return simulatedBatch{s, size}, nil
}

type simulatedBatch struct {
	*simulatedSession
	size int
}

func (simulatedBatch) Inputs() [][]byte { return nil }
func (simulatedBatch) Release()         {}
func (s simulatedBatch) Run() ([]decode.Output, error) {
	time.Sleep(s.device.Takes(s.size))
	return nil, nil
}

type noTask struct{}

func (noTask) Fill(int, [][]byte) error                              { return nil }
func (noTask) Read([]decode.Output, int, time.Time, time.Time) error { return nil }
func (noTask) Release()                                              {}

func curveOf(d st.Device) (c schedule.Curve) {
	for _, size := range d.Sizes {
		takes := d.Takes(size)
		c = append(c, schedule.Point{Size: size, Expected: takes, P99: takes})
	}
	return c
}

// serve sends a sequence of simulated requests through a real batcher in virtual time. The argument curve gives the run
// time for each batch size. If curve is nil, the batcher learns the run times as it goes.
func serve(t *testing.T, d st.Device, curve schedule.Curve, trace []st.Arrival) (res st.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		play(t, &simulatedSession{device: d, kind: d.Name}, d.Executors, curve, trace, res.Add)
	})
	return res
}

// play sends a sequence of simulated requests through a real batcher to session s. It passes the outcome of each
// request to note, one call at a time. It must run inside a synctest bubble.
func play(
	t *testing.T,
	s backend.Session,
	workers int,
	curve schedule.Curve,
	trace []st.Arrival,
	note func(a st.Arrival, inTime bool),
) {
	t.Helper()
	b, model, stop := startExecutor(t, s, workers)
	if curve != nil {
		mustSucceed(t, b.SetCurve(model, curve))
	}
	start := time.Now()
	var mu sync.Mutex
	var callers sync.WaitGroup
	var fair fairness
	for _, a := range trace {
		time.Sleep(a.At - time.Since(start))
		callers.Go(func() {
			due := start.Add(a.Due())
			err := fair.do("camera", due, func(opts batch.Options) error {
				// One worker means a GPU. As in dispatcher.do, disable fairness between cameras on a GPU.
				if workers == 1 {
					opts.Standing = schedule.Standing{}
				}
				return b.Do(context.Background(), model, opts, noTask{})
			})
			now := time.Now()
			mu.Lock()
			defer mu.Unlock()
			note(a, err == nil && !now.After(due))
			if err != nil && now.After(due) {
				t.Errorf("a sample due at %v was given up at %v: that is no answer in time", a.Due(), now.Sub(start))
			}
		})
	}
	callers.Wait()
	stop()
}

// oneSize restricts a session to the batch size of a lane.
type oneSize struct {
	backend.Session
	size int
}

func (s oneSize) BatchSizes() []int { return []int{s.size} }

// startExecutor returns a CPU with the given workers, or else an accelerator with one lane for each batch size.
func startExecutor(t *testing.T, s backend.Session, workers int) (_ *batch.Batcher, _ batch.Model, stop func()) {
	t.Helper()
	config := batch.Config{Queue: 1024}
	if workers > 1 {
		b, err := startBatcher(batch.CPUConfig{Workers: workers, Config: config})
		mustSucceed(t, err)
		return b.Batcher, s, b.Close
	}
	a, err := batch.NewAccelerator(config, slog.New(slog.DiscardHandler), batch.NewMetrics(nil))
	mustSucceed(t, err)
	var lanes []*batch.Lane
	for _, size := range s.BatchSizes() {
		lane, err := batch.OpenLane(func() (backend.Session, error) { return oneSize{s, size}, nil })
		mustSucceed(t, err)
		lanes = append(lanes, lane)
	}
	return a.Batcher, batch.NewLanes(s.Device(), lanes, nil), func() {
		a.Close()
		for _, lane := range lanes {
			mustSucceed(t, lane.Close())
		}
	}
}

// timeScale slows all devices down, so that many simulated seconds cost few events.
const timeScale = 10

const tight, deadline, loose = timeScale * 25 * ms, timeScale * 50 * ms, timeScale * 150 * ms

// scenario is a test case for the batcher's goodput, which is the fraction of frames answered on time.
type scenario struct {
	device st.Device
	load   float64
	burst  int
	mixed  bool
	lasts  time.Duration
	// floor is the minimum goodput, as a fraction of the theoretical maximum. If mixed is true, it is instead a
	// fraction of the best baseline policy's goodput.
	floor float64
	// tight is the minimum fraction of frames with short deadlines that must be on time. 0 skips this check.
	tight float64
}

func scenarios() (all []scenario) {
	cpu := st.CPU().Slowed(timeScale)
	gpu := st.GPU().Slowed(timeScale)
	const long, short = 850 * time.Second, 260 * time.Second
	for _, p := range []struct{ load, cpu, gpu float64 }{
		{0.8, 0.99, 0.99}, {0.9, 0.95, 0.99}, {1.0, 0.95, 0.93}, {1.25, 0.97, 0.97}, {1.5, 0.98, 0.97}, {2.0, 0.98, 0.98},
	} {
		all = append(all,
			scenario{device: cpu, load: p.load, burst: 1, lasts: long, floor: p.cpu},
			scenario{device: gpu, load: p.load, burst: 1, lasts: short, floor: p.gpu})
	}
	for _, burst := range []int{1, 6} {
		all = append(all,
			scenario{
				device: cpu,
				load:   0.9,
				burst:  burst,
				mixed:  true,
				lasts:  long,
				floor:  0.98,
				tight:  0.95,
			},
			scenario{device: cpu, load: 1.1, burst: burst, mixed: true, lasts: long, floor: 0.98},
			// This case is hard for the GPU. It needs large batches to be efficient, but a large batch only just meets
			// the shortest deadline.
			scenario{
				device: gpu,
				load:   0.9,
				burst:  burst,
				mixed:  true,
				lasts:  short,
				floor:  0.98,
				tight:  0.7,
			},
			scenario{device: gpu, load: 1.1, burst: burst, mixed: true, lasts: short, floor: 0.98})
	}
	return all
}

func (s scenario) trace() []st.Arrival {
	rng := rand.New(rand.NewPCG(7, uint64(s.load*100)))
	trace := st.Poisson(rng, s.load*s.device.Capacity(), s.lasts, s.burst, deadline)
	if s.mixed {
		trace = st.Mix(rng, trace, 0.3, tight, loose)
	}
	return trace
}

// This test measures the fraction of frames that the real batcher answers on time. It compares the result with the
// theoretical ideal, and with simpler scheduling policies at their best batch size. Time is virtual, so the results do
// not depend on the machine.
func TestGoodputUnderDeadlines(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates hours of load")
	}
	var simulated time.Duration
	for _, s := range scenarios() {
		trace := s.trace()
		simulated += s.lasts
		name := fmt.Sprintf("%s load %.2f bursts of %d", s.device.Name, s.load, s.burst)
		ours := serve(t, s.device, curveOf(s.device), trace)
		if ours.Total != len(trace) {
			t.Fatalf("%s: %d samples were answered, want %d", name, ours.Total, len(trace))
		}
		if s.mixed {
			s.checkMixed(t, name, ours, trace)
		} else {
			s.checkUniform(t, name, ours, trace)
		}
	}
	t.Logf("%v simulated", simulated)
	if simulated < 10_000*time.Second {
		t.Errorf("got %v simulated, want 10,000 s", simulated)
	}
}

func (s scenario) checkUniform(t *testing.T, name string, ours st.Result, trace []st.Arrival) {
	ideal := st.IdealGoodput(s.load)
	share := func(r st.Result) float64 { return r.Goodput() / ideal }
	fifo, _ := st.SimulateBest(s.device, st.FIFO, trace)
	reject, _ := st.SimulateBest(s.device, st.FIFOReject, trace)
	timeout, _ := st.SimulateBest(s.device, st.Timeout, trace)
	edf, _ := st.SimulateBest(s.device, st.EDF, trace)
	drop, _ := st.SimulateBest(s.device, st.EarlyDrop, trace)
	t.Logf(
		"%-28s of ideal: ours %.3f | FIFO %.3f, reject %.3f, tuned timeout %.3f, naive EDF %.3f, EDF+drop %.3f | n %d",
		name, share(ours), share(fifo), share(reject), share(timeout), share(edf), share(drop), ours.Total,
	)
	if share(ours) < s.floor {
		t.Errorf("%s: got %.3f of the ideal goodput, want %.3f", name, share(ours), s.floor)
	}
	for what, r := range map[string]st.Result{
		"FIFO":              fifo,
		"FIFO that rejects": reject,
		"a tuned timeout":   timeout,
		"EDF":               edf,
		"EDF that drops":    drop,
	} {
		if ours.Goodput() < 0.97*r.Goodput() {
			t.Errorf("%s: got goodput %.3f, %s has %.3f", name, ours.Goodput(), what, r.Goodput())
		}
	}
	if s.device.Executors == 1 && s.load == 0.9 && (share(edf) > 0.5 || share(ours) < 0.95) {
		t.Errorf("%s: naive EDF has %.3f, ours %.3f: want the trap to be one, and us outside of it",
			name, share(edf), share(ours))
	}
}

func (s scenario) checkMixed(t *testing.T, name string, ours st.Result, trace []st.Arrival) {
	var best float64
	text := ""
	for _, p := range []struct {
		name   string
		policy st.Policy
	}{{"FIFO", st.FIFO}, {"reject", st.FIFOReject}, {"priorities", st.Priorities}, {"naive EDF", st.EDF}, {"EDF+drop", st.EarlyDrop}} {
		r, _ := st.SimulateBest(s.device, p.policy, trace)
		text += fmt.Sprintf(" %s %.3f (%.3f)", p.name, r.Goodput(), r.TightGoodput())
		best = max(best, r.Goodput())
	}
	t.Logf("%-28s mixed, all (tight): ours %.3f (%.3f) |%s | n %d",
		name, ours.Goodput(), ours.TightGoodput(), text, ours.Total)
	if ours.Goodput() < s.floor*best {
		t.Errorf("%s: got goodput %.3f, want %.2f of the best simulated, %.3f", name, ours.Goodput(), s.floor, best)
	}
	if ours.TightGoodput() < s.tight {
		t.Errorf("%s: got %.3f of the tight ones in time, want %.3f", name, ours.TightGoodput(), s.tight)
	}
}

// noisySession has log-normally distributed run times, as on a shared machine.
type noisySession struct {
	*simulatedSession
	mu  sync.Mutex
	rng *rand.Rand
}

func (v *noisySession) Lease(size int) (backend.Batch, error) {
	return noisyBatch{simulatedBatch{v.simulatedSession, size}, v}, nil
}

type noisyBatch struct {
	simulatedBatch
	of *noisySession
}

func (v noisyBatch) Run() ([]decode.Output, error) {
	const sigma = 0.25 // The run time is multiplied by log-normal noise with this sigma and a mean of 1.
	v.of.mu.Lock()
	factor := math.Exp(sigma*v.of.rng.NormFloat64() - sigma*sigma/2)
	v.of.mu.Unlock()
	time.Sleep(time.Duration(factor * float64(v.device.Takes(v.size))))
	return nil, nil
}

// Frames with tight deadlines should keep their priority when inference times vary randomly, and should not be the
// first to be dropped.
func TestGoodputWithNoisyRunTimes(t *testing.T) {
	d := st.Device{
		Name:      "varying",
		Executors: 2,
		Sizes:     []int{1},
		Takes:     func(size int) time.Duration { return timeScale * 118 * ms / 10 * time.Duration(size) },
	}
	curve := schedule.Curve{{Size: 1, Expected: d.Takes(1), P99: d.Takes(1) * 3 / 2}}
	for _, c := range []struct{ load, all, tight float64 }{{0.7, 0.96, 0.88}, {0.9, 0.935, 0.79}, {1.1, 0.85, 0.68}, {1.5, 0.64, 0.57}} {
		rng := rand.New(rand.NewPCG(7, uint64(c.load*100)))
		trace := st.Mix(rng, st.Poisson(rng, c.load*d.Capacity(), 400*time.Second, 1, 0), 0.3, timeScale*21*ms,
			timeScale*146*ms)
		var r st.Result
		synctest.Test(t, func(t *testing.T) {
			play(
				t,
				&noisySession{
					simulatedSession: &simulatedSession{device: d, kind: d.Name},
					rng:              rand.New(rand.NewPCG(1, 2)),
				},
				d.Executors,
				curve,
				trace,
				r.Add,
			)
		})
		t.Logf("load %.1f, all (tight): %.3f (%.3f) | n %d", c.load, r.Goodput(), r.TightGoodput(), r.Total)
		if r.Goodput() < c.all || r.TightGoodput() < c.tight {
			t.Errorf("load %.1f: got %.3f of all and %.3f of the tight ones in time, want %.3f and %.3f",
				c.load, r.Goodput(), r.TightGoodput(), c.all, c.tight)
		}
	}
}

// The batcher must meet most deadlines even for a model that was never profiled. It has to learn the run times as it
// goes.
func TestGoodputWithoutProfile(t *testing.T) {
	for _, d := range []st.Device{st.CPU().Slowed(timeScale), st.GPU().Slowed(timeScale)} {
		for _, load := range []float64{0.8, 1.25} {
			s := scenario{device: d, load: load, burst: 1, lasts: 100 * time.Second}
			r := serve(t, d, nil, s.trace())
			t.Logf("%s load %.2f, nothing known: %.3f of ideal", d.Name, load, r.Goodput()/st.IdealGoodput(load))
			if got := r.Goodput() / st.IdealGoodput(load); got < 0.9 {
				t.Errorf("%s load %.2f: got %.3f of the ideal goodput, want 0.9", d.Name, load, got)
			}
		}
	}
}

// Under overload, the scheduler should prefer samples that will finish well before their deadline. A run that finishes
// late wastes time that another sample could have used.
func TestGoodputUnderOverloadWithNoisyRunTimes(t *testing.T) {
	d := st.Device{
		Name:      "varying",
		Executors: 2,
		Sizes:     []int{1},
		Takes:     func(int) time.Duration { return timeScale * 118 * ms / 10 },
	}
	curve := schedule.Curve{{Size: 1, Expected: d.Takes(1), P99: d.Takes(1) * 3 / 2}}
	for _, c := range []struct{ load, floor float64 }{{0.9, 0.93}, {1.25, 0.95}, {2, 0.97}} {
		trace := scenario{device: d, load: c.load, burst: 1, lasts: 400 * time.Second}.trace()
		var r st.Result
		synctest.Test(t, func(t *testing.T) {
			s := &noisySession{
				simulatedSession: &simulatedSession{device: d, kind: d.Name},
				rng:              rand.New(rand.NewPCG(1, 2)),
			}
			play(t, s, d.Executors, curve, trace, r.Add)
		})
		got := r.Goodput() / st.IdealGoodput(c.load)
		t.Logf("load %.2f: %.3f of ideal | n %d", c.load, got, r.Total)
		if got < c.floor {
			t.Errorf("load %.2f: got %.3f of the ideal goodput, want %.3f", c.load, got, c.floor)
		}
	}
}
