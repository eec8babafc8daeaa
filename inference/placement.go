package inference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// placement records which devices run a model. A placement is never modified: Engine.place creates a new one for each
// change.
type placement struct {
	// replicas lists the copies of the model that share the load, one per device. Accelerators come first, in order of
	// preference, and the CPU may come last.
	// All copies run the same model variant, so that the verdict does not depend on the device. If all copies fail, the
	// engine falls back to loadedModel.cpu.
	replicas []*replica
	// missing lists the devices on which the model should run but cannot.
	missing []missingDevice
}

// missingDevice is a device that a model is meant to use but cannot.
type missingDevice struct {
	device *device
	// reason says why this model cannot run on an otherwise working device. It is empty if the device itself is down.
	reason string
}

func (p *placement) liveReplicaOn(d *device) *replica {
	for _, r := range p.replicas {
		if r.device == d && r.live.Err() == nil {
			return r
		}
	}
	return nil
}

// activeReplicas returns the copies of the model that can currently accept frames, in order of preference.
func (l *loadedModel) activeReplicas() []*replica {
	var live []*replica
	for _, r := range l.placement.Load().replicas {
		if r.live.Err() == nil {
			live = append(live, r)
		}
	}
	if len(live) == 0 || live[0].device.isCPU() {
		return []*replica{l.onCPU()}
	}
	return live
}

// place chooses the accelerators that run model l, opens it on them, and closes it on the rest. It picks the most
// preferred device on which the model passes its self-test, plus others with the same provider (for example, all CUDA
// devices). Failures appear in the model's status.
//
// The caller must hold e.loadMu.
func (e *Engine) place(ctx context.Context, l *loadedModel) {
	old := l.placement.Load()
	next := &placement{}
	for _, d := range e.rankDevices(ctx, l) {
		if d.isCPU() {
			break
		}
		if len(next.replicas) > 0 && next.replicas[0].device.Provider != d.Provider {
			// Skip devices of other providers. They are probably the same GPU, reached through another API.
			continue
		}
		r := old.liveReplicaOn(d)
		if r == nil {
			r = e.openOnAccelerator(ctx, l, d)
		}
		switch {
		case r == nil:
			next.missing = append(next.missing, missingDevice{device: d, reason: firstLine(l.refusals[d])})
		case len(next.replicas) > 0 && next.replicas[0].graph != r.graph:
			first := next.replicas[0]
			reason := fmt.Sprintf(
				"it is fastest with graph %s, and %s with %s: take one of the two out of the manifest",
				r.graph, first.device.ID, first.graph,
			)
			next.missing = append(next.missing, missingDevice{device: d, reason: reason})
			r.close()
		default:
			next.replicas = append(next.replicas, r)
		}
	}
	if len(next.replicas) > 0 && e.shareCPU {
		if r := e.cpuReplicaFor(ctx, l, next.replicas[0].graph); r != nil {
			next.replicas = append(next.replicas, r)
		}
	}
	l.placement.Store(next)
	for _, r := range old.replicas {
		if !r.device.isCPU() && !slices.Contains(next.replicas, r) {
			r.close()
		}
	}
}

// rankDevices returns the devices in order of preference for a model: fastest first if DeviceConfig.Auto is set, and
// otherwise as configured. Devices that could not be profiled are put first, so that the caller tries them and their
// errors get reported.
func (e *Engine) rankDevices(ctx context.Context, l *loadedModel) []*device {
	if !e.autoPlacement {
		return e.devices
	}
	ranked := append(e.accelerators(), e.cpu)
	if e.planning.Budget == 0 || len(ranked) == 1 {
		return ranked
	}
	var unmeasured, measured []*device
	for _, d := range ranked {
		if _, known := l.rates[d]; !known && !d.isCPU() && d.context().Err() == nil && l.refusals[d] == nil {
			p, err := e.planOn(ctx, l, d, false)
			switch {
			case err == nil:
				l.rates[d] = p.Choice.Throughput.Rate()
			case errors.Is(err, inspection.ErrOverloaded): // too slow to be measured
				l.rates[d] = 0
			default:
				e.refuse(l, d, err)
			}
		}
		if _, known := l.rates[d]; known || d.isCPU() {
			measured = append(measured, d)
		} else {
			unmeasured = append(unmeasured, d)
		}
	}
	slices.SortStableFunc(measured, func(a, b *device) int {
		return cmp.Compare(l.rates[b], l.rates[a])
	})
	return append(unmeasured, measured...)
}

// measureCPU measures a model's throughput on the CPU, which rankDevices needs. It is for models that have not yet been
// profiled on the CPU.
func (e *Engine) measureCPU(ctx context.Context, l *loadedModel) {
	if !e.autoPlacement || e.planning.Budget == 0 || len(e.accelerators()) == 0 {
		return
	}
	// If profiling fails, leave the rate at 0, so that the CPU ranks as the slowest device.
	if p, err := e.planOn(ctx, l, e.cpu, false); err == nil {
		l.rates[e.cpu] = p.Choice.Throughput.Rate()
	}
}

// openOnAccelerator opens a model on device d and verifies its outputs there. It returns nil if the device is down or
// the model fails on the device.
func (e *Engine) openOnAccelerator(ctx context.Context, l *loadedModel, d *device) *replica {
	if d.context().Err() != nil || l.refusals[d] != nil {
		return nil
	}
	r, err := detach(ctx, d, func(ctx context.Context) (*replica, error) {
		r, err := e.openPlanned(ctx, l, d)
		if err != nil {
			return nil, err
		}
		if err := errors.Join(r.prepareStaging(e.threads, e.batcher.config.Queue), e.probe(ctx, l, r)); err != nil {
			r.close()
			return nil, err
		}
		return r, nil
	}, (*replica).close)
	if err != nil {
		e.refuse(l, d, err)
		return nil
	}
	return r
}

// probe runs one small batch to check that the device works, and to get a run time on which to base the first frame's
// timeout. It does nothing if the model has self-test (golden) images, because running those has already done both.
func (e *Engine) probe(ctx context.Context, l *loadedModel, r *replica) error {
	if len(l.source.Manifest.Golden.Images) > 0 {
		return nil
	}
	batch, err := r.session.Lease(r.session.BatchSizes()[0])
	if err != nil {
		return err
	}
	defer batch.Release()
	return e.runWarmUp(ctx, r.device, 1, func() error {
		_, err := batch.Run()
		return err
	})
}

// refuse records that a model cannot run on a device. It does nothing if the device itself has failed, because the
// device's state already reports that.
func (e *Engine) refuse(l *loadedModel, d *device, err error) {
	if d.context().Err() != nil || errors.Is(err, context.Canceled) {
		return
	}
	l.refusals[d] = err
	if d.status().State == inspection.DeviceReady { // avoid logging every failed recovery attempt
		d.log.Warn("model does not run on this device", "model", l.ref.Name, "version", l.ref.Version, "error", err)
	}
}

// cpuReplicaFor returns a copy of the named model variant that runs on the CPU. It returns nil if the variant cannot be
// opened or gives wrong outputs for its test images.
func (e *Engine) cpuReplicaFor(ctx context.Context, l *loadedModel, graph string) *replica {
	if r := l.cpu.dependable(); r.graph == graph {
		return r
	}
	if r, tried := l.otherCPUGraphs[graph]; tried {
		return r
	}
	r, err := e.openVerified(ctx, l, e.cpu, graph, false, true)
	l.otherCPUGraphs[graph] = r
	if err != nil {
		e.log.Warn("the CPU cannot share this model's frames", "model", l.ref.Name, "graph", graph, "error", err)
		return nil
	}
	if m := l.cpu.monitored(); m != nil {
		// Give the scheduler the profiled run times. An error is harmless, because the scheduler then learns the run
		// time from the first frame.
		_ = e.batcher.SetCurve(r.session, toCurve(m.plan.CurveOf(graph)))
	}
	return r
}

// planOn returns the fastest settings for a model on device d. It profiles the model if no plan is cached or remeasure
// is true.
func (e *Engine) planOn(ctx context.Context, l *loadedModel, d *device, remeasure bool) (plan.Plan, error) {
	if p, ok := e.cachedPlan(l, d); ok && !remeasure {
		return p, nil
	}
	return detach(ctx, d, func(ctx context.Context) (plan.Plan, error) {
		p, fastest, err := e.profileVariants(ctx, l, d, "")
		if err == nil {
			fastest.close()
		}
		return p, err
	}, func(plan.Plan) {})
}

// variantsOn returns the model variants that are worth trying on a device, and that the device can run. On WebGPU and
// CUDA, int8 variants are left out unless there is no other choice. These providers run quantisation operators on the
// CPU or in floating point, so int8 would be both slower and less accurate.
func (l *loadedModel) variantsOn(d *device) []string {
	variants := l.runnableOn(d, l.variants)
	if d.Provider != "webgpu" && d.Provider != "cuda" {
		return append(l.forcedIntoOpenVINO(d), variants...)
	}
	float := slices.DeleteFunc(slices.Clone(variants), func(variant string) bool {
		return isQuantized(l.source, variant)
	})
	if len(float) == 0 {
		return variants
	}
	return float
}

// preferredVariant returns the variant to run if the timings do not decide, or "" for the first variant. On a CPU, an
// int8 graph is nearly always the faster one. A variant for OpenVINO must show that it is.
func (l *loadedModel) preferredVariant(d *device) string {
	for _, variant := range l.variants {
		if d.isCPU() && variant != models.DefaultVariant && !l.usesOpenVINO(variant) && isQuantized(l.source, variant) {
			return variant
		}
	}
	return ""
}

// settledVariant returns the variant that a model runs without a comparison of its graphs, or "". That is the int8 graph
// of a taught model on the CPU, for whose speed teaching has chosen the grade and the budget. Loading and timing the
// float graph as well would take most of the time of the load.
func (l *loadedModel) settledVariant(d *device) string {
	if !l.isTaught() || slices.ContainsFunc(l.variantsOn(d), l.usesOpenVINO) {
		return ""
	}
	return l.preferredVariant(d)
}

func (l *loadedModel) isTaught() bool { return len(l.source.Manifest.Training.Images) > 0 }

// likelyFastest returns the variant to run if the node is too busy to measure any. A variant for OpenVINO exists
// because it was faster on some node, and a busy node needs it most.
func (l *loadedModel) likelyFastest(d *device) string {
	variants := l.variantsOn(d)
	if i := slices.IndexFunc(variants, l.usesOpenVINO); i >= 0 {
		return variants[i]
	}
	return l.preferredVariant(d)
}

// isQuantized reports whether a graph uses 8-bit arithmetic. It returns false for an unreadable graph, because that
// error is reported when the graph is opened.
func isQuantized(m *models.Model, variant string) bool {
	graph, err := m.VariantGraph(variant)
	if err != nil {
		return false
	}
	file, err := models.ReadSelfContained(graph)
	if err != nil {
		return false
	}
	return slices.ContainsFunc([]string{"QuantizeLinear", "QLinearConv", "QLinearMatMul"}, file.Uses) ||
		models.UsesDynamicQuantization(file)
}

// fallbacks lists the devices on which the model has a problem, each with the reason. It includes devices that cannot
// run the model at all, and devices on which some frames fail.
func (l *loadedModel) fallbacks() []missingDevice {
	p := l.placement.Load()
	out := slices.Clone(p.missing)
	for _, r := range p.replicas {
		if r.live.Err() != nil {
			out = append(out, missingDevice{device: r.device})
		} else if warning := r.failures.warning(); warning != "" {
			out = append(out, missingDevice{device: r.device, reason: warning})
		}
	}
	for i, m := range out {
		if status := m.device.status(); m.reason == "" || status.State != inspection.DeviceReady {
			out[i].reason = cmp.Or(status.Message, "the model's golden set is being checked there")
		}
	}
	return out
}

// firstLine returns the first line of an error's text, or "" for nil.
func firstLine(err error) string {
	if err == nil {
		return ""
	}
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}
