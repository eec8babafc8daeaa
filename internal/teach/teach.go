package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Teach trains the model req.Name from scratch, on the images of a product's collection, and stores the new version
// without activating it. The model learns the regions that recipe r gives it, and r need not be saved yet. If r is nil,
// the product is new, and the result includes its first recipe.
//
// Errors wrap inspection.ErrInvalid, ErrExists or ErrRefused. For example, Teach refuses to train a model that was
// imported, or that another recipe also uses.
func (s *Service) Teach(ctx context.Context, r *inspection.Recipe, req Request) (none Taught, _ error) {
	isNew := r == nil
	var kind modelKind = newProduct{}
	if isNew {
		r = &inspection.Recipe{Name: req.Name}
	} else {
		kind = kindOf(r, req.Name)
	}
	if err := cmp.Or(validate(req), kind.check(s, r, req)); err != nil {
		return none, err
	}
	if err := kind.inherit(s, r, &req); err != nil {
		return none, err
	}
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	if err != nil {
		return none, err
	}
	items, notNamed, err := req.restrict(items)
	if err != nil {
		return none, err
	}
	leftOut, err := s.withCollection(ctx, kind, r, &req, items, s.replacedVersions(req))
	if err != nil {
		return none, err
	}
	if err := kind.checkEnough(req); err != nil {
		return none, withOmissions(err, leftOut)
	}
	req.items = inTeachingOrder(req.items)
	out, err := s.jobs.do(ctx, req, recipeSettings(r, isNew, req), func(ctx context.Context) (Taught, error) {
		return s.trainAndStore(ctx, kind, r, req)
	})
	if errors.Is(err, inspection.ErrInvalid) {
		return out, withOmissions(err, leftOut)
	}
	out.Notes = slices.Concat(out.Notes, leftOut, notNamed)
	if err != nil || req.DryRun || isNew {
		return out, err
	}
	if out.Model, err = s.acceptWarnings(ctx, req, out.Model); err != nil {
		return out, err
	}
	err = s.addThresholds(r, &out)
	return out, err
}

// withOmissions adds the notes on the images that were left out to an error, because they may explain why images are
// lacking.
func withOmissions(err error, notes []string) error {
	if len(notes) == 0 {
		return err
	}
	return fmt.Errorf("%w. %s", err, strings.Join(notes, ". "))
}

// replacedVersions returns the versions whose examples the new version must not drop silently. These are the one in
// production, and the one on which the request builds.
func (s *Service) replacedVersions(req Request) (versions []*models.Model) {
	if p, ok := s.product(req.Name); ok {
		versions = append(versions, p.model)
	}
	if req.Base != nil && (versions == nil || versions[0].Ref != req.Base.Ref) {
		versions = append(versions, req.Base)
	}
	return versions
}

func (s *Service) trainAndStore(
	ctx context.Context,
	kind modelKind,
	r *inspection.Recipe,
	req Request,
) (none Taught, _ error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return none, err
	}
	defer done()
	out, trained, err := kind.train(ctx, s, r, req)
	for _, it := range req.items {
		out.Items = append(out.Items, it.ID)
	}
	if err != nil || req.DryRun {
		return out, err
	}
	out.Frames = trained.Frames
	out.Report = new(trained.Report) // The copy keeps the cached job from holding on to the model's files.
	trained.Training.Outliers = out.Outliers
	trained.Training.MissedHeldOut = out.Comparison.GetMissedHeldOut()
	req.removeAccepted(&trained.Training)
	if err := recordCrops(&trained.Training, r, req.Name, out); err != nil {
		return none, err
	}
	out.Model, err = s.install(ctx, inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Reason: fmt.Sprintf("taught for recipe %s from %d images", r.Name, len(req.items)),
	}, trained)
	if err == nil && out.Comparison != nil {
		out.Comparison.InReview, err = s.sendToReview(ctx, r.Name, out.Model, out.suspects)
	}
	out.suspects = nil
	return out, err
}

// regionsOf returns the names of the regions that a model inspects in a view. If the recipe runs its model on the whole
// frame, the result is a single "".
func regionsOf(r *inspection.Recipe, model, view string) (names []string) {
	if len(r.Tools) == 0 {
		return []string{""}
	}
	for _, g := range r.ToolRegions(view) {
		if r.Tools[g.Tool].Model.Name == model {
			names = append(names, g.Name)
		}
	}
	return names
}
