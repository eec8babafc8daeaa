package learn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// proposal returns the model version that is waiting to be activated for p, and its training report, or nils if there
// is none. Such a version was retrained from the current one, was found to be an improvement, and has never been
// active.
func (s *Service) proposal(ctx context.Context, p product) (*models.Model, *Report, error) {
	history := s.deps.Versions.Activations(p.model.Ref.Name, false)
	for _, e := range slices.Backward(s.deps.Models.List()) {
		activated := func(a inspection.Activation) bool { return a.To == e.Version }
		otherBase := e.Model == nil || e.Model.Manifest.Training.BaseDigest != p.model.Ref.Digest
		if e.Name != p.model.Ref.Name || otherBase || slices.ContainsFunc(history, activated) {
			continue
		}
		if r, err := s.deps.Results.LearningReport(ctx, e.Model.Ref); err != nil || r != nil && r.Version == e.Version {
			return e.Model, r, err
		}
	}
	return nil, nil, nil
}

// withdraw removes model version m, and discards its draft if draftID is set. It continues even if ctx is cancelled.
// Errors are only logged, because a leftover version is inactive and harmless.
func (s *Service) withdraw(ctx context.Context, m inspection.ModelRef, draftID, by, reason string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	var errDraft error
	if draftID != "" {
		_, errDraft = s.deps.Catalog.DiscardDraft(ctx, draftID, by, reason)
	}
	change := inspection.Activation{Model: m.Name, To: m.Version, By: by, Reason: reason}
	err := s.deps.Versions.RemoveModel(ctx, change)
	// Removal is refused while a comparison still has the version loaded, so keep retrying.
	for errors.Is(err, inspection.ErrRefused) && syncutil.Sleep(ctx, 50*time.Millisecond) {
		err = s.deps.Versions.RemoveModel(ctx, change)
	}
	if err = errors.Join(errDraft, err); err != nil {
		s.deps.Log.WarnContext(ctx, "cannot remove an unused learned version", "model", m.Label(), "error", err)
	}
}

// install atomically stores a trained model, without activating it. The model's name is by.Model, and its version is
// by.To.
func (s *Service) install(
	ctx context.Context,
	by inspection.Activation,
	t worker.Trained,
) (ref inspection.ModelRef, err error) {
	t.Training.By = by.By
	t.Training.At = time.Now().UTC().Format(time.RFC3339)
	if t.Files[models.ManifestFile], err = models.WithTraining(t.Files[models.ManifestFile], t.Training); err != nil {
		return ref, err
	}
	return s.addVersion(ctx, by, t.Files)
}

func (s *Service) addVersion(
	ctx context.Context,
	by inspection.Activation,
	files map[string][]byte,
) (ref inspection.ModelRef, err error) {
	up, err := s.deps.Versions.BeginUpload(by)
	if err != nil {
		return ref, err
	}
	defer func() { err = errors.Join(err, up.Close()) }()
	for path, data := range files {
		if err := models.WriteFile(up, path, data); err != nil {
			return ref, err
		}
	}
	ref, _, err = up.Commit(ctx)
	return ref, err
}

// Activate puts the retrained version a.To of a.Model into production, together with its threshold changes. The error
// wraps inspection.ErrRefused if the version's learning report is out of date, or if the release gate blocks the
// version.
func (s *Service) Activate(ctx context.Context, a inspection.Activation) (inspection.Activation, error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return a, err
	}
	defer done()
	p, err := s.product(a.Model)
	if err != nil {
		return a, err
	}
	m, r, err := s.proposal(ctx, p)
	if err != nil {
		return a, err
	}
	if m == nil || m.Ref.Version != a.To {
		return a, refusal("version %s is not the proposal for the active version %s: learn again",
			a.To, p.model.Ref.Version)
	}
	if !slices.Equal(p.ruleChanges(r.RejectAt, len(r.Classes) > 0), r.Changes) {
		return a, refusal("the thresholds of a recipe have changed since version %s was compared: learn again", a.To)
	}
	if err := s.checkTraining(ctx, p, m.Manifest.Training); err != nil {
		return a, err
	}
	d, err := s.draftOf(ctx, p, a.To, r.Changes, a.By)
	if err != nil {
		return a, err
	}
	reason := fmt.Sprintf("learned from decisions: held-out false calls %d -> %d of %d, missed defects %d -> %d of %d",
		r.Active.FalseCalls, r.Candidate.FalseCalls, r.HeldOut.Good, r.Active.Missed, r.Candidate.Missed,
		r.HeldOut.Defective)
	if a.Reason != "" {
		reason += ": " + a.Reason
	} else if a.Override {
		return a, fmt.Errorf("%w: an override has no reason: say why it is made", inspection.ErrInvalid)
	}
	request := draft.ReleaseRequest{By: a.By, Reason: reason, Override: a.Override}
	if _, err := s.deps.Catalog.Release(ctx, d, request); err != nil {
		return a, err
	}
	return s.deps.Versions.Activations(a.Model, false)[0], nil
}

// checkTraining refuses a proposal with a training image that could no longer be learned today.
func (s *Service) checkTraining(ctx context.Context, p product, t models.Training) error {
	frames, err := s.decisions(ctx, p, t)
	if err != nil {
		return err
	}
	bad, err := s.applyBadLabels(ctx, p, t, frames)
	if err != nil {
		return err
	}
	if n := newPlanWithout(bad, t, frames).retracted; n > 0 {
		return refusal("the decisions on %d of its training images were withdrawn or contradicted: learn again", n)
	}
	reserved, err := s.markReserved(ctx, nil, p.recipeNames()...)
	if slices.ContainsFunc(t.Images, func(im models.TrainingImage) bool { return hasAny(reserved, TrainingKeys(im)) }) {
		return refusal("one of its training images has since been reserved for testing: learn again")
	}
	return err
}
