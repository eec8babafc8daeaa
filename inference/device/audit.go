package device

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	// maxCaptured limits the samples that an Audit keeps of one frame. It keeps those with the highest scores.
	maxCaptured = 48
	// maxAudited is how many samples of one frame are compared, and how many defects a model keeps.
	maxAudited = 4
)

// NeedsKnownDefects reports whether the node has an accelerator, but the model's golden set has no defect to test it on.
// Each product that uses the model then tests the accelerator on its own defects.
func (m *Model) NeedsKnownDefects() bool { return !m.hasGoldenDefect && m.pool.HasAccelerator() }

// IsUnproven reports whether an accelerator runs the model that has not yet reproduced one of its defects.
func (m *Model) IsUnproven() bool {
	return slices.ContainsFunc(m.placement.Load().onLanes, func(r *laneReplica) bool {
		return !r.proven.Load() && r.live.Err() == nil
	})
}

// Audit compares a model's accelerators with the CPU on one frame. The caller inspects the frame with the audit's
// dispatchers, which run on the CPU and keep the samples. It then calls Compare.
type Audit struct {
	model *Model

	mu      sync.Mutex
	samples []capturedSample // sorted by descending score
}

type capturedSample struct {
	golden.Sample
	scores []float64 // scores has the score of each detection, the highest first, and then 0.
}

// NewAudit returns an audit without samples.
func (m *Model) NewAudit() *Audit { return &Audit{model: m} }

// Dispatch is like Model.Dispatch.
func (a *Audit) Dispatch() *Dispatcher {
	cpu := a.model.cpu.dependable()
	r := &auditReplica{cpuReplica: cpu, audit: a}
	r.bytes = replicaState{device: cpu.device, graph: cpu.graph, specs: a.model.byteSpecs}
	return &Dispatcher{model: a.model, replica: r, standby: cpu, isAudit: true}
}

// auditReplica stages samples as if for an accelerator, but runs them on the CPU.
type auditReplica struct {
	*cpuReplica
	audit *Audit
	bytes replicaState
}

func (r *auditReplica) state() *replicaState { return &r.bytes }

func (*auditReplica) doAll(ctx context.Context, t *Dispatcher, tasks []batch.Queued) {
	t.doEach(ctx, tasks)
}

func (r *auditReplica) do(ctx context.Context, t *Dispatcher, opts batch.Options, task batch.Task) error {
	defer task.Release()
	sample := golden.SampleOf(t.Specs(), newSlots(t.Specs()))
	if err := t.stage(ctx, opts, task, sample.Inputs); err != nil {
		return err
	}
	_, err := t.runStaged(ctx, r.cpuReplica, opts, capturingTask{task, r.audit, sample}, sample.Inputs)
	return err
}

// capturingTask hands a sample to an audit when its outputs are read.
type capturingTask struct {
	batch.Task
	audit  *Audit
	sample golden.Sample
}

// Read implements batch.Task.
func (t capturingTask) Read(outs []decode.Output, at int, start, end time.Time) error {
	a := t.audit
	answer, err := a.model.Decoder.Decode(outs, at, t.sample.Place)
	if err != nil {
		return err
	}
	captured := capturedSample{Sample: t.sample}
	for _, c := range answer.Candidates {
		captured.scores = append(captured.scores, c.Score)
	}
	captured.scores = append(captured.scores, 0)
	a.mu.Lock()
	a.samples = append(a.samples, captured)
	slices.SortStableFunc(a.samples, func(x, y capturedSample) int { return cmp.Compare(y.scores[0], x.scores[0]) })
	a.samples = slices.Delete(a.samples, min(len(a.samples), maxCaptured), len(a.samples))
	a.mu.Unlock()
	return t.Task.Read(outs, at, start, end)
}

// Compare checks the model's unproven accelerators on the frame's samples. The argument `called` lists the scores of
// the defects that the recipe has called in the frame. A sample with such a detection proves each accelerator that
// reproduces it, also those that get the model later. An accelerator that disagrees loses the model.
func (a *Audit) Compare(ctx context.Context, called []float64) (showsDefect bool) {
	m := a.model
	p := m.pool
	p.loading.Lock()
	defer p.loading.Unlock()
	reference := golden.NewReference(m.Source.Manifest, m.Decoder, m.traitsOf(models.DefaultVariant).selects)
	isCalled := func(score float64) bool { return reference.IsClear(score) && slices.Contains(called, score) }
	var defects, others []golden.Sample
	for _, s := range a.samples {
		if slices.ContainsFunc(s.scores, isCalled) {
			defects = append(defects, s.Sample)
		} else {
			others = append(others, s.Sample)
		}
	}
	defects = defects[:min(len(defects), maxAudited)]
	others = others[:min(len(others), maxAudited-len(defects))]
	if len(defects) > 0 {
		m.defects = append(m.defects, defects[:min(len(defects), maxAudited-len(m.defects))]...)
		m.hasDefect.Store(true)
	}
	lostOne := false
	for _, r := range m.placement.Load().live() {
		if len(a.samples) == 0 || r.proven.Load() && len(defects) == 0 {
			continue
		}
		against := defects
		if len(against) == 0 {
			against = m.defects // If there are any, a failed run has kept this replica from being checked on them.
		}
		if err := p.audit(ctx, r, against, others); errors.Is(err, inspection.ErrGolden) {
			r.close()
			if successor := m.placement.Load().liveReplicaOn(r.accelerator); successor != nil {
				successor.close() // The device has failed and returned while p.loading was released.
			}
			p.withdrawProof(m, r.accelerator)
			p.refuse(m, r.accelerator, err)
			lostOne = true
		}
	}
	if lostOne {
		p.place(p.running, m) //nolint:contextcheck // A model needs a device, also if the caller has left.
	}
	return len(defects) > 0
}

// audit checks a replica on some samples. Defects go through every slot of every lane, which happens only a few times.
// Other samples are checked for as long as no defect turns up, so they take their turn in the device's queue.
// The caller must hold p.loading, which is released during that wait.
func (p *Pool) audit(ctx context.Context, r *laneReplica, defects, others []golden.Sample) error {
	cases, err := p.casesOnCPU(ctx, r.model, r.graph, defects, others)
	if err != nil {
		return err
	}
	if len(defects) == 0 {
		// Other work may be ahead for all of queuedCaseBudget, and a changeover or a recovery must not wait for that.
		p.loading.Unlock()
		defer p.loading.Lock()
		return r.verifyQueued(ctx, cases)
	}
	_, err = detach(ctx, r.accelerator, func(context.Context) (none struct{}, _ error) {
		for _, l := range r.all {
			if err := r.verify(l, verification{onCPU: cases}); err != nil {
				return none, err
			}
		}
		return none, nil
	}, func(struct{}) {})
	if err == nil && !r.proven.Swap(true) {
		r.model.logOn(r.device).Info("the device has reproduced a defect that the CPU finds")
		p.noteInService(r.model, r)
	}
	return err
}
