package inference

import (
	"context"

	"github.com/assay-vision/assay/inspection"
)

// FinderEngine is the piece of an Engine that an Observer or an ObjectFinder needs.
type FinderEngine interface {
	Prepare(context.Context, *inspection.Recipe) (inspection.ModelRef, error)
	Release(*inspection.Recipe, inspection.ModelRef)
	Inspect(context.Context, inspection.Job) (inspection.Judgement, error)
}

// Observer shows teaching what a recipe sees in a frame. It works beside a running line, and is safe for concurrent use.
type Observer struct {
	engine FinderEngine
	recipe *inspection.Recipe
	model  inspection.ModelRef
}

// NewObserver prepares a recipe, and returns the errors of Engine.Prepare. The caller must close the result.
func NewObserver(ctx context.Context, engine FinderEngine, r *inspection.Recipe) (*Observer, error) {
	model, err := engine.Prepare(ctx, r)
	if err != nil {
		return nil, err
	}
	return &Observer{engine: engine, recipe: r, model: model}, nil
}

// Observe inspects a frame, and returns the input and the output of the recipe's rules. It returns the errors of
// Engine.Inspect.
func (o *Observer) Observe(
	ctx context.Context, frame inspection.Frame,
) (inspection.Observation, inspection.Judgement, error) {
	trial := &inspection.Trial{}
	frame.Simulated = true // This keeps the frame out of the lighting statistics for production.
	j, err := o.engine.Inspect(ctx, inspection.Job{
		Frame:    frame,
		Recipe:   o.recipe,
		Model:    o.model,
		Priority: inspection.PriorityBulk,
		Trial:    trial,
	})
	return trial.Observation, j, err
}

// Close releases the recipe's models. It must be called once.
func (o *Observer) Close() { o.engine.Release(o.recipe, o.model) }
