package device

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// profileRunner times a model's variants during profiling. Each run is a background task, so that camera frames take
// priority.
type profileRunner struct {
	batcher *batch.CPU
	graphs  map[string]backend.Session // keyed by variant name
	// input is a real image that is copied into every batch, because run time can depend on the data. If input is
	// empty, the batch runs on whatever its tensors already contain.
	input []golden.Sample
}

var _ plan.Runner = profileRunner{}

// Run implements plan.Runner.
func (x profileRunner) Run(ctx context.Context, s plan.Setting) ([]time.Duration, error) {
	took := make([]time.Duration, s.Callers)
	errs := make([]error, s.Callers)
	var callers sync.WaitGroup
	for i := range s.Callers {
		callers.Go(func() {
			errs[i] = inspection.CatchPanic(func() (err error) {
				took[i], err = x.runOnce(ctx, s)
				return err
			})
		})
	}
	callers.Wait()
	return took, errors.Join(errs...)
}

// runOnce times one run.
func (x profileRunner) runOnce(ctx context.Context, s plan.Setting) (took time.Duration, err error) {
	tensors, err := x.graphs[s.Variant].Lease(s.Batch)
	if err != nil {
		return 0, err
	}
	defer tensors.Release()
	if len(x.input) > 0 {
		fillInTurn(tensors, s.Batch, x.input)
	}
	run := tensors.Run
	parallel := s.Threads > 1
	if parallel {
		w, ok := tensors.(backend.ParallelBatch)
		if !ok {
			return 0, fmt.Errorf("%w: the session of graph %s cannot run with %d threads",
				inspection.ErrInvalid, s.Variant, s.Threads)
		}
		run = w.RunParallel
	}
	err = x.batcher.RunBackground(ctx, parallel, func() error {
		start := time.Now()
		_, err := run()
		took = time.Since(start)
		return err
	})
	return took, err
}
