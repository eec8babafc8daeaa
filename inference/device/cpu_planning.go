package device

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// openPlanned opens a model on the CPU with the fastest known settings, called its plan. If no plan is cached, the
// model is profiled first.
//
// If profiling is disabled or fails, openPlanned uses the first model variant that gives correct outputs for the test
// images. If no variant does, the error wraps inspection.ErrGolden.
func (p *Pool) openPlanned(ctx context.Context, m *Model) (*cpuReplica, error) {
	r, err := p.openFastest(ctx, m)
	if err != nil || !m.usesOpenVINO(r.graph) {
		return r, err
	}
	if err := p.addStandby(ctx, m, r); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// openFastest is openPlanned without a standby.
func (p *Pool) openFastest(ctx context.Context, m *Model) (*cpuReplica, error) {
	if p.config.Planning.Budget == 0 {
		return p.openFirstValid(ctx, m, "")
	}
	log := m.logOn(&p.cpu.device)
	if best, ok := p.cachedPlan(m, p.cpuKey(m), p.editor.lineIsRunning()); ok {
		r, err := p.openWithPlan(ctx, m, best)
		if !new(variantRejections).add(best.Choice.Throughput.Variant, err) {
			return r, err
		}
		log.Warn("the graph of the cached plan no longer gives the golden answers; the model is profiled again",
			"error", err)
	}
	best, fastest, err := p.profileVariants(ctx, m, m.settledVariant())
	if err == nil && m.isTaught() {
		defer fastest.close() // Until then, the session that is opened below can share its backbone.
	} else if err == nil {
		fastest.close()
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, inspection.ErrGolden):
		return nil, err
	case err != nil:
		log.Warn("model is not profiled; it runs with one thread per frame", "error", err)
		if errors.Is(err, inspection.ErrOverloaded) { // All graphs can be opened, but their times are unknown.
			return p.openFirstValid(ctx, m, m.likelyFastest())
		}
		return p.openFirstValid(ctx, m, "")
	}
	r, err := p.openWithPlan(ctx, m, best)
	if !errors.Is(err, inspection.ErrGolden) && !errors.As(err, new(openVINOError)) {
		return r, err
	}
	// The planned model variant failed its self-test at the largest batch size, which profiling does not check. Fall
	// back to any variant that works.
	return p.openFirstValid(ctx, m, "")
}

// openWithPlan opens a model with the settings in p: the variant and the threading that profiling found fastest.
func (p *Pool) openWithPlan(ctx context.Context, m *Model, best plan.Plan) (*cpuReplica, error) {
	r, err := p.openVerified(ctx, m, best.Choice.Throughput.Variant, best.Choice.Idle != nil, true)
	if err != nil {
		return nil, err
	}
	r.follow(m, best)
	r.rejected = best.Refused
	return r, nil
}

// openFirstValid opens the first model variant that gives the expected outputs for its test images. The session uses
// one thread per batch. The preferred variant, if there is one, is tried first.
func (p *Pool) openFirstValid(ctx context.Context, m *Model, preferred string) (*cpuReplica, error) {
	return p.openFirstOf(ctx, m, m.variantsOnCPU(), preferred)
}

// openFirstOf is like openFirstValid for the given variants.
func (p *Pool) openFirstOf(
	ctx context.Context,
	m *Model,
	variants []string,
	preferred string,
) (*cpuReplica, error) {
	refused := m.rejectUnproven(p.cpu.Device)
	for _, variant := range startingAt(variants, preferred) {
		r, err := p.openVerified(ctx, m, variant, false, true)
		if err == nil {
			r.rejected = refused.list
			return r, nil
		}
		if !refused.add(variant, err) {
			return nil, errors.Join(refused.err, err)
		}
	}
	return nil, refused.err
}

// openVerified opens a model variant and checks its outputs for the model's test images. If `full` is true, the check
// includes the largest batch size. The session is closed on failure.
func (p *Pool) openVerified(
	ctx context.Context,
	m *Model,
	variant string,
	parallel, full bool,
) (*cpuReplica, error) {
	r, err := p.openGraph(ctx, m, variant, parallel)
	if err != nil {
		return nil, m.blameOpenVINO(ctx, variant, err)
	}
	m.setStep("its golden set is being checked")
	if err := p.checkGolden(ctx, m, r, full); err != nil {
		r.close()
		return nil, m.blameOpenVINO(ctx, variant, err)
	}
	return r, nil
}

// profileVariants finds the fastest settings for a model on the CPU. It times every variant that gives the expected
// outputs for the model's test images. If there is no such variant, the error wraps inspection.ErrGolden.
// The variant `settled`, if there is one, is tried first, and the others are left out if it passes.
//
// The fastest variant stays open, and the caller must close it. No session is left open after an error.
func (p *Pool) profileVariants(
	ctx context.Context, m *Model, settled string,
) (best plan.Plan, fastest *cpuReplica, err error) {
	space := plan.SearchSpace{
		Cores:   p.config.Threads,
		Batches: m.Source.Manifest.BatchSizes,
	}
	x := profileRunner{batcher: p.cpu.workers, graphs: map[string]backend.Session{}}
	var opened []*cpuReplica
	defer func() {
		for _, r := range opened {
			if r != fastest {
				r.close()
			}
		}
	}()
	refused := m.rejectUnproven(p.cpu.Device)
	for _, variant := range startingAt(m.variantsOnCPU(), settled) {
		if len(opened) > 0 && strings.HasSuffix(opened[0].graph, inOpenVINO) && !m.usesOpenVINO(variant) {
			continue // The settings ask for OpenVINO, and it can run the model.
		}
		r, err := p.openVerified(ctx, m, variant, true, false)
		if refused.add(variant, err) {
			continue
		}
		if err != nil {
			return best, nil, err
		}
		opened = append(opened, r)
		x.graphs[variant] = r.session
		space.Variants = append(space.Variants, variant)
		space.Batches = intersectSizes(space.Batches, r.session.BatchSizes())
		if variant == settled {
			break
		}
	}
	space.Refused = refused.list
	space.Preferred = m.preferredVariant()
	if len(space.Variants) == 0 {
		return best, nil, refused.err
	}
	if len(space.Batches) == 0 {
		return best, nil, fmt.Errorf(
			"%w: the graphs have no batch size in common: export them alike, or take one out of variants",
			inspection.ErrInvalid,
		)
	}
	if x.input, err = m.profilingInput(); err != nil {
		return best, nil, err
	}
	m.setStep("it is being profiled once, to find its fastest settings on this machine")
	if best, err = p.planner.Measure(ctx, p.cpuKey(m), space, x); err != nil {
		return best, nil, err
	}
	p.planner.Share(best, m.structureKey(best.Key))
	return best, opened[slices.Index(space.Variants, best.Choice.Throughput.Variant)], nil
}

// intersectSizes returns the batch sizes that occur in both a and b. It is needed because a model variant may not
// support every batch size in the manifest.
func intersectSizes(a, b []int) []int {
	var out []int
	for _, n := range a {
		if slices.Contains(b, n) {
			out = append(out, n)
		}
	}
	return out
}
