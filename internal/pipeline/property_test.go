package pipeline

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// lockedRand is a seeded random number generator that is safe for concurrent use.
type lockedRand struct {
	mu sync.Mutex
	r  *rand.Rand
}

func (c *lockedRand) n(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.r.IntN(n)
}

// within returns a random duration that is usually below d, but occasionally much longer.
func (c *lockedRand) within(d time.Duration) time.Duration {
	if c.n(10) == 0 {
		d *= 10
	}
	return time.Duration(c.n(int(d)))
}

var faults = []error{
	inspection.ErrImage,
	inspection.ErrModelOutput,
	inspection.ErrOverloaded,
	inspection.ErrDeadline,
	inspection.ErrNotReady,
	errors.New("boom"),
}

// faultRun runs a coordinator with a randomly failing engine and store, and records the answers that clients receive.
type faultRun struct {
	c         *lockedRand
	faultsOff atomic.Bool // faultsOff stops injecting faults into the store.
	freed     atomic.Int64

	mu sync.Mutex
	// answers lists every verdict that was sent for each frame.
	answers map[inspection.FrameKey][]inspection.Verdict
	// passed contains the frames for which the engine returned PASS.
	passed map[inspection.FrameKey]bool
	images int64
}

func (s *faultRun) engine() *fakeEngine {
	return &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		d := s.c.within(budget)
		if s.c.n(4) == 0 {
			return d, inspection.Judgement{}, faults[s.c.n(len(faults))]
		}
		v := []inspection.Verdict{inspection.Pass, inspection.Pass, inspection.Review, inspection.Fail}[s.c.n(4)]
		if v == inspection.Pass {
			s.mu.Lock()
			s.passed[job.Frame.Key] = true
			s.mu.Unlock()
		}
		return d, modelReturns(job, v), nil
	}}
}

func (s *faultRun) injectFault(cfg *Config, store *memStore) {
	cfg.InFlight = 1 + s.c.n(40)
	cfg.CommitQueue = 1 + s.c.n(40)
	cfg.CommitGroup = 1 + s.c.n(10)
	store.commit = func([]inspection.Entry) (time.Duration, error) {
		switch {
		case s.faultsOff.Load():
			return time.Millisecond, nil
		case s.c.n(6) == 0:
			return s.c.within(budget), inspection.ErrDiskFull
		case s.c.n(6) == 0:
			return s.c.within(budget), errors.New("constraint failed")
		}
		return s.c.within(budget / 10), nil
	}
	store.lookup = func(inspection.FrameKey) (time.Duration, error) {
		if s.faultsOff.Load() || s.c.n(10) > 0 {
			return 0, nil
		}
		return s.c.within(budget), errors.New("disk I/O error")
	}
}

func (s *faultRun) job(seq uint64, image string) inspection.Job {
	job := newJob(seq, image)
	s.mu.Lock()
	s.images++
	s.mu.Unlock()
	job.Frame.Image.Data = inspection.NewBuffer(func() { s.freed.Add(1) }, []byte(image))
	job.Frame.Attempt = 1 + s.c.n(3)
	job.Deadline = job.Received.Add(time.Duration(1 + s.c.n(int(2*budget))))
	return job
}

// deliver sends one frame, and checks the invariants that apply to every answer.
func (s *faultRun) deliver(
	t *testing.T,
	b *fixture,
	job inspection.Job,
	timeout time.Duration,
) (inspection.Answer, bool) {
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	a, err := b.Inspect(ctx, job)
	job.Frame.Image.Data.Release()
	if err != nil {
		if ctx.Err() == nil || !errors.Is(err, ctx.Err()) {
			t.Errorf("Inspect: %v, want an answer or the caller's own time-out", err)
		}
		return a, false
	}
	if late := time.Since(job.Deadline); late > 0 {
		t.Errorf("answer %v after the deadline", late)
	}
	if a.Verdict == inspection.Pass && (!a.Recorded || a.Effective.Source != inspection.SourceModel) {
		t.Errorf("PASS with recorded=%v from source %s", a.Recorded, a.Effective.Source)
	}
	if a.Recorded && !b.store.has(job.Frame.Key) {
		t.Errorf("recorded=true of a frame that is not in the store")
	}
	s.mu.Lock()
	s.answers[job.Frame.Key] = append(s.answers[job.Frame.Key], a.Verdict)
	s.mu.Unlock()
	return a, true
}

// This test injects random faults into the engine and the store. It checks that:
//   - Every delivery gets one answer by its deadline.
//   - PASS is sent only for a frame that was judged and stored.
//   - After recovery and resending, each frame has exactly one primary judgement.
//   - A frame's effective verdict is at least as strict as every answer that was sent for it.
func TestAnswersUnderRandomFaults(t *testing.T) {
	seeds := uint64(150)
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { runWithFaults(t, seed) })
	}
}

func runWithFaults(t *testing.T, seed uint64) {
	const frames = 25
	s := &faultRun{
		c:       &lockedRand{r: rand.New(rand.NewPCG(seed, 1))},
		answers: map[inspection.FrameKey][]inspection.Verdict{},
		passed:  map[inspection.FrameKey]bool{},
	}
	var store *memStore
	withFixture(t, s.engine(), s.injectFault, func(t *testing.T, b *fixture) {
		store = b.store
		var wg sync.WaitGroup
		for seq := uint64(1); seq <= frames; seq++ {
			for range 1 + s.c.n(3) {
				wg.Go(func() {
					time.Sleep(s.c.within(3 * budget))
					image := "a"
					if s.c.n(10) == 0 {
						image = "other"
					}
					timeout := time.Hour
					if s.c.n(5) == 0 {
						timeout = time.Duration(s.c.n(int(budget)))
					}
					s.deliver(t, b, s.job(seq, image), timeout)
				})
			}
		}
		wg.Wait()
		time.Sleep(time.Minute) // let late judgements arrive
		s.faultsOff.Store(true)
		for seq := uint64(1); seq <= frames; seq++ {
			s.resend(t, b, seq)
		}
	})
	if s.freed.Load() != s.images {
		t.Errorf("%d of %d images were given back", s.freed.Load(), s.images)
	}
	s.compare(t, store, frames)
}

// resend sends a frame repeatedly until the answer says that it is stored, as a camera does.
func (s *faultRun) resend(t *testing.T, b *fixture, seq uint64) {
	for range 20 {
		if a, ok := s.deliver(t, b, s.job(seq, "a"), time.Hour); ok && a.Recorded {
			return
		}
		// A full commit queue refuses a frame at once, and can drain only while the test's fake clock advances.
		time.Sleep(budget)
	}
	t.Errorf("frame %d is still not recorded after 20 deliveries to a store that works", seq)
}

func (s *faultRun) compare(t *testing.T, store *memStore, frames uint64) {
	for seq := uint64(1); seq <= frames; seq++ {
		key := newJob(seq, "").Frame.Key
		r, ok := store.results[key]
		if !ok {
			t.Errorf("frame %d is not in the store", seq)
			continue
		}
		primaries := 0
		for _, j := range r.Judgements {
			if j.Kind == inspection.JudgementPrimary {
				primaries++
			}
		}
		if primaries != 1 {
			t.Errorf("frame %d has %d primary judgements, want 1", seq, primaries)
		}
		effective := inspection.Effective(r.Judgements, r.Announced, nil)
		if announced := inspection.Strictest(s.answers[key]...); announced.StricterThan(effective.Verdict) {
			t.Errorf("frame %d: effective verdict %s, but the line was told %s", seq, effective.Verdict, announced)
		}
		if effective.Verdict == inspection.Pass && !s.passed[key] {
			t.Errorf("frame %d passes, and no model said so", seq)
		}
	}
}
