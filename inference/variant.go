package inference

import (
	"context"

	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// PrepareVariant is like PrepareOn, but one model of the recipe runs only the named graph, on the CPU. It serves to test
// a graph that this node might not choose, so nothing is profiled, and no other graph takes over after a failure.
//
// The returned reference differs from that of PrepareOn, and production frames never reach the graph. Pass it to
// Inspect and to Release. The error wraps inspection.ErrUnavailable if this node cannot run the graph, and ErrGolden if
// the graph fails its golden set here.
func (e *Engine) PrepareVariant(
	ctx context.Context,
	r *inspection.Recipe,
	versions string,
	model inspection.ModelRef,
	variant string,
) (none inspection.ModelRef, _ error) {
	sources, _, err := e.findModels(r, versions)
	if err != nil {
		return none, err
	}
	var loaded []*loadedModel
	defer func() {
		for _, l := range loaded {
			e.releaseModel(l)
		}
	}()
	var refs []inspection.ModelRef
	for i, m := range sources {
		if m.Ref.Name == model.Name && m.Ref.Version == model.Version {
			alias := *m
			alias.Ref.Version += ":" + variant
			alias.Ref.Digest += ":" + variant
			l, err := e.loadVariant(ctx, &alias, variant)
			if err != nil {
				return none, err
			}
			loaded = append(loaded, l)
			sources[i] = &alias
		}
		refs = append(refs, sources[i].Ref)
	}
	return e.prepareSources(ctx, r, sources, inspection.JoinModels(refs...))
}

// loadVariant is like load, for one graph on the CPU.
func (e *Engine) loadVariant(ctx context.Context, m *models.Model, variant string) (*loadedModel, error) {
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	if l, err := e.retainIfLoaded(m); l != nil || err != nil {
		return l, err
	}
	l, err := e.open(m, func(m *device.Model) error { return m.OpenVariant(ctx, variant) })
	if err != nil {
		return nil, err
	}
	l.cpuOnly = true
	e.mu.Lock()
	defer e.mu.Unlock()
	e.loaded[m.Ref.Digest] = l
	return l, nil
}
