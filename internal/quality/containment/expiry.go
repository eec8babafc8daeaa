package containment

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// Revisions is the plant's configuration. It is implemented by revisions.Log.
type Revisions interface {
	AllActive(kind inspection.RevisionKind) []inspection.ConfigRevision
	History(kind inspection.RevisionKind, name string) []inspection.ConfigRevision
}

// HoldExpiry puts the parts on hold that a check has passed against the expiry of the order `was`, which the order
// `now` has corrected. The interlock refuses those parts as soon as the call returns.
//
// It returns the ID of the containment, or "" if no recipe of the order verifies an expiry. There is only one
// containment for each corrected order, so a repeated call does not bring back holds that somebody has undone.
func (s *Service) HoldExpiry(ctx context.Context, was, now inspection.JobOrder) (id string, _ error) {
	scope := inspection.ContainmentScope{Line: was.Line, Station: was.Station, Lot: was.Lot, Expiry: was.Expiry}
	for _, active := range s.revisions.AllActive(inspection.RevisionRecipe) {
		history := s.revisions.History(active.Kind, active.Name)
		if !was.Contradicts(active.Name) && slices.ContainsFunc(history, verifiesExpiry) {
			scope.Recipes = append(scope.Recipes, active.Name)
		}
	}
	if len(scope.Recipes) == 0 {
		return "", nil
	}
	step := Step{By: cmp.Or(now.By, "job order"), At: s.store.WallClock().UTC()}
	step.Reason = fmt.Sprintf("the lot's expiry was corrected from %s to %s", was.Expiry, now.Expiry)
	scope.To = step.At
	if s.store.DB().Shared { // A node that is cut off from the database goes on with the earlier order.
		scope.To = scope.To.Add(LateFrameWindow)
	}
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %d %d", was.Line, was.Station, was.Count, was.Since))
	c := Containment{
		ID:            fmt.Sprintf("c-%x", digest[:4]),
		Scope:         scope,
		HoldsUnjudged: true,
		Created:       step,
		Applied:       step,
	}
	c, err := s.afterDecision(ctx, c.ID, s.store.CreateContainment(ctx, c))
	return c.ID, err
}

// AdmitExpiry must be called before a job order takes effect. If the order returns to an expiry that had been
// corrected, the containment of that expiry keeps its holds, but takes no parts that are inspected from now on.
func (s *Service) AdmitExpiry(ctx context.Context, o inspection.JobOrder) error {
	if o.Expiry == "" {
		return nil
	}
	all, err := s.store.ActiveContainments(ctx)
	now := s.store.WallClock().UTC()
	for _, c := range all {
		isSameLot := c.Scope.Line == o.Line && c.Scope.Station == o.Station && c.Scope.Lot == o.Lot
		if isSameLot && c.Scope.Expiry == o.Expiry && c.Scope.To.After(now) {
			c.Scope.To = now
			err = cmp.Or(err, s.store.setScope(ctx, c))
		}
	}
	return err
}

func verifiesExpiry(rev inspection.ConfigRevision) bool {
	if !bytes.Contains(rev.Body, []byte("date_from")) { // This saves parsing the whole history of every recipe.
		return false
	}
	r, err := recipe.FromRevision(rev)
	return err == nil && slices.ContainsFunc(slices.Collect(maps.Values(r.Tools)), inspection.Tool.VerifiesExpiry)
}

// listByExpiry lists the frames that a check has passed against the expiry of their job order. A frame whose date has
// failed is left out, because that part may show the right date, and must be able to pass when it is inspected again.
func (s *Service) listByExpiry(results []inspection.Result) (listed []Listing) {
	parsed := map[string]*inspection.Recipe{} // by digest
	for i := range results {
		r := &results[i]
		ref := r.Primary().Recipe
		if _, known := parsed[ref.Digest]; !known {
			parsed[ref.Digest] = s.parse(ref)
		}
		if hasPassedExpiry(r, parsed[ref.Digest]) {
			listed = append(listed, Listing{Result: r, Why: "passed with the expiry " + r.Frame.Expiry})
		}
	}
	return listed
}

// parse returns the revision of a recipe, or nil if this node cannot read it.
func (s *Service) parse(ref inspection.RecipeRef) *inspection.Recipe {
	for _, rev := range s.revisions.History(inspection.RevisionRecipe, ref.Name) {
		if rev.Digest == ref.Digest {
			r, _ := recipe.FromRevision(rev)
			return r
		}
	}
	return nil
}

// hasPassedExpiry reports whether the date in a frame has been accepted. That is also so if the frame has another
// defect, because an operator may yet clear that defect. The frame was judged with the recipe `by`, which may be nil.
func hasPassedExpiry(r *inspection.Result, by *inspection.Recipe) bool {
	passes := r.Effective.Verdict == inspection.Pass || r.Effective.Reason == inspection.ReasonContained
	if by == nil {
		return passes
	}
	if passes {
		verifies := func(g inspection.Region) bool { return by.Tools[g.Tool].VerifiesExpiry() }
		return slices.ContainsFunc(by.ToolRegions(r.Frame.View), verifies)
	}
	objectPasses := func(o inspection.ObjectResult) bool { return o.Verdict == inspection.Pass }
	return slices.ContainsFunc(r.MeasuredRegions(), func(g inspection.RegionResult) bool {
		// An unsure reading in REVIEW is decided against the wrong date.
		mayPass := g.Verdict == inspection.Pass || g.Verdict == inspection.Review
		return by.Tools[g.Tool].VerifiesExpiry() && (mayPass || slices.ContainsFunc(g.Objects, objectPasses))
	})
}
