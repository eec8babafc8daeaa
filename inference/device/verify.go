package device

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

const cpuOutputs = "the CPU's outputs"

// queuedCaseBudget is the deadline of a case in a device's queue. Bulk work without one would hardly run on a busy
// device.
const queuedCaseBudget = time.Minute

// verification is what a lane must reproduce before it gets a frame.
type verification struct {
	golden []golden.Case // golden is the variant's golden set.
	onCPU  []golden.Case // onCPU has the samples whose expected outputs come from the CPU.
}

func (v verification) all() []golden.Case { return slices.Concat(v.golden, v.onCPU) }

func (v verification) showDefect() bool {
	return slices.ContainsFunc(v.all(), func(c golden.Case) bool { return c.ShowsDefect })
}

// verificationOf returns the cases for a variant on an accelerator. A golden set with a defect is enough. Any other
// model is also compared with the CPU, on noise and on the defects that are known so far.
func (p *Pool) verificationOf(ctx context.Context, m *Model, variant string) (v verification, err error) {
	if v.golden, err = m.goldenCases(variant, m.byteSpecs); err != nil || v.showDefect() {
		return v, err
	}
	v.onCPU, err = p.casesOnCPU(ctx, m, variant, m.defects, nil)
	return v, err
}

// casesOnCPU runs samples through a variant on the CPU, and returns them as cases. The last case is noise.
func (p *Pool) casesOnCPU(
	ctx context.Context,
	m *Model,
	variant string,
	defects, others []golden.Sample,
) (cases []golden.Case, _ error) {
	r, closeIt, err := p.referenceFor(ctx, m, variant)
	if err != nil {
		return nil, err
	}
	defer closeIt()
	reference := golden.NewReference(m.Source.Manifest, m.Decoder, m.traitsOf(variant).selects)
	size := r.session.BatchSizes()[0]
	for i, s := range slices.Concat(defects, others, []golden.Sample{golden.Noise(m.byteSpecs)}) {
		name := "noise"
		if i < len(defects) {
			name = "a defective part"
		} else if i < len(defects)+len(others) {
			name = "a frame of the line"
		}
		wide := golden.SampleOf(m.Specs, newSlots(m.Specs))
		for k, slot := range wide.Inputs {
			imaging.Widen(slot, m.Specs[k], s.Inputs[k], m.byteSpecs[k])
		}
		var c golden.Case
		err := r.runInBackground(ctx, size, []golden.Sample{wide}, func(outs []decode.Output) {
			c = reference.Case(name, s, outs, size)
		})
		if err != nil {
			return nil, fmt.Errorf("run %s on the CPU, to check the device: %w", name, err)
		}
		c.ShowsDefect = i < len(defects)
		cases = append(cases, c)
	}
	return cases, nil
}

// referenceFor returns the CPU's copy of a variant. A model that is only being profiled has none, and gets a temporary
// one.
func (p *Pool) referenceFor(ctx context.Context, m *Model, variant string) (_ *cpuReplica, closeIt func(), _ error) {
	if m.cpu == nil {
		r, err := p.openGraph(ctx, m, variant, false)
		if err != nil {
			return nil, nil, err
		}
		return r, r.close, nil
	}
	if r := p.cpuReplicaFor(ctx, m, variant); r != nil {
		return r, func() {}, nil
	}
	return nil, nil, cmp.Or(ctx.Err(), fmt.Errorf("%w: the CPU cannot run graph %s, so nothing can check the device",
		inspection.ErrUnavailable, variant))
}

// verify runs every case on a lane. It also puts a defect into every slot, between other samples, which exposes a graph
// that mixes its samples. Wrong outputs give a *golden.MismatchError.
func (r *laneReplica) verify(l *lane, v verification) error {
	for _, source := range []struct {
		name  string
		cases []golden.Case
	}{{goldenSet, v.golden}, {cpuOutputs, v.onCPU}} {
		if len(source.cases) == 0 {
			continue
		}
		var batches [][]golden.Case
		if l.Size() == 1 || len(source.cases) > 2 { // Otherwise the two batches below hold all cases.
			batches = slices.Collect(slices.Chunk(source.cases, l.Size()))
		}
		if l.Size() > 1 {
			at := max(slices.IndexFunc(source.cases, func(c golden.Case) bool { return c.ShowsDefect }), 0)
			defect, other := source.cases[at], source.cases[(at+len(source.cases)-1)%len(source.cases)]
			if len(source.cases) == 1 {
				other = golden.Filler(r.specs)
			}
			batches = append(batches, []golden.Case{defect, other}, []golden.Case{other, defect})
		}
		var found mismatches
		for _, cases := range batches {
			if err := l.Do(func(tensors backend.Batch) error {
				fillInTurn(tensors, l.Size(), samplesOf(cases))
				outs, err := tensors.Run()
				if err == nil {
					found.check(outs, l.Size(), cases)
				}
				return err
			}); err != nil {
				return fmt.Errorf("check the model on %s: %w", r.device.ID, err)
			}
		}
		if err := found.err(r.model, &r.replicaState, source.name); err != nil {
			return err
		}
	}
	return nil
}

// verifyQueued runs cases from the CPU as bulk work, so that the scheduler allows for them and puts the lines first.
// Wrong outputs give a *golden.MismatchError, even if another case was refused or has failed.
func (r *laneReplica) verifyQueued(ctx context.Context, cases []golden.Case) error {
	ctx, cancel := cancelledWith(ctx, r.live)
	defer cancel()
	opts := batch.Options{
		Priority:  inspection.PriorityBulk,
		Deadline:  time.Now().Add(queuedCaseBudget),
		ModelName: r.model.Source.Ref.Name,
	}
	tasks := make([]caseTask, len(cases))
	queued := make([]batch.Queued, len(cases))
	for i, c := range cases {
		tasks[i].Case = c
		queued[i] = batch.Queued{Task: &tasks[i], Options: opts}
	}
	r.device.batcher.DoAll(ctx, r.lanes, queued)
	var found mismatches
	var failure error
	for i, q := range queued {
		if q.Err != nil {
			failure = fmt.Errorf("check the model on %s: %w", r.device.ID, q.Err)
			continue
		}
		found = append(found, tasks[i].found...)
	}
	return cmp.Or(found.err(r.model, &r.replicaState, cpuOutputs), failure)
}

// caseTask is the batch.Task that runs one case.
type caseTask struct {
	golden.Case
	found []string
}

// Fill implements batch.Task.
func (t *caseTask) Fill(_ int, slots [][]byte) error {
	for i, slot := range slots {
		copy(slot, t.Inputs[i])
	}
	return nil
}

// Read implements batch.Task.
func (t *caseTask) Read(outs []decode.Output, at int, _, _ time.Time) error {
	t.found = t.Check(outs, at)
	return nil
}

// Release implements batch.Task.
func (*caseTask) Release() {}
