package learn

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/models"
)

// proposal returns the latest version that won against the active one and was never activated, or nil.
func (s *Service) proposal(p product) *models.Model {
	history := s.deps.Models.History(p.model.Ref.Name)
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

// nextVersion returns a version number above all that this node and the running peers have used.
func (s *Service) nextVersion(ctx context.Context, name string) string {
	highest := s.deps.Models.HighestVersion(name)
	if s.deps.Peers != nil {
		for _, refs := range s.deps.Peers.Versions(ctx, name) {
			for _, ref := range refs {
				n, _ := strconv.Atoi(ref.Version) // 0 for a broken one
				highest = max(highest, n)
			}
		}
	}
	return strconv.Itoa(highest + 1)
}

// install stores a version like a model push: atomically, and without activating it, even after a restart.
func (s *Service) install(name, version string, t worker.Trained, by string) (ref inspection.ModelRef, err error) {
	t.Training.By = by
	t.Training.At = time.Now().UTC().Format(time.RFC3339)
	if t.Files[models.ManifestFile], err = models.WithTraining(t.Files[models.ManifestFile], t.Training); err != nil {
		return ref, err
	}
	up, err := s.deps.Models.BeginUpload(name, version)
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
	ref, _, err = up.Commit()
	return ref, err
}

// Activate activates the proposal a.To of the product a.Model. It first checks the proposal against the decisions made
// since its training. The error wraps inspection.ErrRefused if the proposal is out of date.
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
	checked := map[inspection.ResultID]bool{}
	if err := s.recheck(ctx, p, m, checked); err != nil {
		return a, err
	}
	if err := s.distribute(ctx, m); err != nil {
		return a, err
	}
	if err := s.recheck(ctx, p, m, checked); err != nil { // the steps above can take minutes
		return a, err
	}
	if _, _, err := s.openProposal(a); err != nil { // somebody may have rolled back meanwhile
		return a, err
	}
	r := m.Manifest.Training.Comparison
	a.Reason = fmt.Sprintf(
		"learned from decisions: held-out false calls %d -> %d of %d, missed defects %d -> %d of %d",
		r.Active.FalseCalls,
		r.Candidate.FalseCalls,
		r.HeldOut.Good,
		r.Active.Missed,
		r.Candidate.Missed,
		r.HeldOut.Defective,
	)
	a, _, err = s.deps.Catalog.Activate(ctx, a)
	return a, err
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
func (s *Service) recheck(ctx context.Context, p product, m *models.Model, checked map[inspection.ResultID]bool) error {
	frames, err := s.decisions(ctx, p, m.Manifest.Training)
	if err != nil {
		return err
	}
	now := newPlan(m.Manifest.Training, frames, false)
	if now.retracted > 0 {
		return refusal(
			"the decisions on %d of its training images were withdrawn or contradicted: learn again",
			now.retracted,
		)
	}
	now.confirmed = slices.DeleteFunc(now.confirmed, func(f frame) bool {
		return checked[f.id]
	})
	for _, f := range now.confirmed {
		checked[f.id] = true
	}
	files, err := m.Contents()
	if err != nil {
		return err
	}
	after, err := s.judge(ctx, p, files, now.confirmed)
	if err != nil {
		return err
	}
	if files, err = p.model.Contents(); err != nil {
		return err
	}
	passing := slices.DeleteFunc(now.confirmed, func(f frame) bool {
		return after[f.id] != worker.Passed
	})
	before, err := s.judge(ctx, p, files, passing)
	if err != nil {
		return err
	}
	if ids := lostDefects(passing, before, after); len(ids) > 0 {
		return refusal(
			"it passes %d confirmed defects that version %s finds, such as result %s: "+
				"check those decisions, and learn again",
			len(ids),
			p.model.Ref.Version,
			ids[0],
		)
	}
	return nil
}

// distribute copies a version to the running nodes that lack it.
func (s *Service) distribute(ctx context.Context, m *models.Model) error {
	if s.deps.Peers == nil {
		return nil
	}
	var errs []error
	for node, refs := range s.deps.Peers.Versions(ctx, m.Ref.Name) {
		if slices.Contains(refs, m.Ref) {
			continue
		}
		files, err := m.Contents()
		if err != nil {
			return err
		}
		errs = append(errs, s.deps.Peers.CopyModel(ctx, node, m.Ref, files))
	}
	return errors.Join(errs...)
}

// Distribute copies the active versions that were taught on a node to the peers that lack them. A node that was offline
// during an activation answers with the fallback until it has the copy.
func (s *Service) Distribute(ctx context.Context) error {
	var errs []error
	for _, p := range s.products() {
		if p.model.Manifest.Training.By != "" {
			errs = append(errs, s.distribute(ctx, p.model))
		}
	}
	return errors.Join(errs...)
}
