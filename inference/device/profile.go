package device

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// profile is the plan that a replica follows, with the monitor that compares its run times with that plan.
type profile struct {
	plan    plan.Plan // Pool.loading guards the plan.
	monitor *plan.DriftMonitor
}

func (m *Model) newProfile(d *device, p plan.Plan) *profile {
	log := m.logOn(d)
	c := p.Choice
	log.Info("model runs with its profiled settings", "graph", c.Throughput.Variant, "at_once", c.Throughput.Callers,
		"batch", c.Throughput.Batch, "per_second", c.Throughput.Rate(), "intra_op_when_idle", c.Idle != nil,
		"cached", p.Cached, "inherited", p.Inherited, "measured", p.Measured)
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{Name: "unreported"})
	if !m.forTensors {
		gauge = m.pool.metrics.drift.WithLabelValues(m.Source.Ref.Name, m.Source.Ref.Version, d.ID)
	}
	return &profile{plan: p, monitor: plan.NewDriftMonitor(p, log, gauge)}
}

// Profile contains a model's Plan: the fastest settings that benchmarking found on this node. If the model is loaded,
// Drift compares its speed in production with that benchmark.
type Profile struct {
	Model inspection.ModelRef
	Plan  plan.Plan
	// Loaded is true if the model is currently running with profiled settings. Drift is valid only in that case.
	Loaded bool
	// NeedsReload is true if the model is running with settings that differ from Plan. Plan takes effect the next time
	// the model is loaded.
	NeedsReload bool
	Drift       plan.DriftReport
}

// Profile returns the model's plan for the device on which it runs, or would run if it is not open. If no plan is
// cached or remeasure is true, the model is profiled now. Errors wrap inspection.ErrInvalid, ErrUnavailable or
// ErrOverloaded.
func (m *Model) Profile(ctx context.Context, remeasure bool) (out Profile, err error) {
	p := m.pool
	p.loading.Lock()
	defer p.loading.Unlock()
	var running *profile
	var d *accelerator
	if m.cpu == nil {
		d = p.preferredAccelerator(ctx, m)
	} else {
		running = m.activeReplicas()[0].state().profile
		if live := m.placement.Load().live(); len(live) > 0 {
			d = live[0].accelerator
		}
	}
	out.Model = m.Source.Ref
	switch {
	case running != nil && !remeasure:
		out.Plan = running.plan
	case d != nil:
		out.Plan, err = p.planOnAccelerator(ctx, m, d, remeasure)
	default:
		out.Plan, err = p.planOnCPU(ctx, m, remeasure)
	}
	if err != nil {
		return Profile{}, fmt.Errorf("profile model %s@%s: %w", out.Model.Name, out.Model.Version, err)
	}
	if running != nil {
		out.Loaded = true
		out.NeedsReload = !running.plan.Choice.RunsLike(out.Plan.Choice)
		if remeasure && !out.NeedsReload {
			running.plan = out.Plan
			running.monitor.SetPlan(out.Plan)
		}
		out.Drift = running.monitor.Report()
	}
	return out, nil
}

// preferredAccelerator returns the best working accelerator for a model that is not open, or nil for the CPU.
func (p *Pool) preferredAccelerator(ctx context.Context, m *Model) *accelerator {
	measure := func(d *accelerator) *laneReplica {
		r := p.openOnAccelerator(ctx, m, d, false)
		if r != nil {
			r.close()
		}
		return r
	}
	for _, d := range p.preferredToCPU(ctx, m, measure) {
		if d.context().Err() == nil && m.refusals[d] == nil {
			return d
		}
	}
	return nil
}

// planOnCPU returns a model's fastest settings on the CPU. It profiles the model if no plan is cached or remeasure is
// true.
func (p *Pool) planOnCPU(ctx context.Context, m *Model, remeasure bool) (plan.Plan, error) {
	if cached, ok := p.cachedPlan(m, p.cpuKey(m), p.editor.lineIsRunning()); ok && !remeasure {
		return cached, nil
	}
	measured, fastest, err := p.profileVariants(ctx, m, "")
	if err == nil {
		fastest.close()
	}
	return measured, err
}

// planOnAccelerator is like planOnCPU. It measures with lanes of its own, so the running ones go on.
func (p *Pool) planOnAccelerator(ctx context.Context, m *Model, d *accelerator, remeasure bool) (plan.Plan, error) {
	if cached, ok := p.cachedPlan(m, p.laneKey(m, d), false); ok && !remeasure {
		return cached, nil
	}
	r := p.openOnAccelerator(ctx, m, d, true)
	if r == nil {
		lost := context.Cause(d.context()) //nolint:contextcheck // That context ends with the device.
		return plan.Plan{}, cmp.Or(m.refusals[d], ctx.Err(), lost, inspection.ErrUnavailable)
	}
	r.close()
	return r.profile.plan, nil
}

// cachedPlan returns the model version's own plan, or else takes over the plan of a version with the same structure. If
// `busy` is true, an incomplete plan of such a version will do.
func (p *Pool) cachedPlan(m *Model, own plan.Key, busy bool) (plan.Plan, bool) {
	if cached, ok := p.planner.Lookup(own); ok {
		return cached, true
	}
	return p.planner.Inherit(own, m.structureKey(own), busy)
}

// structureKey converts the key of the model's version to the key of all versions with its structure.
func (m *Model) structureKey(own plan.Key) plan.Key {
	own.Model = m.Source.Structure() + strings.TrimPrefix(own.Model, m.Source.Ref.Digest)
	return own
}

func (p *Pool) cpuKey(m *Model) plan.Key {
	key := p.planKey(m, &p.cpu.device)
	// Installing or updating OpenVINO changes only the keys of the models that it can run.
	if variants := m.variantsOnCPU(); slices.ContainsFunc(variants, m.usesOpenVINO) {
		key.Library += fmt.Sprintf(", %s for %s", p.cpu.Driver, variants)
	}
	return key
}

func (p *Pool) laneKey(m *Model, d *accelerator) plan.Key {
	key := p.planKey(m, &d.device)
	key.Adapter = d.Name + ", " + d.Driver
	key.Model += " on lanes"
	if m.hasDefect.Load() { // Only then may the batches exceed the manifest's.
		key.Model += " with a defect"
	}
	return key
}

func (p *Pool) planKey(m *Model, d *device) plan.Key {
	key := plan.Key{
		Model:   m.Source.Ref.Digest,
		Device:  d.ID,
		CPU:     plan.CPUName(),
		Cores:   runtime.NumCPU(),
		Threads: p.config.Threads,
		Library: p.config.Planning.Library,
	}
	if m.forTensors {
		// Use a separate cache key for a model that serves raw tensors. It always runs the default variant, whereas the
		// same model in a recipe may run another.
		key.Model += " " + models.DefaultVariant
	}
	if len(m.unproven) > 0 {
		// The plan of a version with a better golden set may choose a variant that is unproven here. In turn, such a
		// version must not inherit this plan, which leaves its variants out.
		key.Model += " unproven"
	}
	return key
}
