package device

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// placement records which devices run a model. A placement is never modified: Pool.place creates a new one for each
// change. All of its replicas run the same variant, so that a verdict does not depend on the device.
type placement struct {
	// onLanes lists the accelerators that share the load, in order of preference. If none is left, Model.cpu takes
	// over.
	onLanes []*laneReplica
	helper  *cpuReplica // helper is the CPU's copy of their variant, if the CPU shares the load.
	// missing lists the devices on which the model should run but cannot.
	missing []missingDevice
}

// missingDevice is a device that a model is meant to use but cannot.
type missingDevice struct {
	device *accelerator
	// reason says why this model cannot run on an otherwise working device. It is empty if the device itself is down.
	reason string
}

// live returns the replicas on accelerators that can accept frames now.
func (p *placement) live() (live []*laneReplica) {
	for _, r := range p.onLanes {
		if r.live.Err() == nil {
			live = append(live, r)
		}
	}
	return live
}

func (p *placement) liveReplicaOn(d *accelerator) *laneReplica {
	for _, r := range p.live() {
		if r.accelerator == d {
			return r
		}
	}
	return nil
}

// activeReplicas returns the copies of the model that can currently accept frames, in order of preference.
func (m *Model) activeReplicas() (active []replica) {
	p := m.placement.Load()
	for _, r := range p.live() {
		active = append(active, r)
	}
	if len(active) == 0 {
		return []replica{m.onCPU()}
	}
	if p.helper != nil {
		active = append(active, p.helper)
	}
	return active
}

// Place opens the model on the accelerators that suit it, and lets it follow them when they fail and return. It does
// nothing after its first success. A model that no accelerator can run stays on the CPU, and its Description says why,
// so the only error is that of ctx.
func (m *Model) Place(ctx context.Context) error {
	p := m.pool
	p.mu.Lock()
	isPlaced := p.placed[m]
	p.mu.Unlock()
	if !isPlaced && len(p.accelerators) > 0 {
		p.loading.Lock()
		defer p.loading.Unlock()
		p.place(ctx, m)
	}
	if err := ctx.Err(); err != nil && !isPlaced {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.placed[m] = true
	return nil
}

// place chooses the accelerators that run a model, opens it on them, and closes it on the rest. It picks the most
// preferred device on which the model passes its checks, plus others with the same provider (for example, all CUDA
// devices). The caller must hold p.loading.
func (p *Pool) place(ctx context.Context, m *Model) {
	opened := map[*accelerator]*laneReplica{}
	for _, r := range m.placement.Load().live() {
		opened[r.accelerator] = r
	}
	open := func(d *accelerator) *laneReplica {
		if opened[d] == nil {
			opened[d] = p.openOnAccelerator(ctx, m, d, false)
		}
		return opened[d]
	}
	next := &placement{}
	for _, d := range p.preferredToCPU(ctx, m, open) {
		if len(next.onLanes) > 0 && next.onLanes[0].device.Provider != d.Provider {
			continue // A device of another provider is probably the same GPU, reached through another API.
		}
		switch r := open(d); {
		case r == nil:
			next.missing = append(next.missing, missingDevice{device: d, reason: firstLine(m.refusals[d])})
		case len(next.onLanes) > 0 && next.onLanes[0].graph != r.graph:
			first := next.onLanes[0]
			reason := fmt.Sprintf(
				"it is fastest with graph %s, and %s with %s: take one of the two out of the manifest",
				r.graph, first.device.ID, first.graph,
			)
			next.missing = append(next.missing, missingDevice{device: d, reason: reason})
		default:
			p.noteInService(m, r)
			next.onLanes = append(next.onLanes, r)
		}
	}
	if len(next.onLanes) > 0 && p.shareCPU {
		next.helper = p.cpuReplicaFor(ctx, m, next.onLanes[0].graph)
	}
	old := m.placement.Swap(next)
	for _, r := range slices.AppendSeq(slices.Clone(old.onLanes), maps.Values(opened)) {
		if r != nil && !slices.Contains(next.onLanes, r) {
			r.close()
		}
	}
}

// preferredToCPU returns the accelerators that a model should use before the CPU: the fastest first if Selection.Auto
// is set, and otherwise as configured. It calls `open` for those whose speed is unknown. Devices on which that fails
// are put first, so that the caller reports their errors.
func (p *Pool) preferredToCPU(ctx context.Context, m *Model, open func(*accelerator) *laneReplica) []*accelerator {
	if !p.config.Devices.Auto {
		return p.accelerators[:p.beforeCPU]
	}
	if p.config.Planning.Budget == 0 || len(p.usable()) == 0 {
		return p.usable()
	}
	var failed, faster []*accelerator
	cpuRate := p.rateOnCPU(ctx, m)
	for _, d := range p.usable() {
		if _, known := m.rates[&d.device]; !known {
			if cached, ok := p.cachedPlan(m, p.laneKey(m, d), false); ok {
				m.rates[&d.device] = cached.Choice.Throughput.Rate()
			} else if r := open(d); r != nil {
				m.rates[&d.device] = r.profile.plan.Choice.Throughput.Rate()
			}
		}
		if rate, known := m.rates[&d.device]; !known {
			failed = append(failed, d)
		} else if rate >= cpuRate {
			faster = append(faster, d)
		}
	}
	slices.SortStableFunc(faster, func(a, b *accelerator) int {
		return cmp.Compare(m.rates[&b.device], m.rates[&a.device])
	})
	return append(failed, faster...)
}

// rateOnCPU returns a model's throughput on the CPU. If that cannot be measured, the result is 0, so that the CPU ranks
// as the slowest device.
func (p *Pool) rateOnCPU(ctx context.Context, m *Model) float64 {
	cpu := &p.cpu.device
	// A model that Open could not profile would not fare better now.
	if _, known := m.rates[cpu]; !known && (m.cpu == nil || m.forTensors) {
		if measured, err := p.planOnCPU(ctx, m, false); err == nil {
			m.rates[cpu] = measured.Choice.Throughput.Rate()
		}
	}
	return m.rates[cpu]
}

// fallbacks lists the devices on which the model has a problem, each with the reason. It includes devices that cannot
// run the model at all, and devices on which some frames fail.
func (m *Model) fallbacks() []missingDevice {
	p := m.placement.Load()
	out := slices.Clone(p.missing)
	for _, r := range p.onLanes {
		if r.live.Err() != nil {
			out = append(out, missingDevice{device: r.accelerator})
		} else if warning := r.failures.warning(); warning != "" {
			out = append(out, missingDevice{device: r.accelerator, reason: warning})
		}
	}
	for i, missing := range out {
		if status := missing.device.status(); missing.reason == "" || status.State != inspection.DeviceReady {
			out[i].reason = cmp.Or(status.Message, "the model is being checked there")
		}
	}
	return out
}
