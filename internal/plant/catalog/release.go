package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// Gate decides whether a change to a recipe or model may become active. See the implementation, release.Gate, for a
// description of the methods.
type Gate interface {
	Applies(ctx context.Context, effects []draft.Effect) (bool, error)
	Check(
		ctx context.Context,
		d draft.Draft,
		effects []draft.Effect,
		req draft.ReleaseRequest,
	) (draft.GateResult, error)
	DryRun(ctx context.Context, d draft.Draft, effects []draft.Effect) (draft.GateResult, error)
	Committed(ctx context.Context, result draft.GateResult) error
}

// SetGate sets the check that every recipe or model change must pass. It is separate from New because that check
// depends on the catalog. Call it before Run.
func (c *Catalog) SetGate(g Gate) { c.gate = g }

// commitAttempts is how many times to try committing a draft. A retry is needed if a recipe or model changes while the
// draft is being checked.
const commitAttempts = 5

// releaseAttempt tracks one attempt to activate a draft, which is a set of recipe and model changes.
type releaseAttempt struct {
	draft draft.Draft
	draft.ReleaseRequest
	rollback bool // rollback is true for a return to any earlier state.
	// subject is put before the reason in the audit log, as in "back to release 3: ".
	subject string
	// undoes is nil unless a rollback undoes just the latest release.
	undoes *undoneRelease
	// objection is what the RollbackCheck has found, and what the request overrides. It is zero if there is nothing.
	objection inspection.Problem
	// waits, if not nil, is called when the release is about to block for a long time. That happens before the draft is
	// tested on stored images, and again after the release is committed.
	waits func()

	turn   turn // turn records whether this release holds the semaphore for model activations.
	stored bool
	// bases contains the activations that this release replaces, keyed by model name.
	bases map[string]inspection.Activation
	// warnings says which nodes were not ready for a newly activated model version. It is keyed by model name.
	warnings map[string]string
}

func (r *releaseAttempt) act() inspection.ActivationKind {
	if r.undoes != nil {
		return inspection.ActivationRollback
	}
	return inspection.ActivationSet
}

func (r *releaseAttempt) activates(ref inspection.ModelRef) bool {
	base := r.bases[ref.Name]
	return base.To != ref.Version || base.Digest != ref.Digest
}

// answersForRisks reports whether release r must be blocked if the recipe of e has unsafe tool settings. It is true if
// r edits that recipe, except for:
//   - a rollback, which is urgent;
//   - the first revision loaded from a file, without which the line would have no recipe.
//
// The node's status warns about unsafe settings either way.
func (r *releaseAttempt) answersForRisks(e draft.Effect) bool {
	if r.rollback || e.Draft.Recipe.Digest == e.Active.Recipe.Ref().Digest {
		return false
	}
	return slices.ContainsFunc(r.draft.Recipes, func(proposed draft.Recipe) bool {
		firstFromFile := r.Unattended && proposed.Base == 0
		return proposed.Name == e.Draft.Recipe.Name && !firstFromFile
	})
}

func (r *releaseAttempt) beginWaiting() {
	if r.waits != nil {
		r.waits()
	}
}

// Release atomically makes a draft active on all nodes, and waits until this node has switched over. It returns the new
// revisions, one for each changed recipe and each activated model. There are none if everything was already active.
//
// The error is a *draft.GateError if the draft fails the release checks. Other errors wrap:
//   - ErrStale, if a recipe has changed since the draft was made
//   - ErrForbidden, if overriding the checks needs an admin
//   - ErrRefused, if the draft cannot be loaded
func (c *Catalog) Release(
	ctx context.Context,
	d draft.Draft,
	req draft.ReleaseRequest,
) ([]inspection.ConfigRevision, error) {
	if err := checkNotDiscarded(d); err != nil {
		return nil, err
	}
	if err := c.Sync(ctx); err != nil {
		return nil, err
	}
	return c.release(ctx, releaseAttempt{draft: d, ReleaseRequest: req})
}

// release checks and commits a draft. All recipe edits, model activations and rollbacks go through it. The caller must
// have called Sync.
func (c *Catalog) release(ctx context.Context, r releaseAttempt) (_ []inspection.ConfigRevision, err error) {
	ctx, cancel, err := c.untilShutdown(ctx)
	if err != nil {
		return nil, err
	}
	defer cancel()
	if err := c.begin(ctx, &r); err != nil {
		return nil, err
	}
	if err := c.ensureReason(ctx, &r); err != nil {
		return nil, err
	}
	// Reject a stale change early, before any model is loaded.
	if changes, err := c.changes(&r); err != nil || len(changes) == 0 && len(r.draft.Models) == 0 {
		return nil, err
	}
	effects, err := c.plan(r.draft)
	if err != nil {
		return nil, err
	}
	entries, err := c.prepareDraft(ctx, &r, effects)
	defer c.freeModels(entries)
	if err != nil {
		return nil, err
	}
	// Consult the gate before asking the other nodes to preload, so that they waste no work on a blocked draft.
	if _, err := c.consult(ctx, &r, effects); err != nil {
		return nil, err
	}
	// This check comes after the gate, so that the consent to its objection lifts none that the person has not seen.
	unload, err := c.checkRollback(ctx, &r, effects)
	defer unload()
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		c.preloadPeers(ctx, draft.ResolvedRecipe{Recipe: entry.recipe, Model: entry.model})
	}
	added, err := c.switchTo(ctx, &r)
	if err != nil {
		return nil, err
	}
	r.beginWaiting()
	for _, proposed := range r.draft.Recipes {
		// Wait until the recipe is in use. Returning earlier would free the entries, and their model would have to be
		// loaded again.
		c.awaitSwitch(ctx, proposed.Name)
	}
	return added, nil
}

// begin prepares to put a change into production. It fills in r, and fetches the template images and model files that
// the change needs.
func (c *Catalog) begin(ctx context.Context, r *releaseAttempt) (err error) {
	if r.draft, err = c.withData(ctx, r.draft); err != nil {
		return err
	}
	r.warnings = map[string]string{}
	r.bases = map[string]inspection.Activation{}
	for _, ref := range r.draft.Models {
		r.bases[ref.Name] = c.versions.registry.Active(ref.Name)
		if _, err := c.versions.registry.Obtain(ctx, ref.Name, ref.Version); err != nil {
			return err
		}
	}
	return nil
}

// changes returns the configuration changes that a release must commit. The error wraps inspection.ErrStale if the
// active revision is no longer the one that the author started from.
func (c *Catalog) changes(r *releaseAttempt) (all []inspection.ConfigChange, _ error) {
	for _, proposed := range r.draft.Recipes {
		change := inspection.ConfigChange{
			Kind:        inspection.RevisionRecipe,
			Name:        proposed.Name,
			Base:        proposed.Base,
			Digest:      proposed.Digest,
			Body:        proposed.Body,
			Attachments: proposed.Attachments,
			Author:      r.By,
			Reason:      r.Reason,
		}
		if err := change.Validate(); err != nil {
			return nil, err
		}
		active := c.plant.Active(change.Kind, change.Name)
		if active.Digest == change.Digest {
			continue
		}
		if err := change.CheckBase(active); err != nil {
			return nil, err
		}
		all = append(all, change)
	}
	for _, ref := range r.draft.Models {
		if !r.activates(ref) {
			continue
		}
		by := inspection.Activation{
			Act:     r.act(),
			By:      r.By,
			Reason:  r.Reason,
			Warning: r.warnings[ref.Name],
		}
		changes, err := c.versions.registry.ActivationChanges(r.bases[ref.Name], ref, by)
		if err != nil {
			return nil, err
		}
		all = append(all, changes...)
	}
	return all, nil
}

// prepareDraft checks that a draft works by loading the recipes that it edits, and every other working recipe that
// would switch to one of its model versions. It does nothing for a draft that only changes models, which
// Versions.warmAll checks instead. The caller must pass the result to freeModels, even on error.
func (c *Catalog) prepareDraft(
	ctx context.Context,
	r *releaseAttempt,
	effects []draft.Effect,
) (all []*recipeEntry, _ error) {
	if len(r.draft.Recipes) == 0 {
		return nil, nil
	}
	for _, e := range effects {
		name := e.Draft.Recipe.Name
		rev := c.plant.Active(inspection.RevisionRecipe, name)
		i := slices.IndexFunc(r.draft.Recipes, func(p draft.Recipe) bool { return p.Name == name })
		if i >= 0 {
			rev = r.draft.Recipes[i].Revision()
		} else if _, _, err := c.Resolve(name); err != nil && !errors.Is(err, errUnloaded) {
			continue
		}
		_ = c.obtain(ctx, e.Draft.Model) // the engine will report any model that is still missing
		n, err := c.newCandidate(ctx, rev)
		entry := &recipeEntry{candidate: n}
		switch {
		case err != nil:
			return all, err
		case len(r.draft.Models) == 0:
			entry.model, err = c.engine.Prepare(ctx, n.recipe)
		default:
			entry.model, err = c.engine.PrepareOn(ctx, n.recipe, e.Draft.Model.Version)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, inspection.ErrClosed) && !r.Unattended {
			c.log.Warn("a change of a recipe is refused", "recipe", name, "by", r.By, "error", err)
			err = fmt.Errorf("%w: it cannot judge, so nothing was changed: %w", inspection.ErrRefused, err)
		}
		if err != nil {
			return all, err
		}
		all = append(all, entry)
	}
	return all, nil
}

// toCheck returns the recipe changes that the release gate must check. A recipe needs no check if it is unchanged, or
// if a rollback only returns it to its previous state. Undoing a rollback is checked against the known defects, but it
// is exempt from the recipe's ReleaseRule.
func (c *Catalog) toCheck(r *releaseAttempt, effects []draft.Effect, pre preflight) (checked []draft.Effect) {
	for _, e := range effects {
		if c.restores(r, e) {
			e.Rule = nil
			e.Drops = nil
		}
		if r.answersForRisks(e) {
			e.Edited = true
			e.Risks = slices.DeleteFunc(e.Draft.Recipe.Risks(), func(p inspection.Problem) bool {
				return !e.Draft.Recipe.Tools[p.Params["tool"]].Outdated.IsZero() // The preflight check covers these.
			})
		}
		e.Needed = r.rollback || r.Unattended && e.Active.Recipe == nil
		e.BlindModels = pre.blind[e.Draft.Recipe.Name]
		if !e.Draft.Same(e.Active) && !c.skipsGate(r, e) {
			checked = append(checked, e)
		}
	}
	return checked
}

// consult asks the release gate whether r may go into production. If the gate needs to test r, consult first saves r as
// a draft, so that any node can run the test.
func (c *Catalog) consult(
	ctx context.Context,
	r *releaseAttempt,
	effects []draft.Effect,
) (none draft.GateResult, _ error) {
	pre, err := c.checkPreflight(ctx, r, effects)
	if err == nil && len(pre.Objections) > 0 {
		err = c.refusePreflight(ctx, r, pre)
	}
	if err != nil || c.gate == nil {
		return pre.GateResult, err
	}
	effects = c.toCheck(r, effects, pre)
	if applies, err := c.gate.Applies(ctx, effects); err != nil || !applies {
		return pre.GateResult, err
	}
	r.beginWaiting()
	// gate.Check is slow. Give up our turn first, so that other model activations, such as an urgent rollback, need not
	// wait for it.
	r.turn.end()
	stored, err := c.keep(ctx, r)
	if err != nil {
		return none, err
	}
	result, err := c.gate.Check(ctx, stored, effects, r.ReleaseRequest)
	if refused, ok := errors.AsType[*draft.GateError](err); ok {
		c.log.Warn("a change is kept as a draft", "draft", stored.ID, "by", r.By, "error", refused.Why())
		err = cmp.Or(c.store.RefuseDraft(ctx, refused), err)
	}
	result.Notes = append(result.Notes, pre.Notes...)
	return result, err
}

// keep saves r.draft if it is not stored yet, and returns the stored draft. It fails if the draft has since been
// discarded.
func (c *Catalog) keep(ctx context.Context, r *releaseAttempt) (draft.Draft, error) {
	if !r.stored {
		r.stored = true
		return c.save(ctx, r.draft, r.By, r.Reason)
	}
	d, err := c.Draft(ctx, r.draft.ID)
	return d, cmp.Or(err, checkNotDiscarded(d))
}

func checkNotDiscarded(d draft.Draft) error {
	if d.State != draft.Discarded {
		return nil
	}
	return fmt.Errorf("%w: %s has discarded draft %s: save it again", inspection.ErrRefused, d.ClosedBy, d.ID)
}

// switchTo loads the draft's model versions on all nodes, and then commits the draft.
func (c *Catalog) switchTo(ctx context.Context, r *releaseAttempt) (added []inspection.ConfigRevision, err error) {
	var warm []inspection.ModelRef
	if v := c.versions; len(r.draft.Models) > 0 {
		if err := r.turn.take(ctx, v); err != nil {
			return nil, err
		}
		defer r.turn.end()
		warm, err = v.warmAll(ctx, r)
		defer func() {
			for _, ref := range warm {
				v.discard(ref) // Free the preloaded version. This does nothing if the version is now in use.
			}
		}()
		if err != nil {
			return nil, err
		}
	}
	// Loading the models on the other nodes may have taken minutes. In that time, a recipe may have changed or a missed
	// defect may have been reported, so c.commit checks the draft again.
	for range commitAttempts {
		if added, err = c.commit(ctx, r, warm); !errors.Is(err, inspection.ErrStale) {
			break
		}
	}
	return added, err
}

// commit runs the release checks, and then writes the draft's revisions to the log. It fails with ErrStale if an
// affected recipe or model changes between the two steps.
func (c *Catalog) commit(
	ctx context.Context,
	r *releaseAttempt,
	warm []inspection.ModelRef,
) ([]inspection.ConfigRevision, error) {
	if err := c.Sync(ctx); err != nil {
		return nil, err
	}
	changes, err := c.changes(r)
	if err != nil {
		return nil, err
	}
	effects, err := c.plan(r.draft)
	if err != nil {
		return nil, err
	}
	result, err := c.consult(ctx, r, effects)
	if err == nil && !r.rollback {
		result = c.withRejectNotes(result, effects)
	}
	if err != nil {
		return nil, err
	}
	if v := c.versions; len(r.draft.Models) > 0 {
		if err := r.turn.take(ctx, v); err != nil {
			return nil, err
		}
		done, err := c.lockSwitch(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		for _, ref := range warm { // warm up again, in case recipes have changed meanwhile
			if err := v.warmUp(ctx, ref, c.outdatedEntries(ref)); err != nil {
				return nil, err
			}
		}
		defer v.follow()
		defer v.registry.Refresh()
	}
	if len(changes) == 0 {
		return nil, nil
	}
	for _, gap := range result.Unchecked {
		c.log.Warn("a change is not checked on all confirmed defects", "draft", r.draft.ID, "reason", gap.Text)
	}
	if !r.objection.IsZero() {
		result.Objections = append(result.Objections, draft.Objection{Problem: r.objection})
	}
	for i := range changes {
		changes[i].Draft = r.draft.ID
		changes[i].Rollback = r.rollback
		changes[i].Override = len(result.Objections)+len(result.Accepted) > 0
		changes[i].Detail = result.AuditDetail()
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	added, err := c.plant.SubmitIf(ctx, func() error { return c.checkUnchanged(r.draft, effects) }, changes...)
	if err == nil {
		c.deliverNotes(ctx, r, result)
	}
	return slices.DeleteFunc(added, func(rev inspection.ConfigRevision) bool {
		return rev.Kind == inspection.RevisionModel
	}), err
}

// deliverNotes tells the requester and the gate which notes a committed release has recorded. The requester also learns
// what a rollback may pass, because a request with an override was not refused first.
func (c *Catalog) deliverNotes(ctx context.Context, r *releaseAttempt, result draft.GateResult) {
	if r.OnNotes != nil {
		notes := append(slices.Clone(result.Notes), r.objection)
		r.OnNotes(slices.DeleteFunc(notes, inspection.Problem.IsZero))
	}
	if c.gate == nil {
		return
	}
	if err := c.gate.Committed(ctx, result); err != nil {
		c.log.Warn("the next release will repeat the notes of this release", "draft", r.draft.ID, "error", err)
	}
}

// checkUnchanged detects edits that were made while draft d was being checked. It computes d's effects on the recipes
// again, and returns inspection.ErrStale if they differ from the effects that were checked.
func (c *Catalog) checkUnchanged(d draft.Draft, checked []draft.Effect) error {
	now, err := c.plan(d)
	sameEffect := func(a, b draft.Effect) bool {
		return a.Draft.Same(b.Draft) && a.Active.Same(b.Active) && a.Active.Recipe.Ref() == b.Active.Recipe.Ref()
	}
	if err == nil && !slices.EqualFunc(now, checked, sameEffect) {
		err = fmt.Errorf("%w: a recipe or a model was changed during the check: try again", inspection.ErrStale)
	}
	return err
}
