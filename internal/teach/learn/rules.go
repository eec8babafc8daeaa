package learn

import (
	"context"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/models"
)

// unnamedClass is the class that a model reports for a defect that it cannot classify.
const unnamedClass = "anomaly"

// rules returns the class rules that recipe r applies to p's model, keyed by inspection.ClassKey.
func (p product) rules(r *inspection.Recipe) map[string]inspection.ClassRule {
	rules := map[string]inspection.ClassRule{}
	for _, tool := range p.tools(r) {
		if r.Tool(tool).Model.Version != "" {
			continue // This check is pinned to one model version, so retraining does not affect it.
		}
		for class, rule := range r.Tool(tool).Classes {
			rules[inspection.ClassKey(tool, class)] = rule
		}
	}
	return rules
}

// lifted returns the product's lowest review threshold (review_at) if an engineer has raised it above the default. It
// returns 0 otherwise, or if that threshold is 1.
func (p product) lifted() float64 {
	lowest := 1.0
	for _, r := range p.recipes {
		for _, rule := range p.rules(r) {
			if !rule.Ignore {
				lowest = min(lowest, rule.ReviewAt)
			}
		}
	}
	if lowest <= teach.ProposedScore || lowest == 1 {
		return 0
	}
	return lowest
}

// ruleChanges returns the threshold changes that the recipes need for a new model version:
//   - review_at becomes teach.ProposedScore, the threshold to which the model's scores are scaled.
//   - A reject_at that equals review_at stays equal, because such a line has nobody who reviews.
//   - Any other reject_at becomes rejectAt, so that false calls are reviewed rather than scrapped.
//
// Tiled recipes keep their thresholds, because training cannot choose thresholds for them.
func (p product) ruleChanges(rejectAt float64, namesClasses bool) (changes []inspection.RuleChange) {
	for _, c := range p.newRules(rejectAt, namesClasses) {
		if c.From != c.To || c.Widen {
			changes = append(changes, c)
		}
	}
	return changes
}

// newRules is like ruleChanges, but also lists the rules that stay as they are.
func (p product) newRules(rejectAt float64, namesClasses bool) (changes []inspection.RuleChange) {
	for _, name := range p.recipeNames() {
		rules := p.rules(p.recipes[name])
		for _, key := range slices.Sorted(maps.Keys(rules)) {
			rule := rules[key]
			tool, class := p.recipes[name].SplitClassKey(key)
			_, coversAll := rules[inspection.ClassKey(tool, "*")]
			c := inspection.RuleChange{
				Recipe: name,
				Class:  key,
				From:   inspection.Thresholds{ReviewAt: rule.ReviewAt, RejectAt: rule.RejectAt},
				To:     inspection.Thresholds{ReviewAt: teach.ProposedScore, RejectAt: rejectAt},
				Widen:  namesClasses && !coversAll && class == unnamedClass,
			}
			switch rule.RejectAt {
			case inspection.NeverReject:
				c.To.RejectAt = inspection.NeverReject
			case rule.ReviewAt:
				c.To.RejectAt = c.To.ReviewAt
			}
			if p.tiled() {
				c.To = c.From
			}
			if !rule.Ignore {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

// draftOf saves a draft that contains both a new model version and its thresholds, so that they are released together.
func (s *Service) draftOf(
	ctx context.Context,
	p product,
	version string,
	changes []inspection.RuleChange,
	by string,
) (none draft.Draft, _ error) {
	req := draft.Request{
		Models: []inspection.ModelSelector{{Name: p.model.Ref.Name, Version: version}},
		By:     by,
		Reason: "learned from decisions",
	}
	for i, c := range changes {
		r := p.recipes[c.Recipe]
		if i == 0 || changes[i-1].Recipe != c.Recipe {
			_, text, err := s.deps.Catalog.Recipe(ctx, r.Name, r.Revision)
			if err != nil {
				return none, err
			}
			edit := inspection.RecipeChange{YAML: []byte(text), Templates: recipe.Templates(r), Base: r.Revision}
			req.Recipes = append(req.Recipes, edit)
		}
		edit := &req.Recipes[len(req.Recipes)-1]
		var err error
		if edit.YAML, err = recipe.ChangeRule(edit.YAML, c); err != nil {
			return none, refusal(
				`recipe %s: %v: give it the one rule "*": {review_at: 0.5}, and learn again`, r.Name, err)
		}
	}
	return s.deps.Catalog.SaveDraft(ctx, req)
}

// Proposed returns the threshold changes that recipe r needs for model version m. The changes come from the report that
// Learn stored for m, so there are none for a version that was trained elsewhere.
func (s *Service) Proposed(
	ctx context.Context,
	m inspection.ModelRef,
	r *inspection.Recipe,
) ([]inspection.RuleChange, error) {
	report, err := s.deps.Results.LearningReport(ctx, m)
	if err != nil || report == nil || !slices.Contains(r.Models(), inspection.ModelSelector{Name: m.Name}) {
		return nil, err
	}
	p := product{model: &models.Model{Ref: m}, recipes: map[string]*inspection.Recipe{r.Name: r}}
	return p.ruleChanges(report.RejectAt, len(report.Classes) > 0), nil
}

// staleThresholds warns about recipes whose thresholds were tuned for a different model version. This happens when a
// model is uploaded or rolled back without its recipe. It is only a warning, because an error would prevent rolling
// back a bad version.
func (s *Service) staleThresholds() (warnings []inspection.Problem) {
	statuses := s.deps.Catalog.Recipes()
	for _, p := range s.products() {
		history := s.deps.Versions.Activations(p.model.Ref.Name, false)
		if len(history) == 0 {
			continue
		}
		last := slices.MaxFunc(history, func(a, b inspection.Activation) int { return a.Revision - b.Revision })
		changes := p.ruleChanges(inspection.NeverReject, false)
		for _, r := range statuses {
			tuned := slices.ContainsFunc(changes,
				func(c inspection.RuleChange) bool { return c.Recipe == r.Recipe.Name })
			// ruleChanges ignores recipes that cut frames into tiles. Such a recipe counts as tuned if its thresholds
			// have been raised.
			tuned = tuned || p.tiled() && p.lifted() > 0 && p.recipes[r.Recipe.Name] != nil
			if tuned && last.From != "" && r.Revision.Number > 0 && r.Revision.At.Before(last.At) {
				warnings = append(warnings, inspection.Problemf(
					"THRESHOLDS_STALE",
					"the thresholds of recipe %[1]s were set before %[2]s@%[3]s became active, which expects 0.5: "+
						"check them with 'assay thresholds %[1]s', and save the recipe again",
					r.Recipe.Name, p.model.Ref.Name, p.model.Ref.Version).
					With("recipe", r.Recipe.Name))
			}
		}
	}
	return warnings
}
