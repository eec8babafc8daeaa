package batch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// parallelFakeSession is a fakeSession that supports intra-op parallelism.
type parallelFakeSession struct {
	fakeSession
	parallelTakes time.Duration
	parallelRuns  int
}

func (s *parallelFakeSession) Lease(size int) (backend.Batch, error) {
	b, err := s.fakeSession.Lease(size)
	return &parallelFakeBatch{b.(*fakeBatch), s}, err
}

type parallelFakeBatch struct {
	*fakeBatch
	parallel *parallelFakeSession
}

func (b *parallelFakeBatch) RunParallel() ([]decode.Output, error) {
	s := b.parallel
	s.mu.Lock()
	s.parallelRuns++
	others := s.running
	s.mu.Unlock()
	if others > 0 {
		return nil, errors.New("a parallel run began beside another")
	}
	narrow := s.takes
	s.takes = s.parallelTakes
	defer func() { s.takes = narrow }()
	return b.Run()
}

func newParallelFake(takes, parallel time.Duration) *parallelFakeSession {
	return &parallelFakeSession{
		fakeSession:   fakeSession{sizes: []int{1, 2, 4}, takes: takes, device: backend.CPU},
		parallelTakes: parallel,
	}
}

const ms = time.Millisecond

func TestLoneFrameRunsWithAllThreads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		defer b.Close()
		s := newParallelFake(20*ms, 11*ms)
		frame := func() time.Duration {
			start := time.Now()
			task := &fakeTask{number: 7, takes: 2 * ms}
			if err := task.check(b.Do(context.Background(), s, Options{}, task)); err != nil {
				t.Error(err)
			}
			return time.Since(start)
		}
		for range 3 {
			if got := frame(); got != 13*ms {
				t.Errorf("alone: took %v, want 13 ms, filled by one and run by all", got)
			}
			time.Sleep(ms)
		}
		if s.parallelRuns != 3 {
			t.Errorf("got %d runs by all threads, want 3", s.parallelRuns)
		}
		var intersection sync.WaitGroup
		for i := range 2 {
			intersection.Go(func() {
				time.Sleep(time.Duration(i) * ms) // the second frame arrives while the first is being filled
				if got := frame(); got != 22*ms {
					t.Errorf("two at a time: took %v, want 22 ms, one thread each", got)
				}
			})
		}
		intersection.Wait()
		if s.parallelRuns != 3 {
			t.Errorf("a frame beside another was run by all threads")
		}
	})
}

func TestFrameUsesOneThreadWhileOthersAreQueued(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 8, MaxDelay: 100 * ms}})
		mustSucceed(t, err)
		defer b.Close()
		var waits sync.WaitGroup
		waits.Go(func() {
			delayed := &fakeSession{sizes: []int{1, 8}, takes: ms, device: "cuda:0"}
			err := b.Do(context.Background(), delayed, Options{Priority: inspection.PriorityBackground},
				&fakeTask{number: 1})
			if err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		s := newParallelFake(20*ms, 11*ms)
		err = b.Do(context.Background(), s, Options{}, &fakeTask{number: 2})
		if err != nil || s.parallelRuns != 0 {
			t.Errorf("got %v and %d runs by all threads, want none while another sample waits", err, s.parallelRuns)
		}
		waits.Wait()
	})
}

func TestFramesUseOneThreadEachUnderLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 100}})
		mustSucceed(t, err)
		defer b.Close()
		s := newParallelFake(20*ms, 18*ms)
		start := time.Now()
		var frames sync.WaitGroup
		send := func() {
			if err := b.Do(context.Background(), s, Options{}, &fakeTask{number: 1}); err != nil {
				t.Error(err)
			}
		}
		// Send one frame alone, which should use all threads. Then send an even number of frames, which should run in
		// pairs with one thread each. With an odd number, the last frame would use all threads again.
		frames.Go(send)
		synctest.Wait()
		for range 50 {
			frames.Go(send)
		}
		frames.Wait()
		if got := time.Since(start); got != 518*ms || s.parallelRuns != 1 {
			t.Errorf("one frame of 18 ms, then 50 of 20 ms on two threads took %v with %d parallel runs, "+
				"want 518 ms and one", got, s.parallelRuns)
		}
	})
}

func TestRunBackgroundReturnsTaskError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		for _, parallel := range []bool{false, true} {
			run := func(ctx context.Context, f func() error) error {
				return b.RunBackground(ctx, parallel, f)
			}
			ran := 0
			fail := func() error {
				ran++
				return errBad
			}
			if err := run(t.Context(), fail); !errors.Is(err, errBad) || ran != 1 {
				t.Errorf("parallel %v: ran %d times and got %v, want once and its error", parallel, ran, err)
			}
			if err := run(t.Context(), func() error { panic("oh") }); err == nil {
				t.Error("a panic was no error")
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*ms)
			ended := false
			err := run(ctx, func() error {
				time.Sleep(20 * ms)
				ended = true
				return nil
			})
			if err != nil || !ended {
				t.Errorf("parallel %v: given up while it ran: got %v, ended %v; want its own end and no error",
					parallel, err, ended)
			}
			cancel()
			mustNotRun := func() error {
				t.Error("ran")
				return nil
			}
			if err := run(ctx, mustNotRun); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("parallel %v: given up before: got %v, want the context's error", parallel, err)
			}
		}
		b.mu.Lock()
		unanswered := b.unanswered
		taken := b.allThreadsTaken
		b.mu.Unlock()
		if unanswered != 0 || taken {
			t.Errorf("%d requests count as unanswered, all threads taken: %v; want none", unanswered, taken)
		}
		held := make(chan struct{})
		go func() {
			_ = b.RunBackground(context.Background(), false, func() error {
				<-held
				return nil
			})
		}()
		synctest.Wait()
		mustNotOverlap := func() error {
			t.Error("ran beside another")
			return nil
		}
		if err := b.RunBackground(t.Context(), true, mustNotOverlap); !errors.Is(err, plan.ErrBusy) {
			t.Errorf("beside another: got %v, want ErrBusy", err)
		}
		close(held)
		b.Close()
		err = b.RunBackground(t.Context(), false, func() error { return nil })
		if !errors.Is(err, inspection.ErrClosed) {
			t.Errorf("closed: got %v, want ErrClosed", err)
		}
	})
}

func TestRunBackgroundYieldsToFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		defer b.Close()
		var all sync.WaitGroup
		var mu sync.Mutex
		var opts []string
		at := func(after time.Duration, who string, do func() error) {
			all.Go(func() {
				time.Sleep(after)
				if err := do(); err != nil {
					t.Error(err)
				}
				mu.Lock()
				defer mu.Unlock()
				opts = append(opts, who)
			})
		}
		s := &fakeSession{sizes: []int{1}, takes: 10 * ms, device: backend.CPU}
		frame := func() error { return b.Do(context.Background(), s, Options{}, &fakeTask{number: 1}) }
		at(0, "frame", frame)
		at(ms, "background", func() error {
			return b.RunBackground(context.Background(), false, func() error {
				time.Sleep(ms)
				return nil
			})
		})
		at(2*ms, "second frame", frame)
		all.Wait()
		if want := []string{"frame", "second frame", "background"}; !slices.Equal(opts, want) {
			t.Errorf("got %v, want %v", opts, want)
		}
	})
}

// The queue must learn how long background tasks take, because it needs that duration to schedule frames around them.
func TestQueueLearnsBackgroundTaskDuration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 1, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		defer b.Close()
		for range 20 {
			mustSucceed(t, b.RunBackground(t.Context(), false, func() error {
				time.Sleep(80 * ms)
				return nil
			}))
		}
		if c, ok := b.Curve(backgroundSession{}); !ok || c[0].Expected != 80*ms {
			t.Errorf("got %v, %v; want that a background task takes 80 ms", c, ok)
		}
	})
}

// A worker must count as idle as soon as it has returned its result. Otherwise, on a busy machine, a background task
// that needs all threads could be refused.
func TestWorkerIsFreeAfterItsReply(t *testing.T) {
	b, err := startBatcher(CPUConfig{Workers: 4, Config: Config{Queue: 8}})
	mustSucceed(t, err)
	defer b.Close()
	for i := range 2000 {
		if err := b.RunBackground(t.Context(), i%2 == 0, func() error { return nil }); err != nil {
			t.Fatalf("task %d: %v", i, err)
		}
	}
}

// heldTask is a task whose Release blocks until the channel `proceed` is closed. This keeps the worker from fetching
// its next
type heldTask struct {
	fakeTask
	proceed chan struct{}
}

func (h *heldTask) Release() { <-h.proceed }

func TestFrameGetsAllThreadsWhileLastWorkerIsPreempted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		defer b.Close()
		s := newParallelFake(20*ms, 11*ms)
		mustSucceed(t, b.SetCurve(s, schedule.Curve{{Size: 1, Expected: 20 * ms, P99: 20 * ms}}))
		b.SetParallelTime(s, 11*ms)
		first := &heldTask{proceed: make(chan struct{})}
		defer close(first.proceed)
		go func() { _ = b.Do(context.Background(), s, Options{}, first) }()
		time.Sleep(12 * ms)
		opts := Options{Deadline: time.Now().Add(15 * ms)}
		mustSucceed(t, b.Do(context.Background(), s, opts, &fakeTask{number: 1}))
	})
}

// Background work on stored images (a replay) must not take threads from production. Here a production frame can meet
// its deadline only by using all threads.
func TestReplayLeavesAllThreadsToLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 2, Config: Config{Queue: 8}})
		mustSucceed(t, err)
		defer b.Close()
		s := newParallelFake(20*ms, 11*ms)
		mustSucceed(t, b.SetCurve(s, schedule.Curve{{Size: 1, Expected: 20 * ms, P99: 20 * ms}}))
		b.SetParallelTime(s, 11*ms)
		frame := func() {
			opts := Options{Deadline: time.Now().Add(15 * ms)}
			mustSucceed(t, b.Do(context.Background(), s, opts, &fakeTask{number: 1}))
		}
		for range 10 {
			frame()
		}
		var replay sync.WaitGroup
		replay.Go(func() {
			mustSucceed(t,
				b.Do(context.Background(), s, Options{Priority: inspection.PriorityBulk}, &fakeTask{number: 2}))
		})
		synctest.Wait()
		if depth := b.Depth(); depth != 0 {
			t.Errorf("the node says that %d samples wait, want none", depth)
		}
		frame()
		replay.Wait()
		if s.parallelRuns != 11 || len(s.ran) != 12 || s.ran[11][0] != 2 {
			t.Errorf("got %d runs by all threads of %v, want the line's 11, and then the replay", s.parallelRuns, s.ran)
		}
	})
}
