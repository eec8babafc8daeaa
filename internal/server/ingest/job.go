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
	order, known, doubt := s.orderOf(f)
	// Record which job order applies to the frame. Job orders do not restrict a simulated frame that names its own
	// recipe.
	if !f.Simulated || f.Recipe == "" {
		job.OrderDoubt = doubt
		f.Capture.Order = max(known, inspection.BeforeOrders)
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

// orderOf returns the job order to which a frame or a lost frame belongs. That is the order of its own time, which for a
// watched file is its date, and for a belt's part is when it came into view. `known` is the value for Capture.Order.
func (s *InspectionService) orderOf(
	f *inspection.Frame,
) (order inspection.JobOrder, known inspection.Instant, doubt string) {
	c := f.Capture
	latest, latestDoubt := s.deps.JobOrders.OrderAt(f.Key.Line, f.Key.Station, c, f.Recipe)
	if c.Waited == 0 && f.InView == 0 {
		return latest, latest.Since, latestDoubt
	}
	c.Age = min(c.Age+c.Waited+min(max(f.InView, 0), inspection.MaxAge), inspection.MaxAge)
	c.Uncertainty -= c.Waited
	order, doubt = s.deps.JobOrders.OrderAt(f.Key.Line, f.Key.Station, c, f.Recipe)
	if c.Waited > 0 && !c.WaitConfirmed {
		doubt = latestDoubt
		if doubt == "" && !order.BooksLike(latest) {
			doubt = "the image may have been taken before or after the last changeover: measure the part again"
		}
	}
	return order, latest.Since, doubt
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
