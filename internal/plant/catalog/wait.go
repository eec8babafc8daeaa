package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

var (
	// errLoading is the reason why a recipe is not ready while its model is being loaded.
	errLoading = fmt.Errorf("%w: its model is being loaded", inspection.ErrNotReady)
	// errStopped means that the node began to shut down before the recipe's model was loaded.
	errStopped = fmt.Errorf("%w: the node is shutting down", inspection.ErrNotReady)
)

// WaitForModel wraps an inspector so that a frame waits for its recipe's model to load. If the frame's deadline comes
// first, the frame fails with inspection.ErrNotReady.
func (c *Catalog) WaitForModel(next inspection.Inspector) inspection.Inspector {
	return waitForModel{next, c}
}

type waitForModel struct {
	inspection.Inspector
	catalog *Catalog
}

// Inspect implements inspection.Inspector.
func (p waitForModel) Inspect(ctx context.Context, job inspection.Job) (inspection.Judgement, error) {
	if job.Recipe != nil {
		p.catalog.touch(job.Recipe.Name, true)
		p.catalog.lastRecipe.Store(job.Frame.Key.CameraName(), job.Recipe.Name)
	}
	if job.Recipe != nil && job.Model == (inspection.ModelRef{}) {
		r, model, err := p.catalog.waitUntilLoaded(ctx, job.Recipe.Name, job.Deadline)
		// Report every load error as ErrNotReady, which determines the reason recorded for the frame.
		if err != nil {
			//nolint:errorlint // wrapping err would change the frame's reason
			return inspection.Judgement{}, fmt.Errorf("%w: %v", inspection.ErrNotReady, err)
		}
		job.Recipe = r
		job.Model = model
	}
	j, err := p.Inspector.Inspect(ctx, job)
	if err == nil && job.Recipe != nil && len(job.Recipe.UnsizedViews()) > 0 {
		p.catalog.sizes.record(job.Recipe.Name, job.Frame.View, j.Facts)
	}
	return j, err
}

// waitUntilLoaded waits for a recipe's model to load, and then returns the result of Resolve. It returns ErrNotReady if
// the deadline passes first. A zero deadline means no limit.
func (c *Catalog) waitUntilLoaded(
	ctx context.Context,
	name string,
	deadline time.Time,
) (*inspection.Recipe, inspection.ModelRef, error) {
	if !deadline.IsZero() {
		var stop context.CancelFunc
		ctx, stop = context.WithDeadline(ctx, deadline)
		defer stop()
	}
	for {
		c.mu.RLock()
		changed := c.changed.Next()
		c.mu.RUnlock()
		r, model, err := c.Resolve(name)
		if !errors.Is(err, errLoading) {
			return r, model, err
		}
		c.touch(name, false)
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, inspection.ModelRef{}, err
		}
	}
}

// notifyChanged wakes the goroutines that wait for a recipe's state to change. It also ends the startup phase once no
// recipe is loading. The caller must hold mu for writing.
func (c *Catalog) notifyChanged() {
	if c.scanned && !c.startupDone {
		c.startupDone = !slices.ContainsFunc(c.names(), func(name string) bool {
			return c.entryOf(name).isDue()
		})
	}
	c.changed.Notify()
}

// failLoading marks every recipe that is still loading as failed, so that no frame keeps waiting at shutdown.
func (c *Catalog) failLoading() {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.notifyChanged()
	c.stopped = true
	for _, entries := range []map[string]*recipeEntry{c.active, c.pending} {
		for name, entry := range entries {
			if errors.Is(entry.err, errLoading) {
				entries[name] = &recipeEntry{candidate: entry.candidate, err: errStopped}
			}
		}
	}
}
