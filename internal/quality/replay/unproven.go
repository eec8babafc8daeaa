package replay

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// The pause between calls of findProofs is proofPauseFactor times the duration of the last call, clamped to
	// [minProofPause, maxProofPause].
	proofPauseFactor             = 100
	minProofPause, maxProofPause = 2 * time.Second, time.Minute
	// These constants bound the search for proof that a recipe can find defects. proofReplays is how many of the
	// recipe's latest replays are read, and proofFrames how many of each bad challenge part's latest frames.
	proofReplays, proofFrames = 1000, 20
)

// unprovenRecipe is a recipe that has not yet shown that it can find defects (ADR 0177). To show this, it has to detect
// a hand-picked defect that was not in its training data. This applies separately to each tool that uses a model (ADR
// 0177).
type unprovenRecipe struct {
	inspection.RecipeStatus
	// tools names the recipe's tools that are still unproven. The name "" stands for the model of a recipe without
	// tools.
	tools  []string
	taught bool // taught is true if any entry of `tools` uses a model that Assay itself trained.
}

// namedTools returns the names of the unproven tools, which have not yet shown that they can find a defect. It returns
// nil if the recipe defines no tools.
func (u unprovenRecipe) namedTools() []string {
	if len(u.Recipe.Tools) == 0 {
		return nil
	}
	return u.tools
}

// proofKey returns a tool's key in Service.proven. A tool is proven once it has found a defect. It stays proven across
// model versions, because the release gate checks that a new version finds the same defects.
func proofKey(r inspection.RecipeStatus, tool string) [3]string {
	return [3]string{r.Recipe.Name, tool, r.Recipe.Tool(tool).Model.Name}
}

// unproven returns the recipes in which some tool has not yet been shown to find defects, sorted by name. It does not
// access the database.
func (s *Service) unproven() (all []unprovenRecipe) {
	withoutGoldenDefect := s.deps.Catalog.WithoutGoldenDefect()
	for _, r := range s.deps.Catalog.Recipes() {
		u := unprovenRecipe{RecipeStatus: r}
		for _, tool := range r.Recipe.ModelTools() {
			_, proven := s.proven.Load(proofKey(r, tool))
			proven = proven || r.Recipe.Finds(tool) // A finder leaves the defects to the check of its objects.
			taught := false
			selector := r.Recipe.Tool(tool).Model
			// If the model is available, check whether its manifest shows that it finds defects.
			if m, err := s.deps.Models.Get(selector.Name, selector.Version); err == nil {
				taught = len(m.TrainingImages()) > 0
				// A defect in the model's self-test images (its golden set) proves that it can find defects. This does
				// not apply to a taught model, whose self-test images were chosen automatically.
				foundGolden := !taught && !slices.Contains(withoutGoldenDefect, m.Ref)
				proven = proven || foundGolden || m.Manifest.Training.FoundHeldOut > 0
				// A classifier was cross-validated on each of its classes, and may have no failing class at all.
				proven = proven || m.Manifest.Sorts()
			}
			if !proven && (taught || r.Model.Name != "") {
				u.tools = append(u.tools, tool)
				u.taught = u.taught || taught
			}
		}
		if len(u.tools) > 0 {
			all = append(all, u)
		}
	}
	return all
}

func (s *Service) unprovenWarnings(context.Context) (warnings []inspection.Problem) {
	const format = "recipe %s is not yet tested with bad parts%s, so it may miss many defects: " +
		"put images of bad parts that a person chose into FOLDER/defect, " +
		"then run 'assay collection add %[1]s FOLDER' and 'assay replay %[1]s'"
	for _, u := range s.unproven() {
		with := ""
		if tools := u.namedTools(); tools != nil {
			with = " for tool " + strings.Join(tools, " or ")
		}
		warnings = append(warnings, inspection.Problemf("RECIPE_UNPROVEN",
			format, u.Recipe.Name, with).
			With("recipe", u.Recipe.Name))
	}
	return warnings
}

// watchProofs periodically searches the database for evidence that each recipe's tools can find defects, until ctx
// ends.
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
		for _, tool := range u.tools {
			found, err := s.provenByReplay(ctx, u.RecipeStatus, tool)
			if err == nil && !found {
				found, err = s.provenByChallengePart(ctx, u.RecipeStatus, tool)
			}
			if err != nil {
				return err
			}
			if found {
				s.proven.Store(proofKey(u.RecipeStatus, tool), true)
			}
		}
	}
	return nil
}

// provenByReplay reports whether a finished replay shows the tool finding a real defect in an uploaded image that was
// not used for training. A draft's results count only while that draft is the active recipe. provenByReplay protects
// the earliest such replay from deletion.
func (s *Service) provenByReplay(ctx context.Context, active inspection.RecipeStatus, tool string) (bool, error) {
	all, err := s.List(ctx, Query{Recipe: active.Recipe.Name, State: Done, Limit: proofReplays})
	finds := func(s Score) bool { return s.Escapes.Count < s.Escapes.Of }
	activeKey := Side{Recipe: active.Recipe.Ref(), Model: active.Model}.Key()
	for _, r := range slices.Backward(all) {
		byBaseline := r.Baseline.Model.Name == active.Model.Name && finds(r.Report.All.Baseline)
		byDraft := r.Draft.Key() == activeKey && finds(r.Report.All.Draft)
		if !byBaseline && !byDraft {
			continue
		}
		// Scan the images, because the report does not say which tool found the defect.
		for im, err := range s.Images(ctx, r.ID) {
			if err != nil {
				return false, err
			}
			if byBaseline && im.proves(im.Baseline, tool) || byDraft && im.proves(im.Draft, tool) {
				return true, s.Keep(ctx, r.ID)
			}
		}
	}
	return false, err
}

// proves reports whether, in judgement j, the named tool found the defect in im. This counts as proof that the tool
// works only if im is an independent defect. j may be nil.
func (im ReplayImage) proves(j *inspection.Judgement, tool string) bool {
	if j == nil || !im.isIndependentDefect() {
		return false
	}
	if parts, missed := im.KnownDefect().Misses(j); tool == "" {
		return j.Verdict != inspection.Undetermined && missed < parts
	}
	return slices.ContainsFunc(
		im.Finds(j),
		func(d inspection.Defect) bool { return d.Tool == tool && !j.IsAuxiliary(d) },
	)
}

// provenByChallengePart reports whether the tool has shown that it works, by finding a defect on a bad challenge part.
// It ignores challenge parts that the model was trained on, or that are meant for another tool.
func (s *Service) provenByChallengePart(
	ctx context.Context,
	active inspection.RecipeStatus,
	tool string,
) (bool, error) {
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
		ofTool := func(d inspection.Defect) bool { return d.Tool == tool && !j.IsAuxiliary(d) }
		return j.Model.Name == active.Model.Name && slices.ContainsFunc(j.Called(), ofTool) && !learned.HasResult(&r)
	}
	for _, m := range recipe.Challenge.Parts {
		ofOtherTool := func(g inspection.Region) bool { return g.Name == m.Region && g.Tool != "" && g.Tool != tool }
		if !m.Bad || slices.ContainsFunc(recipe.Regions, ofOtherTool) {
			continue
		}
		page, err := s.deps.Store.List(ctx, inspection.Query{Recipe: recipe.Name, Serial: m.Serial, Limit: proofFrames})
		if err != nil || slices.ContainsFunc(page.Results, called) {
			return err == nil, err
		}
	}
	return false, nil
}
