package catalog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// RestoredRecipe is a recipe that a rollback is about to return to its previous release.
type RestoredRecipe struct {
	// Effect has the restored version as its Draft.
	Effect draft.Effect
	// FirstReleased is when the restored version first became active.
	FirstReleased time.Time
	// Load makes the restored version ready to judge frames on this node, until the rollback has ended.
	Load func(context.Context) (draft.ResolvedRecipe, error)
}

// RollbackCheck tries a rollback on the defects that were confirmed since, and returns the objection to which a person
// must consent. The objection is zero if there is none. See the implementation, rollback.Checker.Check.
type RollbackCheck func(ctx context.Context, restored []RestoredRecipe) inspection.Problem

// SetRollbackCheck sets the check of the rollbacks that skip the gate. Call it before Run.
func (c *Catalog) SetRollbackCheck(check RollbackCheck) { c.rollbackCheck = check }

// checkRollback runs the RollbackCheck on the recipes of r that skip the gate. If the check objects and r has no
// override, the error wraps inspection.ErrRefused.
//
// The caller must call unload, even on error. The models stay loaded until then, so that the rollback need not load
// them a second time.
func (c *Catalog) checkRollback(
	ctx context.Context,
	r *releaseAttempt,
	effects []draft.Effect,
) (unload func(), _ error) {
	var unloads []func()
	unload = func() {
		for _, free := range unloads {
			free()
		}
	}
	var restored []RestoredRecipe
	for _, e := range effects {
		if !c.skipsGate(r, e) || e.Draft.Same(e.Active) {
			continue
		}
		load := func(ctx context.Context) (draft.ResolvedRecipe, error) {
			loaded, free, err := c.Load(ctx, "", e.Draft.Recipe.Ref(), e.Draft.Model)
			if err == nil {
				unloads = append(unloads, free)
			}
			return loaded, err
		}
		restored = append(restored, RestoredRecipe{Effect: e, FirstReleased: c.firstReleased(e.Draft), Load: load})
	}
	if len(restored) == 0 || c.rollbackCheck == nil {
		return unload, nil
	}
	r.objection = c.rollbackCheck(ctx, restored)
	if ctx.Err() != nil || r.objection.IsZero() || r.Override {
		return unload, ctx.Err()
	}
	return unload, fmt.Errorf("%w, so nothing was changed: to go back anyway, add --override (override in the API)",
		&inspection.ProblemError{Kind: inspection.ErrRefused, Problem: r.objection})
}

// skipsGate reports whether e is a part of a rollback that the gate does not check. Undoing a rollback does pass the
// gate, because the reason for that rollback may have been an escape.
func (c *Catalog) skipsGate(r *releaseAttempt, e draft.Effect) bool {
	return c.restores(r, e) && !r.undoes.Rollback
}

// firstReleased returns when a recipe first became active with the same models, or the zero time if it never did.
func (c *Catalog) firstReleased(version draft.ResolvedRecipe) time.Time {
	releases := c.releases(version.Recipe.Name)
	first := slices.IndexFunc(releases, func(r draft.Release) bool {
		return r.Recipe.Digest == version.Recipe.Digest && c.resolveRelease(r).Same(version)
	})
	if first < 0 {
		return time.Time{}
	}
	return releases[first].Change.At
}
