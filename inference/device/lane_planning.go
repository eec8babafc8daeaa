package device

import (
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inference/golden"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// openOnAccelerator opens a model on device d and verifies it there. It returns nil if the device is down or the model
// fails on it. Unless `remeasure` is true, a cached plan decides the variant and the lanes.
func (p *Pool) openOnAccelerator(ctx context.Context, m *Model, d *accelerator, remeasure bool) *laneReplica {
	if d.context().Err() != nil || m.refusals[d] != nil || p.refuseDistrusted(m, d) {
		return nil
	}
	// The goroutine below may outlive this call if the driver hangs, so it gets everything that Pool.loading guards
	// now.
	builders, err := p.laneBuilders(ctx, m, d)
	var r *laneReplica
	if err == nil {
		refused := m.rejectUnproven(d.Device)
		key := p.laneKey(m, d)
		r, err = detach(ctx, d, func(ctx context.Context) (*laneReplica, error) {
			return p.openLanes(ctx, builders, key, refused, remeasure)
		}, (*laneReplica).close)
	}
	if err != nil {
		p.refuse(m, d, err)
		return nil
	}
	return r
}

// laneBuilders returns a builder for each variant that is worth trying on the device.
func (p *Pool) laneBuilders(ctx context.Context, m *Model, d *accelerator) (all []*laneBuilder, _ error) {
	for _, variant := range m.variantsOn(d) {
		b, err := p.newLaneBuilder(ctx, m, d, variant)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	return all, nil
}

// openLanes returns the started replica of the best variant. Without profiling, that is the first one that works.
func (p *Pool) openLanes(
	ctx context.Context,
	builders []*laneBuilder,
	key plan.Key,
	refused variantRejections,
	remeasure bool,
) (*laneReplica, error) {
	m := builders[0].model
	if p.config.Planning.Budget == 0 && !remeasure {
		for _, b := range builders {
			err := plan.OpenUnmeasured(ctx, b.space.Sizes[:b.space.Vouched], b)
			if r, err := b.finish(nil, refused.list, err); !refused.add(b.graph, err) {
				return r, err
			}
		}
		return nil, refused.err
	}
	if cached, ok := p.cachedPlan(m, key, false); ok && !remeasure {
		at := slices.IndexFunc(
			builders,
			func(b *laneBuilder) bool { return b.graph == cached.Choice.Throughput.Variant },
		)
		if at >= 0 {
			b := builders[at]
			r, err := b.finish(&cached, cached.Refused, plan.OpenLanes(ctx, cached.Choice.Lanes, b))
			if !refused.add(b.graph, err) {
				return r, err
			}
			builders = slices.Delete(builders, at, at+1)
		}
	}
	m.setStep("it is being profiled once, to find its fastest settings on " + key.Device)
	return p.measureLanes(ctx, builders, key, refused)
}

// measureLanes measures each variant, and returns the started replica of the fastest.
func (p *Pool) measureLanes(
	ctx context.Context,
	builders []*laneBuilder,
	key plan.Key,
	refused variantRejections,
) (*laneReplica, error) {
	var fastest *laneBuilder
	var best plan.Plan
	var surface plan.Surface
	complete := true
	for _, b := range builders {
		measured, err := p.planner.MeasureLanes(ctx, key, b.space, b)
		if err == nil && (fastest == nil || plan.IsClearlyFaster(measured.Choice.Throughput, best.Choice.Throughput)) {
			b, fastest = fastest, b
			best = measured
		}
		if b != nil {
			b.closeLanes()
		}
		if err != nil && !refused.add(b.graph, err) {
			if fastest != nil {
				fastest.closeLanes()
			}
			return nil, err
		}
		surface = append(surface, measured.Surface...)
		complete = complete && (err != nil || measured.Complete)
	}
	if fastest == nil {
		return nil, refused.err
	}
	best.Surface = surface
	best.Complete = complete
	best.Refused = refused.list
	p.planner.KeepLanes(best, fastest.model.structureKey(key))
	return fastest.finish(&best, refused.list, nil)
}

// finish starts the replica, unless opening its lanes has failed with err.
func (b *laneBuilder) finish(measured *plan.Plan, rejected []plan.RejectedVariant, err error) (*laneReplica, error) {
	if err != nil {
		b.closeLanes()
		return nil, err
	}
	b.rejected = rejected
	b.start(measured)
	return b.laneReplica, nil
}

// refuse records that a model cannot run on a device. It does nothing if the device itself has failed, because the
// device's state already reports that.
func (p *Pool) refuse(m *Model, d *accelerator, err error) {
	if d.context().Err() != nil || errors.Is(err, context.Canceled) {
		return
	}
	m.refusals[d] = err
	if wrong, ok := errors.AsType[*golden.MismatchError](err); ok {
		p.distrust(m, d, wrong)
	}
	if d.status().State == inspection.DeviceReady { // avoid logging every failed recovery attempt
		m.logOn(&d.device).Warn("model does not run on this device", "error", m.refusals[d])
	}
}
