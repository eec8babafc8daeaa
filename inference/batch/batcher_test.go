package batch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"pgregory.net/rapid"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

func startBatcher(c CPUConfig) (*CPU, error) {
	return NewCPU(c, slog.New(slog.DiscardHandler), NewMetrics(prometheus.NewRegistry()))
}

// workload is a randomly generated test scenario. It says when each caller submits a task, and how that task behaves.
type workload struct {
	config  CPUConfig
	onLanes bool // onLanes runs the workload on an accelerator, with config.Workers lanes for each size.
	sizes   []int
	takes   time.Duration
	callers []caller
	// closeAt is when the batcher is closed. If it is 0, the batcher is closed after all callers have arrived.
	closeAt time.Duration
}

type caller struct {
	at       time.Duration
	priority inspection.Priority
	session  int
	deadline time.Duration // deadline is measured from the caller's arrival. 0 means no deadline.
	cancel   time.Duration // cancel is how long after its arrival the caller cancels its context. 0 means never.
	fill     time.Duration
	outcome  string
}

var outcomes = []string{"good", "good", "good", "good", "refused", "bad", "exploding", "panicking"}

func drawWorkload(t *rapid.T) workload {
	ms := func(name string, from, to int) time.Duration {
		return time.Duration(rapid.IntRange(from, to).Draw(t, name)) * time.Millisecond
	}
	p := workload{
		config: CPUConfig{
			Workers: rapid.IntRange(1, 4).Draw(t, "workers"),
			Config: Config{
				Queue:    rapid.IntRange(1, 40).Draw(t, "queue"),
				MaxDelay: rapid.SampledFrom([]time.Duration{0, 3 * time.Millisecond}).Draw(t, "delay"),
			},
		},
		sizes: rapid.SampledFrom([][]int{{1}, {1, 2, 4, 8}, {4}, {2, 3}}).Draw(t, "sizes"),
		takes: ms("takes", 0, 20),
	}
	p.onLanes = rapid.Bool().Draw(t, "lanes")
	if rapid.IntRange(0, 3).Draw(t, "closes") == 0 {
		p.closeAt = ms("closeAt", 1, 60)
	}
	for range rapid.IntRange(1, 40).Draw(t, "callers") {
		c := caller{
			at:       ms("at", 0, 60),
			priority: inspection.Priority(rapid.IntRange(0, 2).Draw(t, "class")),
			session:  rapid.IntRange(0, 1).Draw(t, "session"),
			fill:     ms("fill", 0, 3),
			outcome:  rapid.SampledFrom(outcomes).Draw(t, "fate"),
		}
		if rapid.Bool().Draw(t, "hurries") {
			c.deadline = ms("deadline", -1, 80)
		}
		if rapid.IntRange(0, 3).Draw(t, "leaves") == 0 {
			c.cancel = ms("cancel", 1, 60)
		}
		p.callers = append(p.callers, c)
	}
	return p
}

// Every caller must get its own result exactly once, even when tasks are cancelled, expire, fail or panic.
func TestBatcherRepliesToEachCallerOnce(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		p := drawWorkload(rt)
		var err error
		synctest.Test(t, func(*testing.T) { err = p.play() })
		if err != nil {
			rt.Fatal(err)
		}
	})
}

// start returns the workload's batcher, and the model under which it queues the samples of each session.
func (p workload) start(sessions []*fakeSession) (_ *Batcher, queued []Model, closeAll func(), _ error) {
	if !p.onLanes {
		b, err := startBatcher(p.config)
		if err != nil {
			return nil, nil, nil, err
		}
		return b.Batcher, []Model{sessions[0], sessions[1]}, b.Close, nil
	}
	a, err := NewAccelerator(p.config.Config, slog.New(slog.DiscardHandler), NewMetrics(nil))
	if err != nil {
		return nil, nil, nil, err
	}
	var all []*Lane
	for _, s := range sessions {
		lanes := openLanes(s, p.config.Workers)
		all = append(all, lanes...)
		queued = append(queued, NewLanes("gpu", lanes, nil))
	}
	return a.Batcher, queued, sync.OnceFunc(func() {
		a.Close()
		closeLanes(all)
	}), nil
}

func (p workload) play() error {
	fate := func(kind string) func(uint32) bool {
		return func(n uint32) bool { return n > 0 && n <= uint32(len(p.callers)) && p.callers[n-1].outcome == kind }
	}
	sessions := make([]*fakeSession, 2)
	for i := range sessions {
		sessions[i] = &fakeSession{sizes: p.sizes, takes: p.takes, bad: fate("bad"), panics: fate("exploding")}
	}
	b, queued, closeBatcher, err := p.start(sessions)
	if err != nil {
		return err
	}
	tasks := make([]*fakeTask, len(p.callers))
	errs := make([]error, len(p.callers))
	var wg sync.WaitGroup
	for i, c := range p.callers {
		wg.Go(func() {
			time.Sleep(c.at)
			ctx, cancel := context.WithCancel(context.Background())
			defer cancel()
			if c.cancel > 0 {
				defer time.AfterFunc(c.cancel, cancel).Stop()
			}
			o := Options{Priority: c.priority}
			if c.deadline != 0 {
				o.Deadline = time.Now().Add(c.deadline)
			}
			tasks[i] = &fakeTask{
				number:   uint32(i + 1),
				deadline: o.Deadline,
				takes:    c.fill,
				panics:   c.outcome == "panicking",
			}
			if c.outcome == "refused" {
				tasks[i].refuse = inspection.ErrImage
			}
			errs[i] = b.Do(ctx, queued[c.session], o, tasks[i])
		})
	}
	if p.closeAt > 0 {
		time.Sleep(p.closeAt)
		closeBatcher()
	}
	wg.Wait()
	closeBatcher()
	closeBatcher()
	for i, c := range p.callers {
		if err := errors.Join(tasks[i].check(errs[i]), p.expected(c, errs[i])); err != nil {
			return fmt.Errorf("caller %d: %w", i+1, err)
		}
	}
	return p.checkRuns(sessions)
}

// expected checks that err is a valid result for caller c. In particular, c must not receive an error caused by another
// caller's task.
func (p workload) expected(c caller, err error) error {
	own := map[string]bool{
		"good":      err == nil,
		"refused":   errors.Is(err, inspection.ErrImage),
		"bad":       errors.Is(err, errBad),
		"exploding": isPanic(err),
		"panicking": isPanic(err),
	}[c.outcome]
	switch {
	case own,
		errors.Is(err, inspection.ErrOverloaded) && len(p.callers) > p.config.Queue,
		errors.Is(err, inspection.ErrDeadline) && c.deadline != 0,
		errors.Is(err, context.Canceled) && c.cancel > 0,
		errors.Is(err, inspection.ErrClosed) && p.closeAt > 0:
		return nil
	}
	return fmt.Errorf("a %s one got another's fate: %w", c.outcome, err)
}

func isPanic(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), "panic while judging")
}

func (p workload) checkRuns(sessions []*fakeSession) error {
	for i, s := range sessions {
		if s.leased != 0 {
			return fmt.Errorf("%d leases were never released", s.leased)
		}
		if s.most > p.config.Workers {
			return fmt.Errorf("%d runs at the same time with %d workers", s.most, p.config.Workers)
		}
		for _, members := range s.ran {
			if !slices.Contains(p.sizes, len(members)) {
				return fmt.Errorf("a batch of %d was run, sizes are %v", len(members), p.sizes)
			}
			for at, n := range members {
				if n == 0 && at == 0 {
					return errors.New("a batch of nothing but padding was run")
				}
				if n > uint32(len(p.callers)) {
					return fmt.Errorf("padding was not cleared: %#x", n)
				}
				if n > 0 && p.callers[n-1].session != i {
					return fmt.Errorf("caller %d was run on another session", n)
				}
			}
		}
	}
	return nil
}

// occupyWorker keeps the batcher's only worker busy with one sample.
func occupyWorker(b *CPU, s *fakeSession, wg *sync.WaitGroup) {
	wg.Go(func() { _ = b.Do(context.Background(), s, Options{}, &fakeTask{number: 9999}) })
	synctest.Wait()
}

func TestBatcherFormsBatchesFromQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 100}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1, 2, 4, 8}, takes: 500 * ms, each: 500 * ms}
		var c schedule.Curve
		for _, size := range s.sizes {
			d := s.takes + time.Duration(size)*s.each
			c = append(c, schedule.Point{Size: size, Expected: d, P99: d})
		}
		mustSucceed(t, b.SetCurve(s, c))
		var wg sync.WaitGroup
		occupyWorker(b, s, &wg)
		for i := range 11 {
			wg.Go(
				func() {
					mustSucceed(t, b.Do(context.Background(), s, Options{}, &fakeTask{number: uint32(i + 1)}))
				},
			)
		}
		wg.Wait()
		b.Close()
		var got []int
		for _, r := range s.ran {
			got = append(got, len(r))
		}
		if want := []int{1, 8, 2, 1}; !slices.Equal(got, want) {
			t.Errorf("got batches of %v, want %v: nothing is padded where that is slower", got, want)
		}
	})
}

func TestBatcherRunsSingleSamplesOnCPU(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 100, MaxDelay: time.Second}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1, 2, 4}, takes: 10 * time.Millisecond, device: backend.CPU}
		start := time.Now()
		var wg sync.WaitGroup
		for i := range 8 {
			wg.Go(
				func() {
					mustSucceed(t, b.Do(context.Background(), s, Options{}, &fakeTask{number: uint32(i + 1)}))
				},
			)
		}
		wg.Wait()
		if took := time.Since(start); len(s.ran) != 8 || took != 40*time.Millisecond {
			t.Errorf("got %d runs in %v, want 8 on two workers in 40 ms", len(s.ran), took)
		}
		b.Close()
	})
}

func TestBatcherPrioritizesClasses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 3}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1}, takes: time.Second}
		var wg sync.WaitGroup
		occupyWorker(b, s, &wg)
		do := func(n uint32, p inspection.Priority) {
			wg.Go(
				func() {
					mustSucceed(t, b.Do(context.Background(), s, Options{Priority: p}, &fakeTask{number: n}))
				},
			)
			synctest.Wait()
		}
		for n := range uint32(3) {
			do(21+n, inspection.PriorityBulk)
		}
		err = b.Do(context.Background(), s, Options{Priority: inspection.PriorityBulk}, &fakeTask{number: 24})
		if !errors.Is(err, inspection.ErrOverloaded) {
			t.Errorf("a fourth in a queue of three: got %v, want ErrOverloaded", err)
		}
		do(1, inspection.PriorityLine) // a full bulk queue must not block a production frame
		wg.Wait()
		b.Close()
		if got, want := fmt.Sprint(s.ran), "[[9999] [1] [21] [22] [23]]"; got != want {
			t.Errorf("got runs %s, want %s", got, want)
		}
	})
}

func TestBatcherSkipsExpiredAndCancelledTasks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 1}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1}, takes: time.Hour}
		var wg sync.WaitGroup
		occupyWorker(b, s, &wg)
		start := time.Now()
		past := &fakeTask{number: 1}
		err = b.Do(context.Background(), s, Options{Deadline: start}, past)
		if !errors.Is(err, inspection.ErrDeadline) || past.fills > 0 {
			t.Errorf("a deadline that is now: got %v after %d fills, want ErrDeadline", err, past.fills)
		}
		soon := &fakeTask{number: 2}
		err = b.Do(context.Background(), s, Options{Deadline: start.Add(time.Second)}, soon)
		if took := time.Since(start); !errors.Is(err, inspection.ErrDeadline) || took != time.Second || soon.fills > 0 {
			t.Errorf("a deadline in the queue: got %v after %v and %d fills, want ErrDeadline after 1 s",
				err, took, soon.fills)
		}
		// Both tasks have left the single-slot queue, so there is room again.
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		gone := &fakeTask{number: 3}
		if err := b.Do(ctx, s, Options{}, gone); !errors.Is(err, context.DeadlineExceeded) || gone.fills > 0 {
			t.Errorf("a context that ends in the queue: got %v after %d fills", err, gone.fills)
		}
		ended, end := context.WithCancel(context.Background())
		end()
		if err := b.Do(ended, s, Options{}, &fakeTask{number: 4}); !errors.Is(err, context.Canceled) {
			t.Errorf("a context that had ended: got %v, want context.Canceled", err)
		}
		wg.Wait()
		b.Close()
		if len(s.ran) != 1 {
			t.Errorf("got runs %v, want only the one that held the worker", s.ran)
		}
	})
}

func TestBatcherMaxDelayFillsBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 10, MaxDelay: 10 * time.Millisecond}})
		mustSucceed(t, err)
		s := &fakeSession{sizes: []int{1, 2, 4}}
		mustSucceed(t, b.SetCurve(s, schedule.OverheadCurve(s.sizes)))
		var wg sync.WaitGroup
		start := time.Now()
		for i := range 4 {
			wg.Go(func() {
				time.Sleep(time.Duration(i) * 2 * time.Millisecond)
				mustSucceed(t, b.Do(context.Background(), s, Options{}, &fakeTask{number: uint32(i + 1)}))
			})
		}
		wg.Wait()
		if took := time.Since(start); len(s.ran) != 1 || took != 6*time.Millisecond {
			t.Errorf("got runs %v after %v, want one of 4 as soon as it is full, after 6 ms", s.ran, took)
		}
		mustSucceed(t, b.Do(context.Background(), s, Options{}, &fakeTask{number: 5}))
		if took := time.Since(start); took != 16*time.Millisecond {
			t.Errorf("a lonely one took until %v, want 16 ms: it waits for the delay and no longer", took)
		}
		b.Close()
	})
}

func TestCPUConfigValidation(t *testing.T) {
	for _, c := range []CPUConfig{{Queue: 1}, {Workers: 1}, {Workers: 1, Queue: 1, MaxDelay: -1}} {
		if _, err := startBatcher(c); !errors.Is(err, inspection.ErrInvalid) {
			t.Errorf("%+v: got %v, want ErrInvalid", c, err)
		}
	}
}
