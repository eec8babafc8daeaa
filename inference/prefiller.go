package inference

import (
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/backend"
)

// prefillableTask is a Task that may be filled while it is still queued. Its Fill method must tolerate repeated calls,
// and calls during or after Release.
type prefillableTask interface {
	Task
	allowPrefill()
}

// prefiller fills an accelerator's next batch while the present batch runs (double buffering).
//
// The work is speculative. The samples stay in the queue, and the scheduler decides only when the device is free. So
// an urgent frame can still go first, a new frame can join the batch, and a frame can expire. The worker then fills
// only the slots that differ from the prediction. See docs/adr/0057.
//
// The fields belong to the goroutine of `start` until it is stopped, and otherwise to the worker.
type prefiller struct {
	worker  *worker
	session backend.Session
	batch   backend.Batch // batch is nil if nothing is prefilled.
	// slots lists the request whose input each slot of the batch contains. An unused slot is nil.
	slots []*request
}

// start keeps the predicted batch filled, in a new goroutine. The returned function stops that goroutine, and waits at
// most until one sample has been filled.
func (p *prefiller) start() (stop func()) {
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			// Ignore the error, because the worker repeats the failed step and then answers the request.
			_ = p.worker.guard(func() error { return p.fillPredicted(stopped) })
			select {
			case <-p.worker.batcher.wake: // The worker misses nothing, because it checks the queue after each batch.
			case <-stopped:
				return
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
	}
}

// fillPredicted fills the batch that would run next. It returns early if `stopped` is closed, or if a new sample makes
// the prediction stale.
func (p *prefiller) fillPredicted(stopped <-chan struct{}) error {
	requests := p.predict()
	if len(requests) == 0 {
		return nil
	}
	session := requests[0].session
	size := batchSizeFor(len(requests), session.BatchSizes())
	if !p.hasBatch(session, size) {
		p.discard()
		batch, err := session.Lease(size)
		if err != nil {
			return err
		}
		p.session, p.batch, p.slots = session, batch, make([]*request, size)
	}
	for at, req := range keepSlots(requests, p.slots) {
		select {
		case <-stopped:
			return nil
		default:
		}
		if p.slots[at] == req {
			continue
		}
		p.setSlot(at, req) // Tell the scheduler first, so that the sample does not expire for lack of time to fill it.
		if err := p.worker.fillSample(req, p.batch, size, at); err != nil {
			p.setSlot(at, nil)
			return err
		}
		if len(p.worker.batcher.wake) > 0 {
			break
		}
	}
	return nil
}

// predict returns the prefillable requests of the batch that would run next.
func (p *prefiller) predict() []*request {
	b := p.worker.batcher
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.DeleteFunc(requestsOf(b.queue.Peek(p.worker.id, time.Now())), func(req *request) bool {
		_, ok := req.task.(prefillableTask)
		return !ok
	})
}

// setSlot records which request a slot contains, and tells the scheduler. req is nil for an unused slot.
func (p *prefiller) setSlot(at int, req *request) {
	b := p.worker.batcher
	b.mu.Lock()
	defer b.mu.Unlock()
	old := p.slots[at]
	p.slots[at] = req
	if old != nil && !slices.Contains(p.slots, old) {
		old.queued.PrefilledSize = 0
	}
	if req != nil {
		req.queued.PrefilledSize = len(p.slots)
	}
}

func (p *prefiller) hasBatch(session backend.Session, size int) bool {
	return p.session == session && len(p.slots) == size
}

// lease is like Session.Lease, but hands over the prefilled batch and the contents of its slots if that batch has the
// right session and size. Otherwise the prefilled batch is kept, because it will probably run afterwards.
func (p *prefiller) lease(session backend.Session, size int) (batch backend.Batch, prefilled []*request, err error) {
	if p.hasBatch(session, size) {
		prefilled = slices.Clone(p.slots)
		return p.take(), prefilled, nil
	}
	if session == (backgroundSession{}) {
		p.discard() // A warm-up can take minutes, and a leased batch would keep a closed session in memory.
	}
	batch, err = session.Lease(size)
	return batch, nil, err
}

// take removes the prefilled batch. The caller must release it.
func (p *prefiller) take() backend.Batch {
	for at := range p.slots {
		p.setSlot(at, nil)
	}
	batch := p.batch
	p.session, p.batch, p.slots = nil, nil, nil
	return batch
}

// discard releases the prefilled batch, if there is one.
func (p *prefiller) discard() {
	if p.batch != nil {
		p.take().Release()
	}
}

// keepSlots reorders requests in place, so that as many as possible get the slot that already contains their input.
func keepSlots(requests, prefilled []*request) []*request {
	for at, req := range prefilled[:min(len(prefilled), len(requests))] {
		if from := slices.Index(requests, req); from >= 0 {
			requests[at], requests[from] = req, requests[at]
		}
	}
	return requests
}
