package inference

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/device"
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
	if err := e.place(ctx, l); err != nil {
		e.releaseModel(l)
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
		triedDefects:  triedImages{},
	}
	err := e.loadInstance(ctx, in, sources)
	if err == nil {
		e.auditKnownDefects(ctx, in)
		err = e.place(ctx, in.models...)
	}
	if err != nil {
		e.freeInstance(in)
		return inspection.ModelRef{}, err
	}
	in.planSecondLooks()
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
		in.usesReference = in.usesReference || device.NeedsReference(l.Specs)
		if in.colour == imaging.Gray && i < len(r.CheckModels()) {
			in.colour = l.Specs[0].Colour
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
	in.assignModels()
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
		if slices.ContainsFunc(other.checkedModels(), (*loadedModel).NeedsKnownDefects) {
			break // This recipe's product may have a known defect, on which the accelerators must first be tested.
		}
		in := *other
		in.key = key
		in.recipe = r
		in.pins = 1
		in.jobs = 0
		in.kept = 0
		in.objectLoads = &objectLoads{}
		in.triedDefects = triedImages{}
		in.planSecondLooks()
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
