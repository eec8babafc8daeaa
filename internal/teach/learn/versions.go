package learn

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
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

// Activate releases the proposal a.To of the product a.Model, together with the thresholds of that version. The error
// wraps inspection.ErrRefused if the proposal is out of date, or if the gate objects.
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
	frames, err := s.decisions(ctx, p, m.Manifest.Training)
	if err != nil {
		return a, err
	}
	if n := newPlan(m.Manifest.Training, frames).retracted; n > 0 {
		return a, refusal("the decisions on %d of its training images were withdrawn or contradicted: learn again", n)
	}
	d, err := s.draftOf(ctx, p, a.To, r.Changes, a.By)
	if err != nil {
		return a, err
	}
	reason := fmt.Sprintf(
		"learned from decisions: held-out false calls %d -> %d of %d, missed defects %d -> %d of %d",
		r.Active.FalseCalls,
		r.Candidate.FalseCalls,
		r.HeldOut.Good,
		r.Active.Missed,
		r.Candidate.Missed,
		r.HeldOut.Defective,
	)
	if a.Reason != "" {
		reason += ": " + a.Reason
	} else if a.Override {
		return a, fmt.Errorf("%w: an override has no reason: say why it is made", inspection.ErrInvalid)
	}
	approval := inspection.Approval{By: a.By, Reason: reason, Override: a.Override}
	if _, err := s.deps.Catalog.Release(ctx, d, approval); err != nil {
		return a, err
	}
	return s.deps.Versions.Activations(a.Model, false)[0], nil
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
