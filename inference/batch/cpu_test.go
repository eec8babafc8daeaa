package batch

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBusyTimeIncludesRunningBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, err := startBatcher(CPUConfig{Workers: 4, Config: Config{Queue: 1}})
		mustSucceed(t, err)
		defer b.Close()
		for allThreads, want := range map[bool]time.Duration{false: 2 * time.Second, true: 8 * time.Second} {
			before := b.busy.elapsed()
			var during time.Duration
			mustSucceed(t, b.RunBackground(t.Context(), allThreads, func() error {
				<-time.After(8 * time.Second)
				during = b.busy.elapsed() - before
				return nil
			}))
			<-time.After(time.Minute)
			if after := b.busy.elapsed() - before; during != want || after != want {
				t.Errorf("on all threads %v: got %v, and %v after a pause; want %v", allThreads, during, after, want)
			}
		}
	})
}

func TestWorkerIsPinnedWhileBusyAndNotStarved(t *testing.T) {
	var p pinning
	now := time.Unix(1000, 0)
	if p.wanted(now.Add(-pinFor), now) {
		t.Error("a worker of a quiet node is pinned")
	}
	p.observe(time.Second, 700*ms, now)
	if !p.wanted(now, now) {
		t.Error("a busy worker that gets 70 % of its core is not pinned")
	}
	p.observe(time.Second, 250*ms, now)
	if later := now.Add(starvedPause); p.wanted(now, now) || !p.wanted(later, later) {
		t.Error("a worker that gets 25 % of its core must leave it, and try again later")
	}
}
