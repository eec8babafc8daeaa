package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
)

// This file contains the steps that a frame takes whether it came in a stream or in a unary call.

// resolveJob determines a frame's job order, recipe, model, view and calibration, and notes its image in `repeats`. The
// frame's Capture must be set. An error means that the frame is not accepted. An unknown recipe is not an error, and
// leaves job.Recipe nil.
func (s *InspectionService) resolveJob(job *inspection.Job, repeats *frozen.History) error {
	f := &job.Frame
	order, orderUncertainty := s.deps.JobOrders.OrderAt(f.Key.Line, f.Key.Station, f.Capture, f.Recipe)
	// Record which job order applies to the frame. Job orders do not restrict a simulated frame that names its own
	// recipe.
	if !f.Simulated || f.Recipe == "" {
		job.OrderDoubt = orderUncertainty
		f.Capture.Order = max(order.Since, inspection.BeforeOrders)
	}
	order.Fill(f)
	f.Recipe = cmp.Or(f.Recipe, inspection.NoRecipe)
	if err := f.Validate(); err != nil && !errors.Is(err, inspection.ErrImage) {
		return err
	}

	var err error
	job.Recipe, job.Model, err = s.deps.Catalog.Resolve(f.Recipe)
	if err != nil && job.Recipe == nil && !errors.Is(err, inspection.ErrUnknownRecipe) {
		return fmt.Errorf("resolve recipe %q: %w", f.Recipe, err)
	}
	if err := checkSegments(f, job.Recipe); err != nil {
		return err
	}
	if views := job.Recipe.PartSpec().Views; f.View == "" && len(views) == 1 {
		f.View = views[0]
	}
	if job.WatchesRepeats() {
		job.Repeated, job.Sighting = repeats.Observe(f, frozen.FingerprintOf(f.Image))
		job.Repeated = job.Repeated && job.RefusesRepeats()
	}
	if stamp := s.deps.Stamp; stamp != nil {
		stamp(f, job.Recipe)
	}
	return nil
}

// runPipeline gives a job its priority and deadline, and has it judged and recorded. See Pipeline.Inspect for errors.
func (s *InspectionService) runPipeline(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
	f, recipe := &job.Frame, job.Recipe
	f.Image = s.fillImageSize(f.Image)
	if f.Simulated {
		job.Priority = inspection.PriorityBulk
	}
	budget := f.Budget
	if budget == 0 && recipe != nil {
		budget = recipe.Budget
	}
	if budget > 0 {
		job.Deadline = job.Received.Add(budget)
	}

	answer, err := s.deps.Pipeline.Inspect(ctx, job)
	if err == nil && s.deps.Statistics != nil {
		s.deps.Statistics.ObserveAnswer(job, answer)
	}
	return answer, err
}
