package inference

import (
	"fmt"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// instanceKey identifies an instance by the digests of its recipe and model.
type instanceKey struct{ recipe, model string }

// instance is a recipe prepared on its model. It is immutable except for its counters, which Engine.mu guards.
type instance struct {
	key           instanceKey
	recipe        *inspection.Recipe
	model         *loadedModel
	templates     map[string][]*imaging.Template // by reference key, one for each input of the model
	usesReference bool                           // a frame cannot be judged without a template

	pins int // Prepare calls minus Release calls
	jobs int // frames in flight
}

// loadedModel is a model on its device, shared by all instances that use it.
type loadedModel struct {
	ref         inspection.ModelRef
	session     Session
	graph       string // variant name
	decoder     decode.Decoder
	specs       []imaging.Spec
	agnosticIoU float64          // IoU threshold of class-agnostic non-maximum suppression; 0 disables it
	aliasing    *aliasingMonitor // shared by all of its graphs
	madeFor     models.MadeFor
	rejected    []plan.RejectedVariant // variants that must not run here
	refs        int                    // guarded by Engine.mu

	lighting        models.Lighting
	lightingMonitor lightingMonitor
}

// withSession returns a copy of the model that uses another variant's session.
func (l *loadedModel) withSession(graph string, s Session) *loadedModel {
	return &loadedModel{
		ref:         l.ref,
		session:     s,
		graph:       graph,
		decoder:     l.decoder,
		specs:       l.specs,
		agnosticIoU: l.agnosticIoU,
		aliasing:    l.aliasing,
	}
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
		return nil, fmt.Errorf(
			"%w: recipe %s (%.12s…) with model %s@%s (%.12s…) was not prepared on this node",
			inspection.ErrNotReady,
			r.Name,
			r.Digest,
			m.Name,
			m.Version,
			m.Digest,
		)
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
			inspection.ErrNotReady,
			recipe,
			model,
		)
	}
	return in.recipe, in.model.ref, nil
}

// releaseInstance ends a job, and frees its instance if that is now unused.
func (e *Engine) releaseInstance(in *instance) {
	e.mu.Lock()
	in.jobs--
	idle := e.removeIfUnused(in)
	e.mu.Unlock()
	if idle {
		e.freeLogged(in)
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

// freeInstance frees a removed instance and releases its model.
func (e *Engine) freeInstance(in *instance) error {
	closeTemplates(in.templates)
	return e.releaseModel(in.model)
}

// releaseModel drops one reference to a model, and unloads it with the last.
func (e *Engine) releaseModel(l *loadedModel) error {
	e.mu.Lock()
	l.refs--
	last := l.refs == 0
	if last {
		delete(e.loaded, l.ref.Digest)
		delete(e.states, l.ref.Digest)
	}
	e.mu.Unlock()
	if !last {
		return nil
	}
	if err := e.closeSession(l); err != nil {
		return err
	}
	e.log.Info("model is unloaded", "model", l.ref.Name, "version", l.ref.Version)
	return nil
}

// closeSession frees a model's session, and forgets what was measured of it.
func (e *Engine) closeSession(l *loadedModel) error {
	e.batcher.Unregister(l.session)
	if err := l.session.Close(); err != nil {
		return fmt.Errorf("unload model %s@%s: %w", l.ref.Name, l.ref.Version, err)
	}
	e.deleteDriftMetric(l.ref)
	return nil
}

func (e *Engine) freeLogged(in *instance) {
	if err := e.freeInstance(in); err != nil {
		e.log.Error("free recipe", "recipe", in.recipe.Name, "error", err)
	}
}

func closeTemplates(all map[string][]*imaging.Template) {
	for _, ts := range all {
		for _, t := range ts {
			t.Close()
		}
	}
}
