package batch

import (
	"bytes"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
)

// Accelerator is the batcher of a GPU or an NPU. Its models are Lanes, and its tasks should only copy a sample that a
// CPU has prepared.
//
// A size with n lanes needs n batches to keep the device busy, so each of them takes 1/n of the device. The next batch
// is chosen only when less than the whole device is taken. An urgent sample thus waits for one batch to end, and not
// for a backlog inside the driver. It also follows that every size of every model then has an idle lane.
type Accelerator struct {
	*Batcher
	started atomic.Uint64
	active  sync.WaitGroup // active counts the batches that have samples without a reply.

	// taken is the share of the device that the running batches take, in units of 1/wholeDevice. Batcher.mu guards this
	// field and the next.
	taken int
	timer *time.Timer // timer calls dispatch when the queue has asked to wait.
}

// wholeDevice can be divided by any number of lanes up to 16.
const wholeDevice = 720720

// laneRun is a batch on its way through a lane.
type laneRun struct {
	model    *Lanes
	lane     *Lane
	requests []*request
	start    time.Time
	batch    *schedule.LaneBatch
}

// NewAccelerator returns an idle batcher. The error wraps inspection.ErrInvalid.
func NewAccelerator(config Config, log *slog.Logger, m *Metrics) (_ *Accelerator, err error) {
	a := &Accelerator{}
	if a.Batcher, err = newBatcher(config, a, 1, log, m); err != nil {
		return nil, err
	}
	return a, nil
}

// Close stops accepting tasks, and waits until the queued ones have been answered. It blocks for as long as a run
// hangs.
func (a *Accelerator) Close() {
	a.stopAccepting()
	a.dispatch()
	a.active.Wait()
}

// Started returns how many batches have been started so far.
func (a *Accelerator) Started() uint64 { return a.started.Load() }

func (a *Accelerator) wake(int) { a.dispatch() }

func (*Accelerator) noteAnswered() {}

// priorCurve assumes that each batch has a large fixed cost.
func (*Accelerator) priorCurve(m Model) schedule.Curve { return schedule.OverheadCurve(m.BatchSizes()) }

func lanesOf(m Model) *Lanes {
	return m.(*Lanes) //nolint:forcetypeassert // See Model.
}

// dispatch starts batches for as long as the device has room for them. Whoever changes the queue or frees a lane calls
// it, which saves a switch to a dispatching goroutine for each batch.
func (a *Accelerator) dispatch() {
	for {
		run, dropped := a.next()
		a.refuseLate(dropped, time.Now())
		if run == nil {
			return
		}
		if !run.lane.start(func() { a.serve(run) }) {
			a.failAllOnError(run.requests, func() error { return errLaneClosed })
			a.freeLane(run, false)
			a.active.Done()
		}
	}
}

// next takes a batch from the queue and an idle lane for it. The batch is nil if none should start now.
func (a *Accelerator) next() (_ *laneRun, dropped []*request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
	if a.taken >= wholeDevice || a.queue.Len() == 0 {
		return nil, nil
	}
	now := time.Now()
	d, batch := a.queue.NextOnLane(now)
	a.metrics.depth.Sub(float64(len(d.Batch) + len(d.Dropped)))
	if d.Wait > 0 {
		a.timer = time.AfterFunc(d.Wait, a.dispatch)
	}
	if batch == nil {
		return nil, requestsOf(d.Dropped)
	}
	m := lanesOf(d.Batch[0].Session)
	size := batchSizeFor(len(d.Batch), m.sizes)
	idle := m.idle[size]
	m.idle[size] = idle[:len(idle)-1]
	a.taken += wholeDevice / m.counts[size]
	a.busy.add(1)
	a.started.Add(1)
	a.active.Add(1)
	run := &laneRun{m, idle[len(idle)-1], requestsOf(d.Batch), now, batch}
	return run, requestsOf(d.Dropped)
}

// freeLane gives a batch's lane and its share of the device back. If the batch has succeeded, its time corrects the
// scheduler's estimates.
func (a *Accelerator) freeLane(run *laneRun, succeeded bool) {
	m := run.model
	size := run.lane.size
	a.mu.Lock()
	now := time.Now()
	took := max(now.Sub(run.start), 1)
	m.idle[size] = append(m.idle[size], run.lane)
	a.taken -= wholeDevice / m.counts[size]
	a.busy.add(-1)
	a.queue.FinishLane(run.batch, succeeded, now)
	a.mu.Unlock()
	if succeeded && m.onRun != nil {
		m.onRun(size, took)
	}
}

// serve runs a batch on its lane's thread. The lane is free again before the outputs are read.
func (a *Accelerator) serve(run *laneRun) {
	var read func()
	a.failAllOnError(run.requests, func() (err error) {
		read, err = a.fillAndRun(run.lane, a.begin(run.requests))
		return err
	})
	a.freeLane(run, read != nil)
	a.dispatch()
	if read == nil {
		a.active.Done()
		return
	}
	go func() {
		defer a.active.Done()
		read()
	}()
}

// fillAndRun returns the function that reads the outputs and answers the requests. That function is nil if the requests
// have been answered already, or are to get the error.
func (a *Accelerator) fillAndRun(lane *Lane, requests []*request) (read func(), _ error) {
	batch, release, err := lane.lease()
	if err != nil {
		return nil, err
	}
	defer func() {
		if read == nil {
			release()
		}
	}()
	filled := a.fill(batch, lane.size, requests, func(t Task, slots [][]byte) error { return t.Fill(0, slots) })
	if len(filled) == 0 {
		return nil, nil //nolint:nilnil // All requests have been answered.
	}
	start := time.Now()
	var outs []decode.Output
	err = a.guard(func() (err error) {
		outs, err = batch.Run()
		return err
	})
	end := time.Now()
	a.metrics.countBatch(filled, end.Sub(start))
	if err != nil {
		return nil, a.retryOnLane(batch, lane.size, filled, err)
	}
	return func() {
		defer release()
		var readers sync.WaitGroup
		for i, req := range filled[1:] {
			readers.Go(func() { a.read(req, outs, i+1, start, end) })
		}
		a.read(filled[0], outs, 0, start, end)
		readers.Wait()
	}, nil
}

// retryOnLane runs each sample of a failed batch alone in the same tensors, because a lane has no smaller batch.
func (a *Accelerator) retryOnLane(batch backend.Batch, size int, requests []*request, cause error) error {
	samples := make([][][]byte, len(requests))
	for at := range requests {
		for _, slot := range Slots(batch, size, at) {
			samples[at] = append(samples[at], bytes.Clone(slot))
		}
	}
	return a.retry(requests, cause, func(at int, req *request) error {
		fillAlone(batch, size, samples[at])
		start := time.Now()
		outs, err := batch.Run()
		if err != nil {
			return err
		}
		return req.task.Read(outs, 0, start, time.Now())
	})
}
