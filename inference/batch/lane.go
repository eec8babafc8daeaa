package batch

import (
	"fmt"
	"maps"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inspection"
)

// LaneLeases is how many sets of tensors a lane uses. The outputs of one are read while the next batch runs in the
// other.
const LaneLeases = 2

var errLaneClosed = fmt.Errorf("lane: %w", inspection.ErrClosed)

// Lane runs batches of one size and one model on an accelerator. It has a session and buffers of its own, so that it
// can upload a batch while another lane computes. It also has its own OS thread, because CUDA keeps its handles and
// captured graphs for each thread, and would create them again in production if the session moved.
type Lane struct {
	size    int
	session backend.Session
	leases  chan struct{} // leases is a semaphore with LaneLeases places.
	closed  chan error    // closed receives the result of closing the session.

	mu      sync.Mutex
	changed sync.Cond
	calls   []func()
	closing bool
}

// OpenLane starts a lane's thread, and calls open there. The session must have a single batch size.
func OpenLane(open func() (backend.Session, error)) (*Lane, error) {
	l := &Lane{leases: make(chan struct{}, LaneLeases), closed: make(chan error, 1)}
	l.changed.L = &l.mu
	opened := make(chan error)
	go func() {
		runtime.LockOSThread() // The thread ends with the goroutine, and takes the driver's state for it along.
		err := inspection.CatchPanic(func() (err error) {
			if l.session, err = open(); err == nil {
				l.size = l.session.BatchSizes()[0]
			}
			return err
		})
		opened <- err
		if err == nil {
			l.work()
		}
	}()
	if err := <-opened; err != nil {
		return nil, err
	}
	return l, nil
}

// work makes the lane's calls until it is closed.
func (l *Lane) work() {
	for call := l.nextCall(); call != nil; call = l.nextCall() {
		call()
	}
	for range LaneLeases {
		l.leases <- struct{}{}
	}
	l.closed <- inspection.CatchPanic(l.session.Close)
}

// nextCall waits for a call. It returns nil if the lane is closing and has none left.
func (l *Lane) nextCall() func() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.calls) == 0 {
		if l.closing {
			return nil
		}
		l.changed.Wait()
	}
	call := l.calls[0]
	l.calls = slices.Delete(l.calls, 0, 1)
	return call
}

// start queues a call for the lane's thread, and never blocks. It returns false if the lane is closing.
func (l *Lane) start(call func()) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closing {
		l.calls = append(l.calls, call)
		l.changed.Signal()
	}
	return !l.closing
}

// lease returns a set of tensors, and waits if the outputs of both are still being read. The caller must call release.
func (l *Lane) lease() (_ backend.Batch, release func(), _ error) {
	l.leases <- struct{}{}
	batch, err := l.session.Lease(l.size)
	if err != nil {
		<-l.leases
		return nil, nil, err
	}
	return batch, func() {
		batch.Release()
		<-l.leases
	}, nil
}

// Size returns the lane's batch size.
func (l *Lane) Size() int { return l.size }

// Do calls f with a set of tensors on the lane's thread, and waits for it. It is for verifying and timing the lane, and
// bypasses the accelerator's queue.
func (l *Lane) Do(f func(backend.Batch) error) error {
	done := make(chan error, 1)
	call := func() error {
		batch, release, err := l.lease()
		if err != nil {
			return err
		}
		defer release()
		return f(batch)
	}
	if !l.start(func() { done <- inspection.CatchPanic(call) }) {
		return errLaneClosed
	}
	return <-done
}

// Close waits for the lane's work, and then closes its session. Call it once.
func (l *Lane) Close() error {
	l.mu.Lock()
	l.closing = true
	l.changed.Signal()
	l.mu.Unlock()
	return <-l.closed
}

// Lanes is a model on an accelerator. It has at least one lane for each of its batch sizes.
type Lanes struct {
	device string
	sizes  []int
	counts map[int]int // counts has the number of lanes for each batch size.
	// idle has a stack of lanes for each batch size, so that a lone frame gets the lane that is still warm. It is
	// guarded by the accelerator's Batcher.mu.
	idle  map[int][]*Lane
	onRun func(size int, took time.Duration)
}

// NewLanes joins lanes of one model on the named device. The function onRun is told how long each batch has occupied
// its lane, and may be nil. The caller still has to close the lanes.
func NewLanes(device string, lanes []*Lane, onRun func(size int, took time.Duration)) *Lanes {
	m := &Lanes{device: device, counts: map[int]int{}, idle: map[int][]*Lane{}, onRun: onRun}
	for _, l := range lanes {
		m.counts[l.size]++
		m.idle[l.size] = append(m.idle[l.size], l)
	}
	m.sizes = slices.Sorted(maps.Keys(m.counts))
	return m
}

// BatchSizes implements Model.
func (m *Lanes) BatchSizes() []int { return m.sizes }

// Device implements Model.
func (m *Lanes) Device() string { return m.device }

// Count returns the number of lanes for a batch size.
func (m *Lanes) Count(size int) int { return m.counts[size] }

// Slots returns how many samples a busy accelerator can have in progress on these lanes.
func (m *Lanes) Slots() (most int) {
	for size, n := range m.counts {
		most = max(most, size*n)
	}
	return most
}
