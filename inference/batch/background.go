package batch

import (
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// RunBackground runs f on a worker at the lowest priority, so a frame waits for at most one background task. If f
// starts, RunBackground waits for it and returns its error. Otherwise it returns the error from Batcher.Do.
//
// Set parallel if f needs all threads. RunBackground then returns plan.ErrBusy if the batcher has other work.
func (b *CPU) RunBackground(ctx context.Context, parallel bool, f func() error) error {
	c := &backgroundTask{
		batcher:  b,
		parallel: parallel,
		work:     f,
		done:     make(chan struct{}),
	}
	err := b.Do(ctx, backgroundSession{}, Options{Priority: inspection.PriorityBackground}, c)
	<-c.done // a worker may still be running f
	if c.started && ctx.Err() != nil && errors.Is(err, ctx.Err()) {
		return c.err
	}
	return err
}

// backgroundTask adapts a function to Task. The function runs in Fill.
type backgroundTask struct {
	batcher  *CPU
	parallel bool
	work     func() error
	started  bool
	err      error
	done     chan struct{} // closed by Release
}

var errUnfinished = errors.New("task panicked")

// Fill implements Task.
func (c *backgroundTask) Fill(int, [][]byte) error {
	// Set the error before calling c.work, so that a panic leaves the task marked as failed.
	c.started = true
	c.err = errUnfinished
	if c.parallel {
		if !c.batcher.tryAcquireAllThreads(1, false, false) {
			c.err = plan.ErrBusy
			return c.err
		}
		defer c.batcher.releaseAllThreads()
	}
	c.err = c.work()
	return c.err
}

// Read implements Task.
func (c *backgroundTask) Read([]decode.Output, int, time.Time, time.Time) error {
	return nil
}

// Release implements Task.
func (c *backgroundTask) Release() { close(c.done) }

// NoModel is the model of tasks that do all of their work in Fill, such as locating a part, gauging, or decoding a
// sample for an accelerator. Only a CPU takes them.
var NoModel Model = noModel{}

type noModel struct{ backgroundSession }

// noModelCurve tells the scheduler that running NoModel takes almost no time. The real cost is that of Fill, which the
// scheduler predicts separately.
var noModelCurve = schedule.Curve{{Size: 1, Expected: time.Microsecond, P99: time.Microsecond}}

// backgroundSession is a Session that does nothing. Background tasks use it because every queued task needs a session.
type backgroundSession struct{}

var (
	_ backend.Session = backgroundSession{}
	_ backend.Batch   = backgroundSession{}
)

var backgroundBatchSizes = []int{1}

func (backgroundSession) BatchSizes() []int { return backgroundBatchSizes }
func (backgroundSession) Lease(int) (backend.Batch, error) {
	return backgroundSession{}, nil
}
func (backgroundSession) Device() string                { return backend.CPU }
func (backgroundSession) Fallbacks() []string           { return nil }
func (backgroundSession) Close() error                  { return nil }
func (backgroundSession) Inputs() [][]byte              { return nil }
func (backgroundSession) Run() ([]decode.Output, error) { return nil, nil }
func (backgroundSession) Release()                      {}
