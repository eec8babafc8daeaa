package teach

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// UnacceptedWarnings returns the warnings that teaching has recorded in the model versions that e brings. A version
// that has been active has none, because its release has accepted them.
func (s *Service) UnacceptedWarnings(e draft.Effect) (problems []inspection.Problem) {
	for _, ref := range e.Draft.Model.Members() {
		m, err := s.deps.Models.Get(ref.Name, ref.Version)
		if err != nil || slices.Contains(e.Active.Model.Members(), ref) || s.wasActive(ref) {
			continue // The release itself reports a model that is missing.
		}
		warn := func(p inspection.Problem, ids []string) {
			if len(ids) > 0 {
				p.Text += ": " + abbreviatedList(ids)
				problems = append(problems, p.With("count", len(ids)).With("images", abbreviatedList(ids)))
			}
		}
		warn(inspection.Problemf("GATE_LEARNED_OUTLIERS",
			"would get model %s, which has learned outliers as good, so that parts like them would pass", ref.Label()),
			m.Manifest.Training.Outliers)
		warn(inspection.Problemf("GATE_MISSES_HELD_OUT",
			"would get model %s, which misses held-out defects that the active model found", ref.Label()),
			m.Manifest.Training.MissedHeldOut)
	}
	return problems
}

// removeAccepted removes the warnings that the request accepts from t, and reports whether t had any of them.
func (p Request) removeAccepted(t *models.Training) (changed bool) {
	if p.AcceptOutliers && len(t.Outliers) > 0 {
		t.Outliers = nil
		changed = true
	}
	if p.AcceptEscapes && len(t.MissedHeldOut) > 0 {
		t.MissedHeldOut = nil
		changed = true
	}
	return changed
}

// acceptWarnings returns a version of a model that lacks the warnings which the request accepts. That is `ref` itself,
// unless the request repeats a job in order to accept its warnings. A stored version never changes, so the model is
// then stored again as the next version.
func (s *Service) acceptWarnings(
	ctx context.Context,
	req Request,
	ref inspection.ModelRef,
) (inspection.ModelRef, error) {
	m, err := s.deps.Models.Get(ref.Name, ref.Version)
	if err != nil {
		return ref, err
	}
	trained := worker.Trained{Training: m.Manifest.Training}
	if !req.removeAccepted(&trained.Training) {
		return ref, nil
	}
	// The copy is a job too, so that a further repetition gets the same version.
	settings := []any{ref, req.AcceptOutliers, req.AcceptEscapes}
	out, err := s.jobs.do(ctx, req, settings, func(ctx context.Context) (out Taught, _ error) {
		done, err := s.acquireTrainingSlot(ctx)
		if err != nil {
			return out, err
		}
		defer done()
		if trained.Files, err = m.Contents(); err != nil {
			return out, err
		}
		out.Model, err = s.install(ctx, inspection.Activation{
			Model:  ref.Name,
			To:     s.deps.Versions.NextVersion(ref.Name),
			By:     req.By,
			Reason: fmt.Sprintf("the same model as %s, with the warnings of teaching accepted", ref.Label()),
		}, trained)
		return out, err
	})
	return out.Model, err
}
