package inference

import (
	"cmp"
	"fmt"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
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
	// viewOf is set if this instance only borrows a model of another instance, which then counts its jobs.
	viewOf *instance

	pins int // pins counts the Prepare calls that have not yet been matched by a Release.
	jobs int // frames in flight
	// templateUsers is the number of instances that share the references map.
	templateUsers *int
}

// loadedModel is a model that is open on one or more devices. All prepared recipes that use the model share one
// loadedModel.
type loadedModel struct {
	ref    inspection.ModelRef
	source *models.Model
	// variants names the model's alternative graphs that the engine may choose from, such as an int8 graph.
	variants []string
	// unproven names the variants that the engine must not choose. See models.Manifest.CanProveVariants.
	unproven []string
	// forTensors is true if the model was opened for clients that send raw tensors, rather than for a recipe.
	forTensors  bool
	decoder     decode.Decoder
	specs       []imaging.Spec
	agnosticIoU float64          // IoU threshold of class-agnostic non-maximum suppression; 0 disables it
	aliasing    *aliasingMonitor // aliasing warns if resizing images for this model skips pixels.
	madeFor     models.MadeFor
	refs        int // guarded by Engine.mu

	// cpu is the copy of the model that runs on the CPU, using the variant that is fastest there. It stays loaded even
	// when an accelerator is in use, so that failover is immediate.
	cpu       *replica
	placement atomic.Pointer[placement]

	// rates is the model's measured throughput on each device, in samples per second. This field and the next two are
	// used to choose the model's devices, and are guarded by Engine.loadMu.
	rates    map[*device]float64
	refusals map[*device]error // refusals maps each device that cannot run the model to the reason.
	// otherCPUGraphs contains the extra model variants loaded on the CPU, by name. They are needed because the CPU can
	// take over work from a GPU only by running the GPU's variant. A nil entry means that loading failed.
	otherCPUGraphs map[string]*replica

	lighting        models.Lighting
	lightingMonitor lightingMonitor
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

// releaseInstance marks a job as finished, and frees the instance if it is no longer used.
func (e *Engine) releaseInstance(in *instance) {
	in = cmp.Or(in.viewOf, in)
	e.mu.Lock()
	in.jobs--
	idle := e.removeIfUnused(in)
	e.mu.Unlock()
	if idle {
		e.freeInstance(in)
	}
}

// removeIfUnused removes a loaded recipe from the engine once nobody needs it, and reports whether it did. The recipe
// is needed while frames are in flight (jobs), or a Prepare call has not been released (pins). Engine.mu must be held.
func (e *Engine) removeIfUnused(in *instance) bool {
	if in.pins > 0 || in.jobs > 0 || e.instances[in.key] != in {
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

// releaseModel drops one reference to a model, and unloads the model when no references remain.
func (e *Engine) releaseModel(l *loadedModel) {
	e.mu.Lock()
	l.refs--
	last := l.refs == 0
	if last {
		delete(e.resident, l)
		e.deleteModelSeries(l.ref.Name)
	}
	if last && !l.forTensors {
		delete(e.loaded, l.ref.Digest)
		delete(e.states, l.ref.Digest)
	}
	e.mu.Unlock()
	if !last {
		return
	}
	l.closeReplicas()
	if !l.forTensors {
		e.metrics.drift.DeletePartialMatch(prometheus.Labels{"model": l.ref.Name, "version": l.ref.Version})
		e.log.Info("model is unloaded", "model", l.ref.Name, "version", l.ref.Version)
	}
}

// closeReplicas frees all sessions of a model.
func (l *loadedModel) closeReplicas() {
	for _, r := range l.placement.Load().replicas {
		r.close()
	}
	for _, r := range l.otherCPUGraphs {
		if r != nil {
			r.close()
		}
	}
	l.cpu.close()
}
