package inference

import (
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

// instance is a recipe prepared on its models. It is immutable except for its counters, which Engine.mu guards.
type instance struct {
	key           instanceKey
	recipe        *inspection.Recipe
	ref           inspection.ModelRef     // of all its models
	models        []*loadedModel          // in the order of Recipe.Models
	model         *loadedModel            // the only one; nil if the recipe has tools
	tools         map[string]*loadedModel // by tool; a code tool has none
	colour        imaging.Colour          // in which a frame is decoded for all tools
	references    map[string]*reference   // by reference key; nil unless usesReference
	usesReference bool                    // a frame cannot be judged without a template

	pins int // Prepare calls minus Release calls
	jobs int // frames in flight
	// templateUsers counts the instances that share references.
	templateUsers *int
}

// loadedModel is a model on its devices, shared by all instances that use it.
type loadedModel struct {
	ref         inspection.ModelRef
	source      *models.Model
	variants    []string // the graphs that may run
	forTensors  bool     // it serves tensor clients, not recipes
	decoder     decode.Decoder
	specs       []imaging.Spec
	agnosticIoU float64          // IoU threshold of class-agnostic non-maximum suppression; 0 disables it
	aliasing    *aliasingMonitor // shared by all of its graphs
	madeFor     models.MadeFor
	refs        int // guarded by Engine.mu

	// cpu is the CPU's fastest graph. It stays warm beside the accelerators, to take over at once.
	cpu       *replica
	placement atomic.Pointer[placement]

	// Engine.loadMu guards what Engine.place has found out.
	rates          map[*device]float64 // samples per second
	refusals       map[*device]error   // why the model does not run there
	otherCPUGraphs map[string]*replica // by variant; nil if it does not pass

	lighting        models.Lighting
	lightingMonitor lightingMonitor
}

// noReference is the reference of an instance that uses none.
var noReference = &reference{}

// referenceFor returns the reference that a frame selects, or nil if the recipe lacks it.
func (in *instance) referenceFor(f *inspection.Frame) *reference {
	if !in.usesReference {
		return noReference
	}
	return in.references[in.recipe.Reference.KeyFor(f.ReferenceKey())]
}

// acquireInstance finds a job's instance and counts the job as in flight.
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

// releaseInstance ends a job, and frees its instance if that is now unused.
func (e *Engine) releaseInstance(in *instance) {
	e.mu.Lock()
	in.jobs--
	idle := e.removeIfUnused(in)
	e.mu.Unlock()
	if idle {
		e.freeInstance(in)
	}
}

// removeIfUnused removes an instance without pins and jobs, and reports whether it did. Engine.mu must be held.
func (e *Engine) removeIfUnused(in *instance) bool {
	if in.pins > 0 || in.jobs > 0 || e.instances[in.key] != in {
		return false
	}
	delete(e.instances, in.key)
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

// releaseModel drops one reference to a model, and unloads it with the last.
func (e *Engine) releaseModel(l *loadedModel) {
	e.mu.Lock()
	l.refs--
	last := l.refs == 0
	if last {
		delete(e.resident, l)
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
