package learn

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// proposal returns the latest version that won against the active one and was never activated, or nil.
func (s *Service) proposal(p product) *models.Model {
	history := s.deps.Versions.Activations(p.model.Ref.Name, false)
	for _, e := range slices.Backward(s.deps.Models.List()) {
		if e.Name != p.model.Ref.Name || e.Model == nil {
			continue
		}
		t := e.Model.Manifest.Training
		if t.BaseDigest == p.model.Ref.Digest && t.Comparison != nil && t.Comparison.Version == e.Version &&
			!slices.ContainsFunc(history, func(a inspection.Activation) bool {
				return a.To == e.Version
			}) {
			return e.Model
		}
	}
	return nil
}

// install adds version by.To of by.Model like a model push: atomically, and without activating it.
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
	up, err := s.deps.Versions.BeginUpload(by)
	if err != nil {
		return ref, err
	}
	defer func() { err = errors.Join(err, up.Close()) }()
	for path, data := range t.Files {
		if err := up.File(path, int64(len(data)), fmt.Sprintf("%x", sha256.Sum256(data))); err != nil {
			return ref, err
		}
		if _, err := up.Write(data); err != nil {
			return ref, err
		}
	}
	ref, _, err = up.Commit(ctx)
	return ref, err
}

// Activate activates the proposal a.To of the product a.Model, and gives its recipes the thresholds of that version. It
// first checks the proposal against the decisions made since its training. The error wraps inspection.ErrRefused if the
// proposal is out of date.
func (s *Service) Activate(ctx context.Context, a inspection.Activation) (inspection.Activation, error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return a, err
	}
	defer done()
	p, m, err := s.openProposal(a)
	if err != nil {
		return a, err
	}
	r := m.Manifest.Training.Comparison
	if !slices.Equal(p.ruleChanges(r.RejectAt, len(r.Classes) > 0), r.Changes) {
		return a, refusal("the thresholds of a recipe have changed since version %s was compared: learn again", a.To)
	}
	edits, err := s.planEdits(ctx, p, r.Changes)
	if err != nil {
		return a, err
	}
	checked := map[string]bool{}
	if err := s.recheck(ctx, p, m, checked); err != nil {
		return a, err
	}
	a.Reason = fmt.Sprintf(
		"learned from decisions: held-out false calls %d -> %d of %d, missed defects %d -> %d of %d",
		r.Active.FalseCalls,
		r.Candidate.FalseCalls,
		r.HeldOut.Good,
		r.Active.Missed,
		r.Candidate.Missed,
		r.HeldOut.Defective,
	)
	check := func() error { // the other nodes may have taken minutes
		if err := s.recheck(ctx, p, m, checked); err != nil {
			return err
		}
		now, _, err := s.openProposal(a) // somebody may have rolled back before the activation began
		if err == nil && !sameRevisions(p, now, edits) {
			err = refusal("a recipe was changed during the activation: activate again")
		}
		return err
	}
	activated := a
	err = s.withThresholds(ctx, a, edits, func() (err error) {
		activated, _, err = s.deps.Versions.ActivateIf(ctx, a, check)
		return err
	})
	return activated, err
}

// sameRevisions reports whether the recipes of now are those of before, except for the edits.
func sameRevisions(before, now product, edits []*recipeEdit) bool {
	return maps.EqualFunc(before.recipes, now.recipes, func(a, b *inspection.Recipe) bool {
		return a.Revision == b.Revision || slices.ContainsFunc(edits, func(e *recipeEdit) bool {
			return e.recipe == a && e.revision == b.Revision
		})
	})
}

func (s *Service) openProposal(a inspection.Activation) (product, *models.Model, error) {
	p, err := s.product(a.Model)
	if err != nil {
		return p, nil, err
	}
	m := s.proposal(p)
	if m == nil || m.Ref.Version != a.To {
		return p, nil, refusal(
			"version %s is not the proposal for the active version %s: learn again",
			a.To,
			p.model.Ref.Version,
		)
	}
	return p, m, nil
}

// recheck refuses a proposal that has retracted training images, or that passes a confirmed defect which the active
// version finds. It skips the frames in checked, and adds the others to it.
func (s *Service) recheck(ctx context.Context, p product, m *models.Model, checked map[string]bool) error {
	frames, err := s.decisions(ctx, p, m.Manifest.Training)
	if err != nil {
		return err
	}
	now := newPlan(m.Manifest.Training, frames)
	if now.retracted > 0 {
		return refusal(
			"the decisions on %d of its training images were withdrawn or contradicted: learn again",
			now.retracted,
		)
	}
	now.confirmed = slices.DeleteFunc(now.confirmed, func(f frame) bool {
		return checked[f.Key()]
	})
	for _, f := range now.confirmed {
		checked[f.Key()] = true
	}
	files, err := m.Contents()
	if err != nil {
		return err
	}
	after, err := s.judge(ctx, p.forNewVersion(), files, now.confirmed, s.image)
	if err != nil {
		return err
	}
	if files, err = p.model.Contents(); err != nil {
		return err
	}
	passing := slices.DeleteFunc(now.confirmed, func(f frame) bool {
		return !after[f.Key()].Passed()
	})
	before, err := s.judge(ctx, p, files, passing, s.image)
	if err != nil {
		return err
	}
	lost := slices.DeleteFunc(passing, func(f frame) bool {
		return before[f.Key()].Passed()
	})
	if len(lost) > 0 {
		return refusal(
			"it passes %d confirmed defects that version %s finds, such as result %s: "+
				"check those decisions, and learn again",
			len(lost),
			p.model.Ref.Version,
			lost[0].ID,
		)
	}
	return nil
}
