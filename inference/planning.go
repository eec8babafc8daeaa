package inference

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// PlanningConfig configures model profiling; see package plan.
type PlanningConfig struct {
	// Budget is the time allowed for profiling a model to find its fastest settings, unless they are cached. If Budget
	// is 0, the engine skips profiling, and uses the first model variant that works, with one thread per frame.
	Budget time.Duration
	// Dir is the directory in which each model's fastest settings are cached. An empty Dir turns the cache off.
	Dir string
	// Library is the runtime's name and version, part of the cache key.
	Library string
}

// warmUpWaitTimeout is how long a model's warm-up waits for a free worker. After the timeout, the warm-up runs outside
// the worker pool, so that a permanently busy node can still activate a model.
const warmUpWaitTimeout = 2 * time.Second

// openPlanned opens a model on a device with the fastest known settings, called its plan. If no plan is cached, the
// model is profiled first.
//
// If profiling is disabled or fails, openPlanned uses the first model variant that gives correct outputs for the test
// images. If no variant does, the error wraps inspection.ErrGolden.
func (e *Engine) openPlanned(ctx context.Context, l *loadedModel, d *device) (*replica, error) {
	r, err := e.openFastest(ctx, l, d)
	if err != nil || !l.usesOpenVINO(r.graph) {
		return r, err
	}
	if err := e.addStandby(ctx, l, r); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

// openFastest is openPlanned without a standby.
func (e *Engine) openFastest(ctx context.Context, l *loadedModel, d *device) (*replica, error) {
	if e.planning.Budget == 0 {
		return e.openFirstValid(ctx, l, d, "")
	}
	log := d.log.With("model", l.ref.Name, "version", l.ref.Version)
	if p, ok := e.cachedPlan(l, d); ok {
		r, err := e.openWithPlan(ctx, l, d, p)
		if !new(variantRejections).add(p.Choice.Throughput.Variant, err) {
			return r, err
		}
		log.Warn("the graph of the cached plan no longer gives the golden answers; the model is profiled again",
			"error", err)
	}
	p, fastest, err := e.profileVariants(ctx, l, d, l.settledVariant(d))
	if err == nil && d.isCPU() && l.isTaught() {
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
			return e.openFirstValid(ctx, l, d, l.likelyFastest(d))
		}
		return e.openFirstValid(ctx, l, d, "")
	}
	r, err := e.openWithPlan(ctx, l, d, p)
	if !errors.Is(err, inspection.ErrGolden) && !errors.As(err, new(openVINOError)) {
		return r, err
	}
	// The planned model variant failed its self-test at the largest batch size, which profiling does not check. Fall
	// back to any variant that works.
	return e.openFirstValid(ctx, l, d, "")
}

// openWithPlan opens a model with the settings in p: the variant and the threading that profiling found fastest.
func (e *Engine) openWithPlan(ctx context.Context, l *loadedModel, d *device, p plan.Plan) (*replica, error) {
	r, err := e.openVerified(ctx, l, d, p.Choice.Throughput.Variant, p.Choice.Idle != nil, true)
	if err != nil {
		return nil, err
	}
	r.session = e.withDriftMonitor(l, r, p)
	r.rejected = p.Refused
	return r, nil
}

// openFirstValid opens the first model variant that gives the expected outputs for its test images. The session uses
// one thread per batch. The preferred variant, if there is one, is tried first.
func (e *Engine) openFirstValid(ctx context.Context, l *loadedModel, d *device, preferred string) (*replica, error) {
	return e.openFirstOf(ctx, l, d, l.variantsOn(d), preferred)
}

// openFirstOf is like openFirstValid for the given variants.
func (e *Engine) openFirstOf(
	ctx context.Context,
	l *loadedModel,
	d *device,
	variants []string,
	preferred string,
) (*replica, error) {
	refused := l.rejectUnproven(d)
	for _, variant := range startingAt(variants, preferred) {
		r, err := e.openVerified(ctx, l, d, variant, false, true)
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
func (e *Engine) openVerified(
	ctx context.Context,
	l *loadedModel,
	d *device,
	variant string,
	parallel, full bool,
) (*replica, error) {
	r, err := e.openGraph(ctx, l.source, d, variant, parallel)
	if err != nil {
		return nil, l.blameOpenVINO(ctx, variant, err)
	}
	e.setLoadStep(l.source, "its golden set is being checked")
	if err := e.checkGolden(ctx, l, r, full); err != nil {
		r.close()
		return nil, l.blameOpenVINO(ctx, variant, err)
	}
	return r, nil
}

// variantRejections collects the model variants that must not be used. A variant is rejected if its test outputs are
// wrong, its scores are quantised too coarsely, or OpenVINO cannot run it.
type variantRejections struct {
	list []plan.RejectedVariant
	err  error // the joined errors of all rejected variants
}

// rejectUnproven returns the rejections that are known before any variant has run.
func (l *loadedModel) rejectUnproven(d *device) (r variantRejections) {
	for _, variant := range l.runnableOn(d, l.unproven) {
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: plan.Unproven})
	}
	return r
}

// add records a model variant as unusable, if err shows that the variant's outputs are wrong or too imprecise, or
// that OpenVINO cannot run it. For any other err, add does nothing and returns false.
func (r *variantRejections) add(variant string, err error) bool {
	var wrong *goldenMismatchError
	var coarse *models.ScoreStepError
	var failed openVINOError
	switch {
	case errors.As(err, &wrong):
		reason := "its outputs do not match the golden set: " + wrong.summary()
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: reason})
	case errors.As(err, &coarse):
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: coarse.Error()})
	case errors.As(err, &failed):
		r.list = append(r.list, plan.RejectedVariant{Variant: variant, Reason: failed.reason()})
	default:
		return false
	}
	r.err = errors.Join(r.err, err)
	return true
}

func (e *Engine) withDriftMonitor(l *loadedModel, r *replica, p plan.Plan) backend.Session {
	d := r.device
	log := d.log.With("model", l.ref.Name, "version", l.ref.Version)
	c := p.Choice
	log.Info("model runs with its profiled settings", "graph", c.Throughput.Variant, "threads_per_frame", 1,
		"batch", c.Throughput.Batch, "per_second", c.Throughput.Rate(), "intra_op_when_idle", c.Idle != nil,
		"cached", p.Cached, "inherited", p.Inherited, "measured", p.Measured)
	gauge := prometheus.NewGauge(prometheus.GaugeOpts{Name: "unreported"})
	if !l.forTensors {
		gauge = e.metrics.drift.WithLabelValues(l.ref.Name, l.ref.Version, d.ID)
	}
	out := &monitoredSession{
		Session: r.session,
		plan:    p,
		monitor: plan.NewDriftMonitor(p, log, gauge),
	}
	if !p.Complete && !d.isCPU() {
		// Profiling ended before all batch sizes were measured. Do not give the scheduler these partial results,
		// because it would then never try the larger sizes.
		return out
	}
	if err := out.seedScheduler(d.batcher); err != nil {
		log.Warn("the scheduler cannot use the profile and learns run times from frames", "error", err)
	}
	return out
}

// openGraph opens a variant on a device. If parallel is true, the session supports intra-op parallelism.
func (e *Engine) openGraph(
	ctx context.Context,
	m *models.Model,
	d *device,
	variant string,
	parallel bool,
) (*replica, error) {
	o := backend.OpenOptions{
		Device:    d.ID,
		Variant:   variant,
		MaxLeases: e.threads,
		Warm: func(ctx context.Context, threads int, run func() error) error {
			return e.runWarmUp(ctx, d, threads, run)
		},
	}
	if name, forced := strings.CutSuffix(variant, inOpenVINO); forced {
		o.Device = openVINOCPU
		o.Variant = name
	}
	if parallel {
		o.IntraOpThreads = e.threads
	}
	if d.isCPU() {
		s, err := e.runtime.Open(ctx, m, o)
		if err != nil {
			return nil, err
		}
		return newReplica(d, variant, s), nil
	}
	o.MaxLeases = acceleratorBatches
	watched := &watchedSession{
		device:   d,
		usable:   d.context(),
		lastRuns: map[int]time.Duration{},
	}
	open := func() (err error) {
		watched.Session, err = e.runtime.Open(ctx, m, o)
		return err
	}
	if err := d.watch(openTimeout, open); err != nil {
		return nil, err
	}
	return newReplica(d, variant, watched), nil
}

// runWarmUp runs a warm-up as a background task on a device. On the CPU, it runs outside the worker pool if a line is
// running or no worker becomes free in time. On an accelerator, it always waits for the device's single worker.
func (e *Engine) runWarmUp(ctx context.Context, d *device, threads int, run func() error) error {
	if !d.isCPU() {
		return d.batcher.RunBackground(ctx, false, func() error {
			return d.watch(compileTimeout, run)
		})
	}
	if threads == 1 && ctx.Err() == nil && e.editor.lineIsRunning() {
		return e.RunBesideLine(run) // The largest batch would hold up a frame for several run times.
	}
	waitCtx, cancel := context.WithTimeout(ctx, warmUpWaitTimeout)
	defer cancel()
	begun := false
	err := d.batcher.RunBackground(waitCtx, threads > 1, func() error {
		begun = true
		return run()
	})
	noFreeWorker := errors.Is(err, plan.ErrBusy) || errors.Is(err, context.DeadlineExceeded)
	if begun || ctx.Err() != nil || !noFreeWorker {
		return err
	}
	return run()
}

// profileVariants finds the fastest settings for a model on a device. It times every variant that gives the expected
// outputs for the model's test images. If there is no such variant, the error wraps inspection.ErrGolden.
// The variant `settled`, if there is one, is tried first, and the others are left out if it passes.
//
// The fastest variant stays open, and the caller must close it. No session is left open after an error.
func (e *Engine) profileVariants(
	ctx context.Context, l *loadedModel, d *device, settled string,
) (p plan.Plan, fastest *replica, err error) {
	space := plan.SearchSpace{
		Cores:   d.batcher.config.Workers,
		Batches: l.source.Manifest.BatchSizes,
		CPU:     d.isCPU(),
	}
	x := profileRunner{batcher: d.batcher, graphs: map[string]backend.Session{}}
	var opened []*replica
	defer func() {
		for _, r := range opened {
			if r != fastest {
				r.close()
			}
		}
	}()
	refused := l.rejectUnproven(d)
	for _, variant := range startingAt(l.variantsOn(d), settled) {
		if len(opened) > 0 && strings.HasSuffix(opened[0].graph, inOpenVINO) && !l.usesOpenVINO(variant) {
			continue // The settings ask for OpenVINO, and it can run the model.
		}
		r, err := e.openVerified(ctx, l, d, variant, d.isCPU(), false)
		if refused.add(variant, err) {
			continue
		}
		if err != nil {
			return p, nil, err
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
	space.Preferred = l.preferredVariant(d)
	if len(space.Variants) == 0 {
		return p, nil, refused.err
	}
	if len(space.Batches) == 0 {
		return p, nil, fmt.Errorf(
			"%w: the graphs have no batch size in common: export them alike, or take one out of variants",
			inspection.ErrInvalid,
		)
	}
	if x.input, err = e.profilingInput(l.source, l, x.graphs[space.Variants[0]]); err != nil {
		return p, nil, err
	}
	e.setLoadStep(l.source, "it is being profiled once, to find its fastest settings on this machine")
	if p, err = e.planner.Measure(ctx, e.planKey(l.ref.Digest, l, d), space, x); err != nil {
		return p, nil, err
	}
	e.planner.Share(p, e.planKey(l.source.Structure(), l, d))
	return p, opened[slices.Index(space.Variants, p.Choice.Throughput.Variant)], nil
}

// startingAt rotates a list of variants so that it starts with `first`, if it contains that variant.
func startingAt(variants []string, first string) []string {
	i := max(slices.Index(variants, first), 0)
	return slices.Concat(variants[i:], variants[:i])
}

// cachedPlan returns the model version's own plan, or else takes over the plan of a version with the same structure.
func (e *Engine) cachedPlan(l *loadedModel, d *device) (plan.Plan, bool) {
	own := e.planKey(l.ref.Digest, l, d)
	structure := e.planKey(l.source.Structure(), l, d)
	p, ok := e.planner.Lookup(own)
	if !ok {
		return e.planner.Inherit(own, structure, d.isCPU() && e.editor.lineIsRunning())
	}
	return p, true
}

// profilingInput returns the model's first test image as tensors, to serve as realistic input for profiling. It returns
// nil if the model has no test images.
func (e *Engine) profilingInput(m *models.Model, l *loadedModel, s backend.Session) ([]goldenTensor, error) {
	_, inputs, err := readGoldenSet(m, m.Manifest.Golden)
	if err != nil || len(inputs) == 0 {
		return nil, err
	}
	inputs = inputs[:1]
	out, err := e.goldenTensors(s, l.specs, inputs)
	if err != nil {
		return nil, fmt.Errorf("%w: model %s@%s: golden set: %w", inspection.ErrInvalid, m.Ref.Name, m.Ref.Version, err)
	}
	return out, nil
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

func (e *Engine) planKey(model string, l *loadedModel, d *device) plan.Key {
	key := plan.Key{
		Model:   model,
		Device:  d.ID,
		CPU:     plan.CPUName(),
		Cores:   runtime.NumCPU(),
		Threads: e.threads,
		Library: e.planning.Library,
	}
	if !d.isCPU() {
		key.Adapter = d.Name + ", " + d.Driver
	}
	if l.forTensors {
		// Use a separate cache key for a model that serves raw tensors. It always runs the default variant, whereas the
		// same model in a recipe may run another.
		key.Model += " " + models.DefaultVariant
	}
	if len(l.unproven) > 0 {
		// The plan of a version with a better golden set may choose a variant that is unproven here. In turn, such a
		// version must not inherit this plan, which leaves its variants out.
		key.Model += " unproven"
	}
	// Installing or updating OpenVINO changes only the keys of the models that it can run.
	if variants := l.variantsOn(d); slices.ContainsFunc(variants, l.usesOpenVINO) {
		key.Library += fmt.Sprintf(", %s for %s", d.Driver, variants)
	}
	return key
}
