package catalog

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// This file has the preflight check, which every way of going live passes, and which needs no images. See ADR 0074.

const (
	cropRemedy = "teach the model again with this recipe, or go back to the recipe that belongs to the model " +
		"with 'assay recipes restore'"
	outdatedRemedy = "replace the tool, or choose a release in which it has been replaced"
)

// preflight is the outcome of the preflight check for all recipes that a draft affects.
type preflight struct {
	// GateResult has the objections that nobody can override, because good parts would not pass. Its notes warn the
	// person who undoes a release.
	draft.GateResult
	// blind lists the models that can stop no part, by recipe. The gate objects to them, and a person may override that,
	// for example to let a new model only collect scores.
	blind map[string][]inspection.Problem
}

// checkPreflight asks whether each taught model gets the crop that it has learned, whether a tool is outdated, and
// whether each model's check can stop a part. It ignores the faults that the active release already has.
func (c *Catalog) checkPreflight(ctx context.Context, r *releaseAttempt, effects []draft.Effect) (preflight, error) {
	out := preflight{blind: map[string][]inspection.Problem{}}
	for _, e := range effects {
		name := e.Draft.Recipe.Name
		about := func(p inspection.Problem) inspection.Problem {
			return p.Prefixed("recipe "+name+" ").With("recipe", name)
		}
		refuse := func(cause draft.ObjectionCause, remedy string, problems []inspection.Problem) {
			for _, p := range problems {
				out.Objections = append(out.Objections, draft.Objection{Problem: about(p), Recipe: name, Cause: cause})
				out.Remedy = cmp.Or(out.Remedy, remedy)
			}
		}
		crops, err := c.otherCrops(ctx, e)
		if err != nil {
			return out, err
		}
		blind := withoutKnownTools(c.blindModels(e.Draft), c.blindModels(e.Active))
		if c.restores(r, e) { // The line has run this state before, and the way back must stay open.
			for _, p := range slices.Concat(crops, blind) {
				out.Notes = append(out.Notes, about(p))
			}
		} else {
			refuse(draft.ObjectionOtherPreprocessing, cropRemedy, crops)
			out.blind[name] = blind
		}
		outdated := withoutKnownTools(outdatedTools(e.Draft.Recipe), outdatedTools(e.Active.Recipe))
		refuse(draft.ObjectionOutdatedTool, outdatedRemedy, outdated)
	}
	return out, nil
}

// refusePreflight keeps r as a draft, and returns the *draft.GateError for the objections of a preflight check.
func (c *Catalog) refusePreflight(ctx context.Context, r *releaseAttempt, failed preflight) error {
	if _, err := c.keep(ctx, r); err != nil {
		return err
	}
	refused := &draft.GateError{Draft: r.draft.ID, Remedy: failed.Remedy}
	for _, o := range failed.Objections {
		refused.Objections = append(refused.Objections, o.Text)
	}
	refused.Summaries = refused.Objections
	return cmp.Or[error](c.store.RefuseDraft(ctx, refused), refused)
}

// withoutKnownTools returns the problems of those tools that have no problem in `known`, sorted by the tool's name.
func withoutKnownTools(problems, known map[string]inspection.Problem) (added []inspection.Problem) {
	for _, tool := range slices.Sorted(maps.Keys(problems)) {
		if _, isKnown := known[tool]; !isKnown {
			added = append(added, problems[tool])
		}
	}
	return added
}

// outdatedTools returns a problem for each outdated tool, by the tool's name. The recipe may be nil.
func outdatedTools(r *inspection.Recipe) map[string]inspection.Problem {
	all := map[string]inspection.Problem{}
	for name, tool := range cmp.Or(r, &inspection.Recipe{}).Tools {
		if !tool.Outdated.IsZero() {
			all[name] = inspection.Problemf("GATE_OUTDATED_TOOL",
				"has the outdated tool %s: %s", name, tool.Outdated.Text).With("tool", name)
		}
	}
	return all
}

// blindModels returns a problem for each tool whose model can stop no part in one of its regions, by the tool's name.
// It skips a model that this node does not have, because the model's classes are then unknown.
func (c *Catalog) blindModels(s draft.ResolvedRecipe) map[string]inspection.Problem {
	all := map[string]inspection.Problem{}
	if s.Recipe == nil || s.Model == (inspection.ModelRef{}) {
		return all
	}
	for _, tool := range s.Recipe.ModelTools() {
		ref := s.Recipe.ModelOf(tool, s.Model)
		if m, err := c.models.Get(ref.Name, ref.Version); err == nil && isBlind(s.Recipe, tool, m) {
			where := ""
			if tool != "" {
				where = " in tool " + tool
			}
			all[tool] = inspection.Problemf(
				"GATE_BLIND_MODEL",
				"has a check that can stop no part, because no class of model %s%s can give FAIL or REVIEW, and nothing "+
					"checks its objects: give a class a threshold or an expected count, or remove the check",
				ref.Name,
				where,
			).
				With("model", ref.Name).With("tool", tool)
		}
	}
	return all
}

// isBlind reports whether a tool has a region in which its model m can neither give FAIL or REVIEW, nor sort into
// classes, nor hand its objects to another check. That other check is examined in its own right.
func isBlind(r *inspection.Recipe, name string, m *models.Model) bool {
	tool := r.Tool(name)
	if tool.Classifier != nil || len(tool.Classes) == 0 { // A tool without classes judges its model's output itself.
		return false
	}
	labels := slices.Clone(m.Manifest.Labels)
	for class, rule := range tool.Classes {
		// An anomaly model has no label for an expected object. See inspection.Presence.
		if rule.Expect != nil && m.Manifest.Task == models.TaskAnomaly {
			labels = append(labels, class)
		}
	}
	canStop := func(longestSide int) bool {
		return slices.ContainsFunc(labels, func(label string) bool {
			rule, _ := tool.Rule(label)
			return canStopPart(rule, m, longestSide)
		})
	}
	if name == "" {
		longestSide := 0
		for _, size := range r.Image.Size {
			longestSide = max(longestSide, size.Width, size.Height)
		}
		return !canStop(longestSide)
	}
	return slices.ContainsFunc(r.Regions, func(g inspection.Region) bool {
		checksObjects := func(other inspection.Region) bool { return other.Each != nil && other.Each.Of == g.Name }
		sortsObjects := g.Each != nil && m.Manifest.Task == models.TaskClassify
		return g.Tool == name && !sortsObjects && !slices.ContainsFunc(r.Regions, checksObjects) &&
			!canStop(max(g.Rect().Dx(), g.Rect().Dy()))
	})
}

// canStopPart reports whether a class with the given rule can give FAIL or REVIEW. longestSide is that of the area in
// which model m looks, in pixels, or 0 if it is unknown.
func canStopPart(rule inspection.ClassRule, m *models.Model, longestSide int) bool {
	if rule.Expect != nil {
		return *rule.Expect != inspection.Count{Max: inspection.NoMaximum}
	}
	// The score of a taught surface model approaches 1, but never reaches it.
	isOutOfReach := rule.ReviewAt >= 1 && m.Manifest.Task == models.TaskAnomaly && len(m.TrainingImages()) > 0
	const diagonal = 1.42 // A slanted defect can be this much longer than the area's side.
	isTooLarge := longestSide > 0 && rule.MinSizePx > diagonal*float64(longestSide)
	return !rule.Ignore && !isOutOfReach && !isTooLarge
}
