package pipeline

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
)

// commitRecord contains a commit's start time, relative to the first commit, and the sequence numbers of its entries.
type commitRecord struct {
	At   time.Duration
	Seqs []uint64
}

// watch makes each commit take the given time, and returns a function that lists the commits so far.
func watch(s *memStore, lasts time.Duration) func() []commitRecord {
	var mu sync.Mutex
	var first time.Time
	var all []commitRecord
	s.commit = func(es []inspection.Entry) (time.Duration, error) {
		mu.Lock()
		defer mu.Unlock()
		if first.IsZero() {
			first = time.Now()
		}
		l := commitRecord{At: time.Since(first)}
		for _, e := range es {
			l.Seqs = append(l.Seqs, e.Key.Seq)
		}
		all = append(all, l)
		return lasts, nil
	}
	return func() []commitRecord {
		mu.Lock()
		defer mu.Unlock()
		return slices.Clone(all)
	}
}

// withDelay returns a fake engine that passes every frame. The map gives the delay in milliseconds for each sequence
// number.
func withDelay(ms map[uint64]int) *fakeEngine {
	return &fakeEngine{judge: func(job inspection.Job) (time.Duration, inspection.Judgement, error) {
		return time.Duration(ms[job.Frame.Key.Seq]) * time.Millisecond, modelReturns(job, inspection.Pass), nil
	}}
}

// spaced sends several frames at once, waits for their answers, and returns the resulting commits. Both maps are keyed
// by sequence number. `ms` gives each frame's inference time in milliseconds, and `budget` optionally shortens its
// deadline.
func spaced(
	t *testing.T,
	ms map[uint64]int,
	budget map[uint64]time.Duration,
	change func(*Config),
) (commits []commitRecord) {
	t.Helper()
	var seen func() []commitRecord
	withFixture(t, withDelay(ms), func(c *Config, s *memStore) {
		c.CommitSpacing = 5 * time.Millisecond
		c.CommitReserve = 3 * time.Millisecond
		c.Busy = 0
		if change != nil {
			change(c)
		}
		seen = watch(s, time.Millisecond)
	}, func(t *testing.T, b *fixture) {
		var wg sync.WaitGroup
		for seq := range ms {
			wg.Go(func() {
				job := newJob(seq, "a")
				if d, ok := budget[seq]; ok {
					job.Deadline = job.Received.Add(d)
				}
				if a := b.inspect(t, job); !a.Recorded {
					t.Errorf("frame %d is not recorded", seq)
				}
			})
		}
		wg.Wait()
		commits = seen()
	})
	return commits
}

func TestCommitsAreSpacedWhileFramesAreJudged(t *testing.T) {
	const ms = time.Millisecond
	many := map[uint64]int{
		1:  10,
		2:  12,
		3:  13,
		4:  14,
		5:  17,
		11: 40,
		12: 41,
		13: 42,
		14: 43,
		15: 44,
		16: 45,
		17: 46,
		18: 47,
		19: 48,
	}
	few := map[uint64]int{1: 10, 2: 11, 3: 12, 4: 13, 11: 40, 12: 41, 13: 42, 14: 43}
	for name, c := range map[string]struct {
		takes  map[uint64]int
		budget map[uint64]time.Duration
		change func(*Config)
		want   []commitRecord // the expected first commits
	}{
		// Frames 2 to 4 are judged within 5 ms of the first commit, so they are committed together. Frame 5 is judged
		// later, and goes into the next commit.
		"what comes soon after a commit waits for company": {
			many, nil, nil,
			[]commitRecord{{0, []uint64{1}}, {5 * ms, []uint64{2, 3, 4}}, {10 * ms, []uint64{5}}},
		},
		"not when there is no spacing": {
			many, nil, func(c *Config) { c.CommitSpacing = 0 },
			[]commitRecord{{0, []uint64{1}}, {2 * ms, []uint64{2}}, {3 * ms, []uint64{3}}, {4 * ms, []uint64{4}}, {7 * ms, []uint64{5}}},
		},
		"a full group goes at once": {
			many, nil, func(c *Config) { c.CommitGroup = 2 },
			[]commitRecord{{0, []uint64{1}}, {3 * ms, []uint64{2, 3}}, {7 * ms, []uint64{4, 5}}},
		},
		"a lone frame never waits": {
			map[uint64]int{1: 10, 2: 12},
			nil, nil,
			[]commitRecord{{0, []uint64{1}}, {2 * ms, []uint64{2}}},
		},
		"one does not wait for one": {
			map[uint64]int{1: 10, 2: 12, 3: 40},
			nil, nil,
			[]commitRecord{{0, []uint64{1}}, {2 * ms, []uint64{2}}, {30 * ms, []uint64{3}}},
		},
		// Frames 2 to 4 are committed as soon as frame 4 is judged. Only four other frames are in progress, which is
		// too few to justify waiting for a larger group.
		"three do not wait for four": {
			few, nil, nil,
			[]commitRecord{{0, []uint64{1}}, {3 * ms, []uint64{2, 3, 4}}},
		},
		"but where four are enough to do": {
			few, nil, func(c *Config) { c.Busy = 4 },
			[]commitRecord{{0, []uint64{1}}, {5 * ms, []uint64{2, 3, 4}}},
		},
		// Frame 3 is judged 5.5 ms before its deadline. The reply needs 1 ms and the commit 3 ms, so the commit can be
		// delayed by only 1.5 ms.
		"no longer than a deadline allows": {
			many,
			map[uint64]time.Duration{3: 18500 * time.Microsecond},
			nil,
			[]commitRecord{{0, []uint64{1}}, {4500 * time.Microsecond, []uint64{2, 3, 4}}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := spaced(t, c.takes, c.budget, c.change)
			if diff := cmp.Diff(c.want, got[:min(len(got), len(c.want))]); diff != "" {
				t.Errorf("commits (-want +got):\n%s", diff)
			}
			var seqs []uint64
			for _, l := range got {
				seqs = append(seqs, l.Seqs...)
			}
			// The frames finish in the order of their sequence numbers, so they must be committed in that order.
			if !slices.IsSorted(seqs) || len(seqs) != len(c.takes) {
				t.Errorf("recorded %v, want each once and in the order of submission", seqs)
			}
		})
	}
}

// Closing the committer commits the waiting writes immediately.
func TestCloseEndsTheCommitDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, s := Default(), newMemStore()
		cfg.CommitSpacing = time.Second - 1
		seen := watch(s, 0)
		w := newGroupCommitter(context.Background(), cfg, s, newCommitLatency(time.Millisecond), nil, newMetrics(nil))
		w.judging.Store(100)
		began := time.Now()
		for seq := range uint64(3) {
			if _, err := w.submit([]inspection.Entry{{Key: inspection.FrameKey{Seq: seq}}}, time.Time{}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
		}
		w.close()
		if got := seen(); time.Since(began) > 0 || len(got) != 2 || len(got[1].Seqs) != 2 {
			t.Errorf("closed after %v with commits %v, want at once with the first alone and the others in one",
				time.Since(began), got)
		}
	})
}

// The committer delays writes on purpose, to batch them. That delay must not count as commit latency, because an
// inflated latency estimate would leave frames less time for inference.
func TestCommitLatencyExcludesDeliberateDelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg, s := Default(), newMemStore()
		cfg.CommitSpacing = 50 * time.Millisecond
		watch(s, time.Millisecond)
		r := newCommitLatency(25 * time.Millisecond)
		w := newGroupCommitter(t.Context(), cfg, s, r, nil, newMetrics(nil))
		w.judging.Store(100)
		for seq := range uint64(2 * estimateEvery) {
			wr, err := w.submit([]inspection.Entry{{Key: inspection.FrameKey{Seq: seq}}}, time.Time{})
			if err != nil {
				t.Fatal(err)
			}
			<-wr.done
			if seq > 0 && wr.took < 10*time.Millisecond {
				t.Fatalf("write %d took %v, want it put off", seq, wr.took)
			}
		}
		w.close()
		if got := r.p99(); got != time.Millisecond {
			t.Errorf("got a reserve of %v, want the 1ms that a commit takes", got)
		}
	})
}

// A single disk stall must count as one slow commit, however many writes waited for it. Otherwise it would inflate the
// latency estimate, and leave later frames less time for inference.
func TestCommitLatencyCountsAStallOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stalled = 20
		s := newMemStore()
		s.commit = func(es []inspection.Entry) (time.Duration, error) {
			if es[0].Key.Seq == stalled {
				return time.Second, nil
			}
			return time.Millisecond, nil
		}
		r := newCommitLatency(25 * time.Millisecond)
		w := newGroupCommitter(t.Context(), Default(), s, r, nil, newMetrics(nil))
		for seq := range uint64(stalled + 100) {
			if _, err := w.submit([]inspection.Entry{{Key: inspection.FrameKey{Seq: seq}}}, time.Time{}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Millisecond)
		}
		for seq := range uint64(firstEstimateAfter) {
			entries := []inspection.Entry{{Key: inspection.FrameKey{Seq: 1000 + seq}}}
			if _, err := w.commit(entries, time.Time{}); err != nil {
				t.Fatal(err)
			}
		}
		w.close()
		if got := r.p85(); got != time.Millisecond {
			t.Errorf("got a reserve of %v, want the 1ms that a commit takes", got)
		}
	})
}
