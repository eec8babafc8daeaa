package replay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// The pause between two searches for proofs grows with the time that one takes.
	proofPauseFactor             = 100
	minProofPause, maxProofPause = 2 * time.Second, time.Minute
	// A search reads so many of the latest replays of a recipe, and frames of a master.
	proofReplays, proofFrames = 1000, 20
)

// unprovenRecipe has a model, and has never found an independent defect (ADR 0093).
type unprovenRecipe struct {
	inspection.RecipeStatus
	taught bool
}

// proofKey leaves out the versions: the gate keeps a later one from losing what an earlier one found.
func proofKey(r inspection.RecipeStatus) [2]string { return [2]string{r.Recipe.Name, r.Model.Name} }

// unproven lists such recipes by name. It does not wait for the database.
func (s *Service) unproven() (all []unprovenRecipe) {
	withoutGoldenDefect := s.deps.Catalog.WithoutGoldenDefect()
	for _, r := range s.deps.Catalog.Recipes() {
		u := unprovenRecipe{RecipeStatus: r}
		var foundHeldOut, foundGolden bool
		for _, selector := range r.Recipe.Models() {
			if m, err := s.deps.Models.Get(selector.Name, selector.Version); err == nil { // else it has found nothing
				u.taught = u.taught || len(m.TrainingImages()) > 0
				foundHeldOut = foundHeldOut || m.Manifest.Training.FoundHeldOut > 0
				foundGolden = foundGolden || !slices.Contains(withoutGoldenDefect, m.Ref)
			}
		}
		_, proven := s.proven.Load(proofKey(r))
		// No person has chosen the golden set of a taught model.
		proven = proven || foundHeldOut || foundGolden && !u.taught
		if !proven && (u.taught || r.Model.Name != "") {
			all = append(all, u)
		}
	}
	return all
}

func (s *Service) unprovenWarnings(context.Context) (warnings []string) {
	for _, u := range s.unproven() {
		warnings = append(
			warnings,
			fmt.Sprintf("recipe %s has never found an independent defect, so it may miss many: "+
				"put images of bad parts that a person chose into FOLDER/defect, "+
				"then run 'assay testsets add %[1]s FOLDER' and 'assay replay %[1]s'", u.Recipe.Name),
		)
	}
	return warnings
}

// watchProofs keeps unproven up to date with the record until ctx ends.
func (s *Service) watchProofs(ctx context.Context) {
	failing := false
	for {
		start := time.Now()
		err := inspection.CatchPanic(func() error { return s.findProofs(ctx) })
		if err != nil && !failing && ctx.Err() == nil {
			s.deps.Log.WarnContext(ctx, "the record cannot be searched for independent defects", "error", err)
		}
		failing = err != nil
		if !syncutil.Sleep(ctx, min(max(proofPauseFactor*time.Since(start), minProofPause), maxProofPause)) {
			return
		}
	}
}

func (s *Service) findProofs(ctx context.Context) error {
	for _, u := range s.unproven() {
		if !u.Ready {
			continue
		}
		found, err := s.provenByReplay(ctx, u.RecipeStatus)
		if err == nil && !found {
			found, err = s.provenByMaster(ctx, u.RecipeStatus)
		}
		if err != nil {
			return err
		}
		if found {
			s.proven.Store(proofKey(u.RecipeStatus), true)
		}
	}
	return nil
}

// provenByReplay reports whether a recipe has found an independent defect in a replay, and keeps the first such replay.
// A draft counts only once it is active.
func (s *Service) provenByReplay(ctx context.Context, active inspection.RecipeStatus) (bool, error) {
	all, err := s.List(ctx, Query{Recipe: active.Recipe.Name, State: Done, Limit: proofReplays})
	finds := func(s Score) bool { return s.Escapes.Count < s.Escapes.Of }
	activeKey := Side{Recipe: active.Recipe.Ref(), Model: active.Model}.Key()
	for _, r := range slices.Backward(all) {
		if r.Baseline.Model.Name == active.Model.Name && finds(r.Report.All.Baseline) ||
			r.Draft.Key() == activeKey && finds(r.Report.All.Draft) {
			return true, s.Keep(ctx, r.ID)
		}
	}
	return false, err
}

// provenByMaster reports whether a recipe's model has called a bad master part that it has not learned.
func (s *Service) provenByMaster(ctx context.Context, active inspection.RecipeStatus) (bool, error) {
	recipe := active.Recipe
	if recipe.Challenge == nil {
		return false, nil
	}
	learned, err := LearnedBy(s.deps.Models, active.Model)
	if err != nil {
		return false, err
	}
	called := func(r inspection.Result) bool {
		j := r.Primary()
		return j.Model.Name == active.Model.Name && slices.ContainsFunc(j.Called(), recipe.IsScored) &&
			!learned.HasResult(&r)
	}
	for _, m := range recipe.Challenge.Masters {
		if !m.Bad {
			continue
		}
		page, err := s.deps.Store.List(ctx, inspection.Query{Recipe: recipe.Name, Serial: m.Serial, Limit: proofFrames})
		if err != nil || slices.ContainsFunc(page.Results, called) {
			return err == nil, err
		}
	}
	return false, nil
}
