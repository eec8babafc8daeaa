package inference

import (
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// monitoredSession is a Session that times each run, so that a monitor can detect when the model no longer runs at its
// profiled speed.
type monitoredSession struct {
	backend.Session
	plan    plan.Plan
	monitor *plan.DriftMonitor
}

// seedScheduler gives the batcher the model's profiled run times. Without this, the batcher would have to learn the run
// times from real frames, and would miss deadlines meanwhile.
func (p *monitoredSession) seedScheduler(b *Batcher) error {
	c := toCurve(p.plan.Curve())
	if smallest := p.BatchSizes()[0]; len(c) == 0 || c[0].Size != smallest {
		return fmt.Errorf("%w: no time was measured for the smallest batch, %d", inspection.ErrInvalid, smallest)
	}
	if err := b.SetCurve(p, c); err != nil {
		return err
	}
	if idle := p.plan.Choice.Idle; idle != nil {
		b.SetParallelTime(p, idle.Median)
	}
	return nil
}

// toCurve converts the profiler's run time for each batch size to the format that the scheduler uses.
func toCurve(points []plan.Point) schedule.Curve {
	var c schedule.Curve
	for _, q := range points {
		c = append(c, schedule.Point{
			Size:     q.Batch,
			Expected: q.Median,
			P99:      max(q.P99, q.Median),
		})
	}
	slices.SortFunc(c, func(a, b schedule.Point) int { return a.Size - b.Size })
	return c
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
