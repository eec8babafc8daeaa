package batch

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// oneSize restricts a session to the batch size of a lane.
type oneSize struct {
	backend.Session
	size int
}

func (s oneSize) BatchSizes() []int { return []int{s.size} }

// openLanes opens n lanes for each batch size of a session.
func openLanes(s backend.Session, n int) (lanes []*Lane) {
	for _, size := range s.BatchSizes() {
		for range n {
			lane, _ := OpenLane(func() (backend.Session, error) { return oneSize{s, size}, nil })
			lanes = append(lanes, lane)
		}
	}
	return lanes
}

func closeLanes(lanes []*Lane) {
	for _, l := range lanes {
		_ = l.Close()
	}
}

func startAccelerator(t *testing.T, s backend.Session, lanesPerSize int) (*Accelerator, *Lanes) {
	t.Helper()
	a, err := NewAccelerator(Config{Queue: 100}, slog.New(slog.DiscardHandler), NewMetrics(nil))
	mustSucceed(t, err)
	lanes := openLanes(s, lanesPerSize)
	t.Cleanup(func() {
		a.Close()
		closeLanes(lanes)
	})
	return a, NewLanes("gpu", lanes, nil)
}

func TestUrgentSampleTakesTheNextFreeLane(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSession{sizes: []int{1}, takes: 12 * ms}
		a, lanes := startAccelerator(t, s, 3)
		mustSucceed(t, a.SetCurve(lanes, schedule.Curve{{Size: 1, Expected: 4 * ms, P99: 4 * ms, Speedup: 3}}))
		var callers sync.WaitGroup
		send := func(number uint32, budget time.Duration) {
			opts := Options{Deadline: time.Now().Add(budget)}
			callers.Go(func() { mustSucceed(t, a.Do(t.Context(), lanes, opts, &fakeTask{number: number})) })
			time.Sleep(ms)
		}
		for i := range uint32(9) {
			send(i+1, time.Second)
		}
		send(99, 30*ms)
		callers.Wait()
		if got := slices.Concat(s.ran...); !slices.Equal(got, []uint32{1, 2, 3, 99, 4, 5, 6, 7, 8, 9}) || s.most != 3 {
			t.Errorf("ran %v with %d at once, want the urgent sample right after the three that had begun", got, s.most)
		}
	})
}

// slowReader is a task whose outputs take long to read.
type slowReader struct{ fakeTask }

func (r *slowReader) Read(outs []decode.Output, at int, start, end time.Time) error {
	time.Sleep(100 * ms)
	return r.fakeTask.Read(outs, at, start, end)
}

func TestLaneRunsItsNextBatchWhileOneIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &fakeSession{sizes: []int{1}, takes: 10 * ms}
		a, lanes := startAccelerator(t, s, 1)
		var callers sync.WaitGroup
		for i := range uint32(3) {
			callers.Go(func() {
				task := &slowReader{fakeTask{number: i + 1}}
				mustSucceed(t, task.check(a.Do(t.Context(), lanes, Options{}, task)))
			})
		}
		time.Sleep(50 * ms)
		s.mu.Lock()
		if len(s.ran) != LaneLeases || s.leased != LaneLeases {
			t.Errorf(
				"%d batches have run in %d sets of tensors, want the third to wait for a set",
				len(s.ran),
				s.leased,
			)
		}
		s.mu.Unlock()
		callers.Wait()
	})
}

func TestLaneKeepsOneThreadFromOpenToClose(t *testing.T) {
	s := &threadSession{fakeSession: fakeSession{sizes: []int{1}}}
	lane, err := OpenLane(func() (backend.Session, error) { return s, s.note() })
	mustSucceed(t, err)
	for range 200 {
		mustSucceed(t, lane.Do(func(backend.Batch) error {
			time.Sleep(10 * time.Microsecond) // An unlocked goroutine could wake up on another thread.
			return s.note()
		}))
	}
	mustSucceed(t, lane.Close())
	if threads := slices.Compact(s.threads); len(threads) != 1 {
		t.Errorf("the lane ran on the threads %v, want one", threads)
	}
	if err := lane.Do(func(backend.Batch) error { return nil }); !errors.Is(err, inspection.ErrClosed) {
		t.Errorf("got %v from a closed lane, want ErrClosed", err)
	}
}

// threadSession records the threads on which it is called.
type threadSession struct {
	fakeSession
	threads []string
}

func (s *threadSession) note() error {
	thread, err := os.Readlink("/proc/thread-self")
	s.threads = append(s.threads, thread)
	return err
}

func (s *threadSession) Close() error { return s.note() }
