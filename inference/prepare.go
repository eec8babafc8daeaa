package inference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Prepare makes a recipe ready for inspection. It checks the recipe against its models, and then loads, warms up and
// tests the models. It also decodes the recipe's template images. Inspect accepts jobs with this recipe and the
// returned ModelRef until each Prepare has been matched by a Release.
//
// Loading runs outside the worker pool, so it does not interrupt production. If another prepared recipe has the same
// model and templates, Prepare reuses them and returns immediately.
//
// Errors wrap inspection.ErrUnknownModel, ErrInvalid, ErrGolden, ErrUnavailable, ErrNotReady (a tool's library is
// missing) or ErrClosed. A failed call leaves nothing loaded.
func (e *Engine) Prepare(ctx context.Context, r *inspection.Recipe) (inspection.ModelRef, error) {
	ref, err := e.prepare(ctx, r, "")
	if err != nil {
		return inspection.ModelRef{}, fmt.Errorf("prepare recipe %s: %w", r.Name, err)
	}
	return ref, nil
}

// PrepareOn is like Prepare, but overrides the model version that the recipe specifies. If the recipe has several
// models, version lists their versions in the order of Recipe.Models, joined by inspection.ModelSeparator. An empty
// entry keeps the recipe's version.
func (e *Engine) PrepareOn(ctx context.Context, r *inspection.Recipe, version string) (inspection.ModelRef, error) {
	ref, err := e.prepare(ctx, r, version)
	if err != nil {
		return inspection.ModelRef{}, fmt.Errorf("prepare recipe %s: %w", r.Name, err)
	}
	return ref, nil
}

// Retain loads, warms up and checks a model version without preparing a recipe. The model stays loaded until release is
// called, which must happen exactly once. Retain returns the same errors as Prepare.
func (e *Engine) Retain(
	ctx context.Context,
	name, version string,
) (ref inspection.ModelRef, release func(), err error) {
	m, err := e.models.Get(name, version)
	if err != nil {
		return ref, nil, err
	}
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	e.mu.Lock()
	closed := e.closed
	e.mu.Unlock()
	if closed {
		return ref, nil, fmt.Errorf("engine: %w", inspection.ErrClosed)
	}
	l, err := e.load(ctx, m)
	if err != nil {
		return ref, nil, err
	}
	return m.Ref, func() { e.releaseModel(l) }, nil
}

func (e *Engine) prepare(ctx context.Context, r *inspection.Recipe, versions string) (inspection.ModelRef, error) {
	sources, ref, err := e.findModels(r, versions)
	if err != nil {
		return inspection.ModelRef{}, err
	}
	return e.prepareSources(ctx, r, sources, ref)
}

// prepareSources prepares a recipe with the given models, which `ref` identifies together.
func (e *Engine) prepareSources(
	ctx context.Context,
	r *inspection.Recipe,
	sources []*models.Model,
	ref inspection.ModelRef,
) (inspection.ModelRef, error) {
	if err := cmp.Or(checkTools(r, sources, e.toolRuntime()), checkBelt(r, sources)); err != nil {
		return inspection.ModelRef{}, err
	}
	key := instanceKey{r.Digest, ref.Digest}
	if ready, err := e.pin(key, r); ready || err != nil { // fast path, which does not wait for loadMu
		return ref, err
	}
	e.loadMu.Lock()
	defer e.loadMu.Unlock()
	if ready, err := e.pin(key, r); ready || err != nil {
		return ref, err
	}
	in := &instance{
		key:           key,
		recipe:        r,
		ref:           ref,
		pins:          1,
		templateUsers: new(1),
		objectLoads:   &objectLoads{},
	}
	if err := e.loadInstance(ctx, in, sources); err != nil {
		e.freeInstance(in)
		return inspection.ModelRef{}, err
	}
	e.warnAliasingForRecipe(in)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.instances[key] = in
	return ref, nil
}

// findModels looks up the recipe's models. It also returns a single ModelRef that identifies the whole set. The
// argument `versions` overrides the recipe's model versions, as described at PrepareOn.
func (e *Engine) findModels(r *inspection.Recipe, versions string) ([]*models.Model, inspection.ModelRef, error) {
	var sources []*models.Model
	var refs []inspection.ModelRef
	for _, s := range r.Models() {
		var version string
		version, versions, _ = strings.Cut(versions, inspection.ModelSeparator)
		m, err := e.models.Get(s.Name, cmp.Or(version, s.Version))
		if err != nil {
			return nil, inspection.ModelRef{}, err
		}
		sources = append(sources, m)
		refs = append(refs, m.Ref)
	}
	return sources, inspection.JoinModels(refs...), nil
}

// loadInstance loads an instance's models and templates. On error the caller must free the instance. Engine.loadMu must
// be held.
func (e *Engine) loadInstance(ctx context.Context, in *instance, sources []*models.Model) error {
	r := in.recipe
	in.usesReference = r.Reference.Align != inspection.AlignNone
	in.colour = imaging.Gray
	for i, m := range sources {
		l, err := e.load(ctx, m)
		if err != nil {
			return err
		}
		in.models = append(in.models, l)
		in.usesReference = in.usesReference || needsReference(l.specs)
		if in.colour == imaging.Gray && i < len(r.CheckModels()) {
			in.colour = l.specs[0].Colour
		}
	}
	for _, t := range r.Tools {
		if t.Colour && in.colour == imaging.Gray {
			in.colour = imaging.RGB
		}
	}
	// A silhouette is separated by colour, even if all tools work in grey.
	if r.Reference.Align == inspection.AlignSilhouette && in.colour == imaging.Gray {
		in.colour = imaging.RGB
	}
	if len(r.Tools) == 0 {
		in.model = in.models[0]
	} else {
		in.tools = map[string]*loadedModel{}
		for _, name := range r.ModelTools() {
			in.tools[name] = in.models[slices.Index(r.Models(), r.Tools[name].Model)]
		}
	}
	if !in.usesReference {
		return nil
	}
	return e.prepareReferences(in)
}

// pin is the fast path of Prepare, and reports whether it succeeded. It handles the two cases in which nothing needs to
// be loaded:
//   - r is already prepared, and only needs another reference.
//   - Another prepared recipe has the same models and templates, which r can share.
func (e *Engine) pin(key instanceKey, r *inspection.Recipe) (bool, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return false, fmt.Errorf("engine: %w", inspection.ErrClosed)
	}
	if in := e.instances[key]; in != nil {
		in.pins++
		return true, nil
	}
	for _, other := range e.instances {
		if other.key.model != key.model || !other.recipe.SameReference(r) {
			continue
		}
		in := *other
		in.key = key
		in.recipe = r
		in.pins = 1
		in.jobs = 0
		in.objectLoads = &objectLoads{}
		*in.templateUsers++
		for _, l := range in.models {
			l.refs++
		}
		e.instances[key] = &in
		return true, nil
	}
	return false, nil
}

// Release undoes one Prepare. Unused resources are freed when the frames in flight have finished.
func (e *Engine) Release(r *inspection.Recipe, m inspection.ModelRef) {
	e.mu.Lock()
	in := e.instances[instanceKey{r.Digest, m.Digest}]
	idle := false
	if in != nil && in.pins > 0 {
		in.pins--
		idle = e.removeIfUnused(in)
	}
	e.mu.Unlock()
	if idle {
		e.freeInstance(in)
	}
}

// load returns a new reference to a model, and loads it if needed. Engine.loadMu must be held.
func (e *Engine) load(ctx context.Context, m *models.Model) (*loadedModel, error) {
	e.mu.Lock()
	if l := e.loaded[m.Ref.Digest]; l != nil {
		l.refs++
		e.mu.Unlock()
		return l, nil
	}
	// Set the status to loading, but keep showing an earlier failure. Loading may be retried every few seconds, so the
	// user would otherwise rarely see the error.
	if last := e.states[m.Ref.Digest]; last == nil || last.State != StateFailed {
		e.states[m.Ref.Digest] = &Status{
			Model:      m.Ref,
			State:      StateLoading,
			BatchSizes: m.Manifest.BatchSizes,
		}
	}
	e.mu.Unlock()

	start := time.Now()
	l, err := e.open(ctx, m)
	e.mu.Lock()
	defer e.mu.Unlock()
	state := e.states[m.Ref.Digest]
	if errors.Is(err, context.Canceled) { // cancellation does not mean that the model is faulty
		delete(e.states, m.Ref.Digest)
		return nil, err
	}
	if err != nil {
		state.State = StateFailed
		state.Message = err.Error()
		return nil, err
	}
	// e.states is keyed by digest, so state.Model may still name another version with identical content.
	state.Model = m.Ref
	state.Message = ""
	state.State = StateReady
	e.loaded[m.Ref.Digest] = l
	e.resident[l] = true
	running := l.activeReplicas()[0]
	for _, r := range running.rejected {
		e.log.Warn("graph is not used", "model", m.Ref.Name, "version", m.Ref.Version, "graph", r.Variant,
			"reason", r.Reason, "instead", running.graph)
	}
	e.log.Info("model is loaded and warm", "model", m.Ref.Name, "version", m.Ref.Version, "device", running.device.ID,
		"graph", running.graph,
		"batch_sizes", running.session.BatchSizes(), "golden_images", len(m.Manifest.Golden.Images),
		"took", time.Since(start))
	return l, nil
}

// open opens a model on the CPU and then on its accelerators. A failure on the CPU is an error, but a failure on an
// accelerator is not. Engine.loadMu must be held.
func (e *Engine) open(ctx context.Context, m *models.Model) (*loadedModel, error) {
	l, err := newLoadedModel(m)
	if err != nil {
		return nil, err
	}
	if l.cpu, err = e.openPlanned(ctx, l, e.cpu); err != nil {
		return nil, err
	}
	if err := e.placeFirst(ctx, l); err != nil {
		return nil, err
	}
	return l, nil
}

// placeFirst makes the initial choice of accelerators for a model that has just been opened on the CPU. It closes the
// model if ctx is cancelled.
func (e *Engine) placeFirst(ctx context.Context, l *loadedModel) error {
	if s := l.cpu.monitored(); s != nil {
		l.rates[e.cpu] = s.plan.Choice.Throughput.Rate()
	}
	e.place(ctx, l)
	if err := ctx.Err(); err != nil {
		l.closeReplicas()
		return err
	}
	return nil
}

// setLoadStep publishes the current loading step in the model's status.
func (e *Engine) setLoadStep(m *models.Model, what string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if s := e.states[m.Ref.Digest]; s != nil && s.State == StateLoading {
		s.Message = what
	}
}

// newLoadedModel returns a loadedModel that is not yet open on any device.
func newLoadedModel(m *models.Model) (*loadedModel, error) {
	l := &loadedModel{
		ref:      m.Ref,
		source:   m,
		refs:     1,
		aliasing: new(aliasingMonitor),
		madeFor:  m.Manifest.MadeFor,
		lighting: m.Manifest.Lighting,

		lightingMonitor: lightingMonitor{comparesColour: m.Manifest.Training.Colour == models.ColourCompared},

		rates:          map[*device]float64{},
		refusals:       map[*device]error{},
		otherCPUGraphs: map[string]*replica{},
	}
	for _, name := range m.Manifest.VariantNames() {
		if name == models.DefaultVariant || m.Manifest.CanProveVariant(name) {
			l.variants = append(l.variants, name)
		} else {
			l.unproven = append(l.unproven, name)
		}
	}
	l.placement.Store(&placement{})
	var err error
	if l.specs, err = specsOf(m.Manifest); err != nil {
		return nil, fmt.Errorf("model %s@%s: %w", m.Ref.Name, m.Ref.Version, err)
	}
	if l.decoder, err = decode.New(m.Manifest); err != nil {
		return nil, fmt.Errorf("model %s@%s: %w", m.Ref.Name, m.Ref.Version, err)
	}
	if m.Manifest.NMS.ClassAgnostic {
		l.agnosticIoU = m.Manifest.NMS.IoU
	}
	return l, nil
}

// toolRuntime returns the runtime for inspection tools that load their own neural networks, such as text recognition.
// It returns nil if the engine's runtime cannot load such networks.
func (e *Engine) toolRuntime() inspection.NetworkRuntime {
	networks, ok := e.runtime.(inspection.NetworkRuntime)
	if !ok || e.addons == nil {
		return networks
	}
	return struct {
		inspection.NetworkRuntime
		inspection.AddonSource
	}{networks, e.addons}
}
