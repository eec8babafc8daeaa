package routing

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestAFrameThatThePeerWouldDeclineDoesNotTravel(t *testing.T) {
	for _, c := range []struct {
		name         string
		limit        int
		budget       time.Duration
		fewest, most int // These bound how many of eight simultaneous frames travel.
	}{
		{name: "no room", limit: 0, budget: time.Minute},
		{name: "room for one", limit: 1, budget: time.Minute, fewest: 1, most: 1},
		{name: "late at home", limit: 0, budget: 250 * ms, fewest: 4, most: 7},
	} {
		synctest.Test(t, func(t *testing.T) {
			peer := newFake("peer", 4, 100*ms)
			peer.guestLimit = &c.limit
			f := newFakeCluster(newFake("home", 1, 100*ms), peer)
			defer f.shutdown(t)
			f.inspect(t, job(c.budget)) // The router asks for the peer's forecast.
			var all sync.WaitGroup
			for range 8 {
				all.Go(func() { f.inspect(t, job(c.budget)) })
				synctest.Wait()
			}
			all.Wait()
			if frames, _ := peer.counts(); frames < c.fewest || frames > c.most {
				t.Errorf("%s: %d frames travelled, want %d to %d", c.name, frames, c.fewest, c.most)
			}
		})
	}
}

func TestAnotherLinesBacklogCountsOnlyByItsShare(t *testing.T) {
	now := time.Now()
	var b backlog
	for range 100 {
		b.add("flood", 10*ms, now)
	}
	f := newFake("home", 1, 10*ms).Forecast(job(0))
	if steady, flood := b.finishTime(
		"steady",
		f,
		now,
	), b.finishTime(
		"flood",
		f,
		now,
	); steady != 20*ms ||
		flood != 1010*ms {
		t.Errorf("got %v for a new line and %v for the flood, want 20 ms and 1.01 s", steady, flood)
	}
}
