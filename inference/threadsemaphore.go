package inference

import "sync"

// threadSemaphore is a counting semaphore over the runnable native threads. A worker holds one while it works, and all
// during a run with intra-op parallelism. There is one thread per worker, so only such a run makes others wait.
type threadSemaphore struct {
	total int

	mu    sync.Mutex
	freed *sync.Cond
	taken int
}

func newThreadSemaphore(total int) *threadSemaphore {
	t := &threadSemaphore{total: total}
	t.freed = sync.NewCond(&t.mu)
	return t
}

// acquire waits for one thread, and reports whether all others were free.
func (t *threadSemaphore) acquire() (alone bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for t.taken >= t.total {
		t.freed.Wait()
	}
	t.taken++
	return t.taken == 1
}

// release returns one thread.
func (t *threadSemaphore) release() {
	t.mu.Lock()
	t.taken--
	t.mu.Unlock()
	t.freed.Signal()
}

// tryAcquireRest takes all remaining threads for a caller that holds one. It fails at once if another worker is busy.
func (t *threadSemaphore) tryAcquireRest() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.taken != 1 {
		return false
	}
	t.taken = t.total
	return true
}

// releaseRest undoes tryAcquireRest.
func (t *threadSemaphore) releaseRest() {
	t.mu.Lock()
	t.taken = 1
	t.mu.Unlock()
	t.freed.Broadcast()
}
