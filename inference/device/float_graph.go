package device

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// addFloatOnCPU fills m.SecondLooks, and opens the float graph, models.DefaultVariant, if one of the CPU's graphs needs
// it. No other device runs a variant that has a models.SecondLook; see variantsOn.
func (p *Pool) addFloatOnCPU(ctx context.Context, m *Model) error {
	looks := map[string]models.SecondLook{}
	for _, graph := range []string{m.cpu.graph, m.cpu.dependable().graph} {
		if look := variantOf(m.Source, graph).SecondLook; !look.IsZero() {
			looks[graph] = look
		}
	}
	if len(looks) == 0 {
		return nil
	}
	m.SecondLooks = looks
	if m.floatOnCPU = p.cpuReplicaFor(ctx, m, models.DefaultVariant); m.floatOnCPU != nil {
		return nil
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return fmt.Errorf("%w: model %s: its variants need %s for second looks, but that graph fails on the CPU: "+
		"see the node's log", inspection.ErrGolden, m.Source.Ref.Label(), models.GraphFile)
}

// floatReplicas is like activeReplicas for the float graph.
func (m *Model) floatReplicas() []replica {
	isVariant := func(r replica) bool { return r.state().graph != models.DefaultVariant }
	active := slices.DeleteFunc(m.activeReplicas(), isVariant)
	if len(active) == 0 {
		return []replica{m.floatOnCPU}
	}
	return active
}

// DispatchFloat is like Dispatch, but only the float graph runs, also after a failover. SecondLooks must not be empty.
func (m *Model) DispatchFloat(opts batch.Options, following batch.Reservation) *Dispatcher {
	r, _ := m.chooseReplica(m.floatReplicas(), opts, following)
	return &Dispatcher{model: m, replica: r, standby: m.floatOnCPU}
}

// ForecastFloat is like Forecast for DispatchFloat.
func (m *Model) ForecastFloat(opts batch.Options, following batch.Reservation) inspection.Forecast {
	_, f := m.chooseReplica(m.floatReplicas(), opts, following)
	return f
}
