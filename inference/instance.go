package inference

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// instanceKey identifies an instance by the digests of its recipe and model.
type instanceKey struct{ recipe, model string }

// instance is a prepared recipe together with its loaded models. It is immutable except for its counters, which are
// guarded by Engine.mu.
type instance struct {
	key    instanceKey
	recipe *inspection.Recipe
	// ref identifies all of the recipe's models in one value; see inspection.JoinModels.
	ref    inspection.ModelRef
	models []*loadedModel // models lists the recipe's loaded models, in the order of Recipe.Models.
	// model is the model that inspects the whole frame. It is nil if the recipe inspects separate regions with tools
	// instead.
	model *loadedModel
	// tools maps each tool's name to its model. Tools that use no model have no entry.
	tools  map[string]*loadedModel
	colour imaging.Colour // the colour space into which frames are decoded for the tools
	// references contains the recipe's template images, which show a good part. Each frame selects a template by its
	// key. The map is nil if the recipe needs no templates.
	references map[string]*reference
	// usesReference is true if the recipe needs a template image to judge a frame.
	usesReference bool
	objectLoads   *objectLoads
	triedDefects  triedImages
	// viewOf is set if this instance only borrows a model of another instance, which then counts its jobs.
	viewOf *instance

	// secondLook is the view that judges close calls with the float graphs. It is nil if no model needs it.
	secondLook   *instance
	isSecondLook bool
	// uncovered says for each graph that must not judge for this recipe why the graph's comparison does not cover it.
	uncovered map[graphKey]string
	// widestBand is the largest band of any graph. Detections are kept down to that distance below report_at.
	widestBand float64

	pins int // pins counts the Prepare calls that have not yet been matched by a Release.
	jobs int // frames in flight
	// kept counts the frames that may still need a second look. They are not `jobs`, because those measure the load.
	kept int
	// templateUsers is the number of instances that share the references map.
	templateUsers *int
}

// noReference is the placeholder for recipes that use no template.
var noReference = &reference{}

// referenceFor returns the prepared template for a frame, or nil if the recipe has no matching template.
func (in *instance) referenceFor(f *inspection.Frame) *reference {
	if !in.usesReference {
		return noReference
	}
	return in.references[in.recipe.Reference.KeyFor(f.ReferenceKey())]
}

// acquireInstance looks up the prepared recipe and model for a job. They stay loaded until the caller calls
// releaseInstance.
func (e *Engine) acquireInstance(r *inspection.Recipe, m inspection.ModelRef) (*instance, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, fmt.Errorf("engine: %w", inspection.ErrClosed)
	}
	in := e.instances[instanceKey{r.Digest, m.Digest}]
	if in == nil || in.pins == 0 {
		return nil, fmt.Errorf("%w: recipe %s (%.12s…) with model %s (%.12s…) was not prepared on this node",
			inspection.ErrNotReady, r.Name, r.Digest, m.Label(), m.Digest)
	}
	in.jobs++
	return in, nil
}

// Prepared looks up a prepared recipe and model by their digests, which are the same on all nodes. The error wraps
// inspection.ErrNotReady.
func (e *Engine) Prepared(recipe, model string) (*inspection.Recipe, inspection.ModelRef, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	in := e.instances[instanceKey{recipe, model}]
	if in == nil || in.pins == 0 {
		return nil, inspection.ModelRef{}, fmt.Errorf(
			"%w: the recipe %.12s… with the model %.12s… was not prepared on this node",
			inspection.ErrNotReady, recipe, model,
		)
	}
	return in.recipe, in.ref, nil
}

// addJob is like acquireInstance for an instance that the caller keeps loaded.
func (e *Engine) addJob(in *instance) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return fmt.Errorf("engine: %w", inspection.ErrClosed)
	}
	in.jobs++
	return nil
}

// keepInstance keeps an acquired instance loaded beyond its job, until release is called.
func (e *Engine) keepInstance(in *instance) (release func()) {
	e.mu.Lock()
	defer e.mu.Unlock()
	in.kept++
	return func() { e.countDown(in, &in.kept) }
}

// releaseInstance marks a job as finished, and frees the instance if it is no longer used.
func (e *Engine) releaseInstance(in *instance) {
	in = cmp.Or(in.viewOf, in)
	e.countDown(in, &in.jobs)
}

// countDown decrements one of an instance's counters, and frees the instance if it is no longer used.
func (e *Engine) countDown(in *instance, counter *int) {
	e.mu.Lock()
	*counter--
	idle := e.removeIfUnused(in)
	e.mu.Unlock()
	if idle {
		e.freeInstance(in)
	}
}

// removeIfUnused removes a loaded recipe from the engine once nobody needs it, and reports whether it did. The recipe
// is needed while frames are in flight (jobs), or a Prepare call has not been released (pins). Engine.mu must be held.
func (e *Engine) removeIfUnused(in *instance) bool {
	if in.pins > 0 || in.jobs > 0 || in.kept > 0 || e.instances[in.key] != in {
		return false
	}
	delete(e.instances, in.key)
	e.deleteRecipeSeries(in.recipe.Name)
	return true
}

// freeInstance frees a removed instance and releases its models.
func (e *Engine) freeInstance(in *instance) {
	e.mu.Lock()
	*in.templateUsers--
	last := *in.templateUsers == 0
	e.mu.Unlock()
	if last {
		for _, ref := range in.references {
			ref.close()
		}
	}
	for _, l := range in.models {
		e.releaseModel(l)
	}
}

// modelOf returns the model of a tool, or nil. The name "" stands for a recipe without tools.
func (in *instance) modelOf(tool string) *loadedModel { return cmp.Or(in.model, in.tools[tool]) }

// assignModels sets the fields `model` and `tools` from `models`.
func (in *instance) assignModels() {
	r := in.recipe
	if len(r.Tools) == 0 {
		in.model = in.models[0]
		return
	}
	in.tools = map[string]*loadedModel{}
	for _, name := range r.ModelTools() {
		in.tools[name] = in.models[slices.Index(r.Models(), r.Tools[name].Model)]
	}
}
