package inference

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// loadedModel is a model that is open on one or more devices. All prepared recipes that use the model share one
// loadedModel.
type loadedModel struct {
	*device.Model
	ref inspection.ModelRef
	// audit is set only in the view of a model that Engine.auditView returns.
	audit *device.Audit
	// forTensors is true if the model was opened for clients that send raw tensors, rather than for a recipe.
	forTensors bool
	// cpuOnly is true if the model runs one given graph, which no accelerator may take.
	cpuOnly     bool
	agnosticIoU float64          // IoU threshold of class-agnostic non-maximum suppression; 0 disables it
	aliasing    *aliasingMonitor // aliasing warns if resizing images for this model skips pixels.
	madeFor     models.MadeFor
	refs        int // guarded by Engine.mu
	// loadStart is when loading began. It is zero once the model has been placed. Engine.loadMu guards it.
	loadStart time.Time

	lighting        models.Lighting
	lightingMonitor lightingMonitor
}

// wrapModel returns a loadedModel with one reference.
func wrapModel(m *device.Model) *loadedModel {
	manifest := &m.Source.Manifest
	l := &loadedModel{
		Model:    m,
		ref:      m.Source.Ref,
		refs:     1,
		aliasing: new(aliasingMonitor),
		madeFor:  manifest.MadeFor,
		lighting: manifest.Lighting,

		lightingMonitor: lightingMonitor{comparesColour: manifest.Training.Colour == models.ColourCompared},
	}
	if manifest.NMS.ClassAgnostic {
		l.agnosticIoU = manifest.NMS.IoU
	}
	return l
}

// open returns a model that `how` has opened on the CPU.
func (e *Engine) open(m *models.Model, how func(*device.Model) error) (*loadedModel, error) {
	start := time.Now()
	opened, err := e.devices.NewModel(m, func(step string) { e.setLoadStep(m, step) })
	if err == nil {
		err = how(opened)
	}
	if err != nil {
		return nil, err
	}
	l := wrapModel(opened)
	l.loadStart = start
	for _, size := range l.GoldenSizes {
		e.warnAliasing(l, size)
	}
	return l, nil
}

// load returns a new reference to a model, and opens it on the CPU if needed. The caller must then place it.
// Engine.loadMu must be held.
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

	l, err := e.open(m, func(m *device.Model) error { return m.Open(ctx) })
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
	e.loaded[m.Ref.Digest] = l
	e.resident[l] = true
	return l, nil
}

// place opens freshly loaded models on their accelerators, and reports them as ready. This is a step of its own,
// because a recipe must first supply the defects on which the accelerators are tested. Engine.loadMu must be held.
func (e *Engine) place(ctx context.Context, all ...*loadedModel) error {
	for _, l := range all {
		if l.cpuOnly || l.loadStart.IsZero() {
			continue
		}
		if err := l.Place(ctx); err != nil {
			return err
		}
		e.auditor.restart()
		e.mu.Lock()
		state := e.states[l.ref.Digest]
		state.Message = ""
		state.State = StateReady
		e.mu.Unlock()
		d := l.Describe()
		log := e.log.With("model", l.ref.Name, "version", l.ref.Version)
		for _, r := range d.Rejected {
			log.Warn("graph is not used", "graph", r.Variant, "reason", r.Reason, "instead", d.Graph)
		}
		log.Info("model is loaded and warm", "device", d.Devices[0], "graph", d.Graph, "batch_sizes", d.BatchSizes,
			"golden_images", len(l.Source.Manifest.Golden.Images), "took", time.Since(l.loadStart))
		l.loadStart = time.Time{}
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
	l.Close()
	if !l.forTensors {
		e.log.Info("model is unloaded", "model", l.ref.Name, "version", l.ref.Version)
	}
}

// deleteModelSeries deletes a model's histograms, unless a version of the model is still loaded. e.mu must be held.
func (e *Engine) deleteModelSeries(name string) {
	for l := range e.resident {
		if l.ref.Name == name {
			return
		}
	}
	e.metrics.batches.DeleteModel(name)
}

// retainIfLoaded returns a new reference to a model, or nil if it is not loaded. The error wraps inspection.ErrClosed.
func (e *Engine) retainIfLoaded(m *models.Model) (*loadedModel, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, fmt.Errorf("engine: %w", inspection.ErrClosed)
	}
	l := e.loaded[m.Ref.Digest]
	if l != nil {
		l.refs++
	}
	return l, nil
}
