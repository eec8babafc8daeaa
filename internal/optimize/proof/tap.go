package proof

import (
	"context"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// tap is a runtime that shows each run of one model to an observer, and times it. It needs no lock, because the engine
// has one worker, and judges one image at a time.
type tap struct {
	backend.Runtime
	model   inspection.ModelRef
	observe func(run) error // observe may be nil.
	// isOn is false while the engine warms a model up, because those runs see no image.
	isOn bool
	// clock is the CPU time of this process, because the wall clock would mostly show how long a process of low
	// priority has waited for the line.
	clock func() time.Duration
	times []time.Duration
}

// run contains the tensors of one batch. They are valid only until the observer returns.
type run struct {
	inputs  [][]byte
	outputs []decode.Output
	size    int
}

func (t *tap) reset() {
	t.observe = nil
	t.times = nil
}

// medianTime returns the time for one input, and resets the tap.
func (t *tap) medianTime() time.Duration {
	defer t.reset()
	if len(t.times) == 0 {
		return 0
	}
	slices.Sort(t.times)
	return t.times[len(t.times)/2]
}

// Open implements backend.Runtime.
func (t *tap) Open(ctx context.Context, m *models.Model, o backend.OpenOptions) (backend.Session, error) {
	s, err := t.Runtime.Open(ctx, m, o)
	if err != nil || m.Ref.Name != t.model.Name {
		return s, err
	}
	return &tappedSession{Session: s, tap: t}, nil
}

type tappedSession struct {
	backend.Session
	tap *tap
}

// Lease implements backend.Session.
func (s *tappedSession) Lease(size int) (backend.Batch, error) {
	b, err := s.Session.Lease(size)
	if err != nil {
		return nil, err
	}
	return &tappedBatch{Batch: b, tap: s.tap, size: size}, nil
}

type tappedBatch struct {
	backend.Batch
	tap  *tap
	size int
}

// Run implements backend.Batch.
func (b *tappedBatch) Run() ([]decode.Output, error) {
	start := b.tap.clock()
	outputs, err := b.Batch.Run()
	if err != nil || !b.tap.isOn {
		return outputs, err
	}
	b.tap.times = append(b.tap.times, (b.tap.clock()-start)/time.Duration(b.size))
	if b.tap.observe != nil {
		err = b.tap.observe(run{inputs: b.Inputs(), outputs: outputs, size: b.size})
	}
	return outputs, err
}
