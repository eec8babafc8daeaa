package inference

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Planning says how models are measured, see package plan.
type Planning struct {
	// Measure is how long a model without a plan may be measured when it is loaded. 0: it is not measured; its first
	// graph runs, by one thread a frame.
	Measure time.Duration
	// Dir is where plans are kept. Empty: nowhere.
	Dir string
	// Library names what runs models, with its version: plans are kept for it.
	Library string
}

// warmPatience is how long a warm-up waits for its turn. Then it takes a thread beyond, as loading does: a node that is
// busy for good must still be able to bring a new model into force.
const warmPatience = 2 * time.Second

// openPlanned opens a model as its plan says, and measures it where there is none and Planning asks for it. What it
// opens gives the answers of the golden set; the error wraps inspection.ErrGolden where no graph does. That measuring
// fails does not fail a model.
func (e *Engine) openPlanned(ctx context.Context, m *models.Model, l *loaded) error {
	if e.planning.Measure == 0 {
		return e.openFirst(ctx, m, l)
	}
	log := e.log.With("model", m.Ref.Name, "version", m.Ref.Version)
	device, err := e.deviceOf(ctx, m)
	if err != nil {
		return err
	}
	if p, ok := e.planner.Lookup(e.planKey(m, device)); ok {
		err := e.openBy(ctx, m, l, p)
		if !errors.Is(err, inspection.ErrGolden) {
			return err
		}
		log.Warn(
			"the graph of the cached plan no longer gives the golden answers; the model is profiled again",
			"error",
			err,
		)
	}
	p, err := e.measure(ctx, m, l, device)
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, inspection.ErrGolden):
		return err
	case err != nil:
		log.Warn("model is not measured; its first graph runs, by one thread a frame", "error", err)
		return e.openFirst(ctx, m, l)
	}
	if err := e.openBy(ctx, m, l, p); !errors.Is(err, inspection.ErrGolden) {
		return err
	}
	return e.openFirst(ctx, m, l) // wrong in the largest batch alone, which is not asked about before measuring
}

// deviceOf says what runs a model here. Where the manifest prefers another device than the CPU, only opening it tells.
func (e *Engine) deviceOf(ctx context.Context, m *models.Model) (string, error) {
	if m.Manifest.Providers[0].Name == models.ProviderCPU {
		return CPU, nil
	}
	s, err := e.openGraph(ctx, m, models.DefaultVariant, false)
	if err != nil {
		return "", err
	}
	return s.Device(), s.Close()
}

// openBy opens a model as its plan says.
func (e *Engine) openBy(ctx context.Context, m *models.Model, l *loaded, p plan.Plan) error {
	s, err := e.openGood(ctx, m, l, p.Choice.Throughput.Variant, p.Choice.Idle != nil, true)
	if err != nil {
		return err
	}
	l.session = e.watched(m, p, s)
	l.graph = p.Choice.Throughput.Variant
	l.refused = p.Refused
	return nil
}

// openFirst opens the first graph of the manifest that gives the golden answers, to run by one thread a frame.
func (e *Engine) openFirst(ctx context.Context, m *models.Model, l *loaded) error {
	var refused refusals
	for _, variant := range m.Manifest.VariantNames() {
		s, err := e.openGood(ctx, m, l, variant, false, true)
		if err == nil {
			l.session = s
			l.graph = variant
			l.refused = refused.list
			return nil
		}
		if !refused.add(variant, err) {
			return errors.Join(refused.err, err)
		}
	}
	return refused.err
}

// openGood opens a graph and holds it against the golden set, in the largest batch too if full. Nothing stays open
// where that fails.
func (e *Engine) openGood(
	ctx context.Context,
	m *models.Model,
	l *loaded,
	variant string,
	wide, full bool,
) (Session, error) {
	s, err := e.openGraph(ctx, m, variant, wide)
	if err != nil {
		return nil, err
	}
	e.step(m, "it is asked about images whose answers are known")
	if err := e.checkGolden(ctx, m, l.on(variant, s), full); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// refusals are the graphs of a model that do not give its golden answers here, or cannot give scores.
type refusals struct {
	list []plan.Refusal
	err  error // of all of them
}

// add reports whether err is such a refusal.
func (r *refusals) add(variant string, err error) bool {
	var wrong *wrongAnswers
	var coarse *models.ScoreStepError
	switch {
	case errors.As(err, &wrong):
		reason := "its answers are not those of the golden set: " + wrong.first()
		r.list = append(r.list, plan.Refusal{Variant: variant, Reason: reason})
	case errors.As(err, &coarse):
		r.list = append(r.list, plan.Refusal{Variant: variant, Reason: coarse.Error()})
	default:
		return false
	}
	r.err = errors.Join(r.err, err)
	return true
}

func (e *Engine) watched(m *models.Model, p plan.Plan, s Session) Session {
	log := e.log.With("model", m.Ref.Name, "version", m.Ref.Version)
	c := p.Choice
	log.Info(
		"model runs as it was measured",
		"graph",
		c.Throughput.Variant,
		"threads_a_frame",
		1,
		"batch",
		c.Throughput.Batch,
		"per_second",
		c.Throughput.Rate(),
		"all_threads_on_one_frame",
		c.Idle != nil,
		"cached",
		p.Cached,
		"measured",
		p.Measured,
	)
	out := &planned{
		Session: s,
		plan:    p,
		watch:   plan.NewWatch(p, log, e.metrics.drift.WithLabelValues(m.Ref.Name, m.Ref.Version)),
	}
	if err := out.teach(e.batcher); err != nil {
		log.Warn("the scheduler learns run times by itself; what was measured is of no use to it", "error", err)
	}
	return out
}

// openGraph opens a graph, wide for runs by all threads too.
func (e *Engine) openGraph(ctx context.Context, m *models.Model, variant string, wide bool) (Session, error) {
	o := Opening{
		Variant: variant,
		Leases:  len(e.threads),
		Warm:    e.warmInTurn,
	}
	if wide {
		o.Wide = len(e.threads)
	}
	return e.runtime.Open(ctx, m, o)
}

// warmInTurn makes a warm-up run when no frame needs the thread.
func (e *Engine) warmInTurn(ctx context.Context, threads int, run func() error) error {
	patient, cancel := context.WithTimeout(ctx, warmPatience)
	defer cancel()
	begun := false
	err := e.batcher.Background(patient, threads > 1, func() error {
		begun = true
		return run()
	})
	if begun || ctx.Err() != nil || !errors.Is(err, plan.ErrBusy) && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return run()
}

// measure measures those graphs of a model that give its golden answers here, and chooses. It leaves nothing open. The
// error wraps inspection.ErrGolden where there is no such graph.
func (e *Engine) measure(ctx context.Context, m *models.Model, l *loaded, device string) (plan.Plan, error) {
	cpu := device == CPU
	space := plan.Space{
		Cores:   len(e.threads),
		Batches: m.Manifest.BatchSizes,
		CPU:     cpu,
	}
	x := bench{batcher: e.batcher, graphs: map[string]Session{}}
	defer func() {
		for _, s := range x.graphs {
			if err := s.Close(); err != nil {
				e.log.Error(
					"close a session that was measured",
					"model",
					m.Ref.Name,
					"version",
					m.Ref.Version,
					"error",
					err,
				)
			}
		}
	}()
	var refused refusals
	for _, variant := range m.Manifest.VariantNames() {
		s, err := e.openGood(ctx, m, l, variant, cpu, false)
		if refused.add(variant, err) {
			continue
		}
		if err != nil {
			return plan.Plan{}, err
		}
		x.graphs[variant] = s
		space.Variants = append(space.Variants, variant)
		if s.Device() != device {
			return plan.Plan{}, fmt.Errorf(
				"%w: graph %s runs on %s and the first one on %s: make it run there, or take it out of variants",
				inspection.ErrUnavailable,
				variant,
				s.Device(),
				device,
			)
		}
		space.Batches = common(space.Batches, s.BatchSizes())
	}
	space.Refused = refused.list
	if len(space.Variants) == 0 {
		return plan.Plan{}, refused.err
	}
	if len(space.Batches) == 0 {
		return plan.Plan{}, fmt.Errorf(
			"%w: the graphs have no batch size in common: export them alike, or take one out of variants",
			inspection.ErrInvalid,
		)
	}
	var err error
	if x.picture, err = e.measuredOn(m, l, x.graphs[space.Variants[0]]); err != nil {
		return plan.Plan{}, err
	}
	e.step(m, "it is measured once, to run in the way that is fastest on this machine")
	return e.planner.Measure(ctx, e.planKey(m, device), space, x)
}

// measuredOn returns the image that a model is measured on: the first of its golden set, empty where it has none.
func (e *Engine) measuredOn(m *models.Model, l *loaded, s Session) ([]goldenTensor, error) {
	_, inputs, err := goldenSet(m)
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

// common returns the batch sizes that are in both; a graph may take fewer than its manifest asks for.
func common(a, b []int) []int {
	var out []int
	for _, n := range a {
		if slices.Contains(b, n) {
			out = append(out, n)
		}
	}
	return out
}

func (e *Engine) planKey(m *models.Model, device string) plan.Key {
	return plan.Key{
		Model:   m.Ref.Digest,
		Device:  device,
		CPU:     plan.CPUName(),
		Cores:   runtime.NumCPU(),
		Threads: len(e.threads),
		Library: e.planning.Library,
	}
}

// forgetPlan takes a model that is unloaded out of the metrics.
func (e *Engine) forgetPlan(ref inspection.ModelRef) {
	e.metrics.drift.Delete(prometheus.Labels{"model": ref.Name, "version": ref.Version})
}
