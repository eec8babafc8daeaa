package inference

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// smallFrameView keeps the scheduler's estimates for a belt's small frames apart from those for its windows.
const smallFrameView = "\x00belt"

// FindParts runs the detector of a recipe's belt on a small frame. The job names the recipe and its models as it would
// for a window, and counts towards its line's share. The errors are those of Inspect.
func (e *Engine) FindParts(ctx context.Context, job inspection.Job) (found inspection.BeltSighting, _ error) {
	if job.Recipe == nil || job.Recipe.Belt == nil {
		return found, fmt.Errorf("%w: %q is no recipe with a belt", inspection.ErrUnknownRecipe, job.Frame.Recipe)
	}
	_, err := e.fairness.judge(&job, func(standing schedule.Standing) (j inspection.Judgement, _ error) {
		whole, err := e.acquireInstance(job.Recipe, job.Model)
		if err != nil {
			return j, err
		}
		in := whole.beltFinder()
		opts := taskOptionsOf(&job)
		opts.Standing = standing
		opts.Source.View = smallFrameView
		task := newFrameTask(
			e,
			in,
			in.model.Dispatch(opts, batch.Reservation{}),
			&job.Frame,
			noReference,
		)
		if err := task.dispatcher.Do(ctx, opts, task); err != nil {
			return j, err
		}
		found = job.Recipe.Belt.Sight(task.facts, task.answer.Candidates)
		j.Timings = task.timings
		j.Device = task.dispatcher.Device()
		return j, nil
	})
	return found, err
}

// beltFinder returns a view of the instance that runs only the belt's detector. Releasing the view releases `in`.
func (in *instance) beltFinder() *instance {
	r := in.recipe
	detector := in.models[slices.Index(r.Models(), r.Belt.Detector)]
	return &instance{recipe: r.Belt.Finder(r.Name), model: detector, colour: detector.Specs[0].Colour, viewOf: in}
}

// checkBelt checks that a recipe's belt names a detector, and only classes that this detector has. The slice `sources`
// contains the recipe's models, in the order of Recipe.Models.
func checkBelt(r *inspection.Recipe, sources []*models.Model) error {
	if r.Belt == nil {
		return nil
	}
	m := sources[slices.Index(r.Models(), r.Belt.Detector)]
	drawsBoxes := m.Manifest.Task == models.TaskDetect || m.Manifest.Task == models.TaskSegment
	if !drawsBoxes || slices.ContainsFunc(m.Manifest.Inputs, models.Input.NeedsReference) {
		return fmt.Errorf("%w: belt.model: %s is no detector that works without a template: name such a detector",
			inspection.ErrInvalid, m.Ref.Label())
	}
	for _, class := range r.Belt.Classes {
		if !slices.Contains(m.Manifest.Labels, class) {
			return fmt.Errorf("%w: belt.classes: model %s has no class %q: choose from %s",
				inspection.ErrInvalid, m.Ref.Label(), class, strings.Join(m.Manifest.Labels, ", "))
		}
	}
	return nil
}
