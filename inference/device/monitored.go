package device

import (
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
)

// monitoredSession is a Session that times each run, so that a monitor can detect when the model no longer runs at its
// profiled speed.
type monitoredSession struct {
	backend.Session
	monitor *plan.DriftMonitor
}

// Lease implements Session.
func (p *monitoredSession) Lease(size int) (backend.Batch, error) {
	b, err := p.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	t := timedBatch{Batch: b, monitor: p.monitor, size: size}
	if w, ok := b.(backend.ParallelBatch); ok {
		return &timedParallelBatch{t, w}, nil
	}
	return &t, nil
}

// timedBatch reports its run times to the drift monitor.
type timedBatch struct {
	backend.Batch
	monitor *plan.DriftMonitor
	size    int
}

// Run implements Batch.
func (b *timedBatch) Run() ([]decode.Output, error) {
	return b.timed(false, b.Batch.Run)
}

func (b *timedBatch) timed(parallel bool, run func() ([]decode.Output, error)) ([]decode.Output, error) {
	start := time.Now()
	outs, err := run()
	if err == nil {
		b.monitor.Observe(parallel, b.size, time.Since(start))
	}
	return outs, err
}

// timedParallelBatch is a timedBatch that supports intra-op parallelism.
type timedParallelBatch struct {
	timedBatch
	parallel backend.ParallelBatch
}

var _ backend.ParallelBatch = (*timedParallelBatch)(nil)

// RunParallel implements ParallelBatch.
func (b *timedParallelBatch) RunParallel() ([]decode.Output, error) {
	return b.timed(true, b.parallel.RunParallel)
}
