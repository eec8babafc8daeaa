package inference

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"
)

// No more threads run than exist, a parallel run holds all of them, and no worker starves.
func TestThreadSemaphoreBoundsThreads(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		total := rapid.IntRange(1, 5).Draw(rt, "total")
		type turn struct{ idle, narrow, parallel time.Duration }
		turns := make([][]turn, total) // of each worker
		for w := range turns {
			for range rapid.IntRange(1, 8).Draw(rt, "turns") {
				ms := func(name string, most int) time.Duration {
					return time.Duration(rapid.IntRange(0, most).Draw(rt, name)) * time.Millisecond
				}
				turns[w] = append(turns[w], turn{ms("idle", 9), ms("narrow", 5), ms("wide", 5)})
			}
		}
		var err error
		synctest.Test(t, func(*testing.T) {
			threads := newThreadSemaphore(total)
			var mu sync.Mutex
			running, wides := 0, 0
			change := func(n, parallel int) {
				mu.Lock()
				defer mu.Unlock()
				running = running + n
				wides = wides + parallel
				if running > total || wides > 0 && running != total {
					err = fmt.Errorf("%d threads run of %d, with %d runs by all", running, total, wides)
				}
			}
			var workers sync.WaitGroup
			for _, mine := range turns {
				workers.Go(func() {
					for _, u := range mine {
						time.Sleep(u.idle)
						threads.acquire()
						change(1, 0)
						time.Sleep(u.narrow)
						if threads.tryAcquireRest() {
							change(total-1, 1)
							time.Sleep(u.parallel)
							change(1-total, -1)
							threads.releaseRest()
						}
						change(-1, 0)
						threads.release()
					}
				})
			}
			workers.Wait() // a worker that never gets its turn is a deadlock, which synctest reports
			if threads.taken != 0 && err == nil {
				err = fmt.Errorf("%d threads were not given back", threads.taken)
			}
		})
		if err != nil {
			rt.Fatal(err)
		}
	})
}

func TestThreadSemaphoreReportsFirstHolder(t *testing.T) {
	threads := newThreadSemaphore(2)
	if !threads.acquire() || threads.acquire() {
		t.Error("want the first to be alone and the second not")
	}
	threads.release()
	if !threads.tryAcquireRest() {
		t.Error("the rest was free and not given")
	}
	threads.releaseRest()
	threads.release()
	if !threads.acquire() {
		t.Error("want whoever comes when all have gone to be alone")
	}
}
