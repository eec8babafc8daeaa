package learn

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
)

// unnamedClass is the label of a defect that a taught model has no name for.
const unnamedClass = "anomaly"

// rules returns the class rules of a recipe that apply to the product's model, by inspection.ClassKey.
func (p product) rules(r *inspection.Recipe) map[string]inspection.ClassRule {
	rules := map[string]inspection.ClassRule{}
	for _, tool := range p.tools(r) {
		if r.Tool(tool).Model.Version != "" {
			continue // it keeps its version
		}
		for class, rule := range r.Tool(tool).Classes {
			rules[inspection.ClassKey(tool, class)] = rule
		}
	}
	return rules
}

// ruleChanges returns what the recipes need for a new version. Its threshold is in its graph, so review_at goes back to
// teach.ProposedScore. A rule that rejects keeps doing so, at rejectAt, or at review_at if it has no REVIEW band.
func (p product) ruleChanges(rejectAt float64, namesClasses bool) (changes []inspection.RuleChange) {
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
				c.To.RejectAt = teach.ProposedScore
			}
			if !rule.Ignore && (c.From != c.To || c.Widen) {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

// forNewVersion returns the product with copies of its recipes that call what a new version would call.
func (p product) forNewVersion() product {
	changes := p.ruleChanges(inspection.NeverReject, true)
	p.recipes = maps.Clone(p.recipes)
	for _, c := range changes {
		r := *p.recipes[c.Recipe]
		tool, class := r.SplitClassKey(c.Class)
		changed := r.Tool(tool)
		rules := maps.Clone(changed.Classes)
		if changed.Classes = rules; tool == "" {
			r.Classes = rules
		} else {
			r.Tools = maps.Clone(r.Tools)
			r.Tools[tool] = changed
		}
		rule := rules[class]
		rule.ReviewAt = c.To.ReviewAt
		rule.RejectAt = c.To.RejectAt
		if rules[class] = rule; c.Widen {
			rules["*"] = rule
		}
		p.recipes[c.Recipe] = &r
	}
	return p
}

// recipeEdit takes a recipe from one version's thresholds to another's. A model and a recipe cannot change in one
// step, so the interim text judges in between: it calls all that either would call, and rejects nothing.
type recipeEdit struct {
	recipe                   *inspection.Recipe
	original, interim, final []byte
	current                  []byte
	revision                 int // of current
}

// planEdits makes all texts, so that a recipe that cannot be edited stops an activation before it begins.
func (s *Service) planEdits(ctx context.Context, p product, changes []inspection.RuleChange) ([]*recipeEdit, error) {
	var edits []*recipeEdit
	for _, c := range changes {
		r := p.recipes[c.Recipe]
		if len(edits) == 0 || edits[len(edits)-1].recipe != r {
			_, text, err := s.deps.Catalog.Recipe(ctx, r.Name, r.Revision)
			if err != nil {
				return nil, err
			}
			original := []byte(text)
			edits = append(edits, &recipeEdit{r, original, original, original, original, r.Revision})
		}
		e := edits[len(edits)-1]
		interim := c
		if c.From != c.To {
			interim.To.ReviewAt = min(c.From.ReviewAt, c.To.ReviewAt)
			interim.To.RejectAt = inspection.NeverReject
		}
		var err error
		if e.interim, err = editRule(e.interim, interim); err == nil {
			e.final, err = editRule(e.final, c)
		}
		if err != nil {
			return nil, refusal(
				`recipe %s: %v: give it the one rule "*": {review_at: 0.5}, and learn again`,
				r.Name,
				err,
			)
		}
	}
	return edits, nil
}

func editRule(text []byte, c inspection.RuleChange) (_ []byte, err error) {
	if c.From != c.To {
		text, err = recipe.SetThresholds(text, c.Class, c.To)
	}
	if err == nil && c.Widen {
		text, err = recipe.WidenRule(text, c.Class)
	}
	return text, err
}

// applyEdit makes text the recipe's next revision. It fails if somebody else has made one since the last step.
func (s *Service) applyEdit(ctx context.Context, e *recipeEdit, text []byte, by, reason string) error {
	if bytes.Equal(text, e.current) {
		return nil
	}
	revision, _, err := s.deps.Catalog.ApplyRecipe(context.WithoutCancel(ctx), inspection.RecipeChange{
		YAML:      text,
		Templates: recipe.Templates(e.recipe),
		Base:      e.revision,
		By:        by,
		Reason:    reason,
	})
	if err != nil {
		return fmt.Errorf("change the thresholds of recipe %s: %w", e.recipe.Name, err)
	}
	e.current = text
	e.revision = revision.Number
	return nil
}

// withThresholds runs activate between the interim and the final texts. If it fails, the recipes get their old texts.
func (s *Service) withThresholds(
	ctx context.Context, a inspection.Activation, edits []*recipeEdit, activate func() error,
) (err error) {
	version := a.Model + "@" + a.To
	for _, e := range edits {
		if err == nil {
			err = s.applyEdit(ctx, e, e.interim, a.By, "thresholds that also suit "+version)
		}
	}
	if err == nil {
		err = activate()
	}
	// An activation may fail after it has taken effect.
	if m, getErr := s.deps.Models.Get(a.Model, ""); err != nil && getErr == nil && m.Ref.Version != a.To {
		for _, e := range edits {
			err = errors.Join(err, s.applyEdit(ctx, e, e.original, a.By, version+" was not activated"))
		}
		return err
	}
	for _, e := range edits {
		if editErr := s.applyEdit(ctx, e, e.final, a.By, "thresholds of "+version); editErr != nil {
			err = errors.Join(err, fmt.Errorf("%s is active, but check the recipe by hand: %w", version, editErr))
		}
	}
	return err
}

// staleThresholds warns of recipes with thresholds that were chosen before their model's active version came, which
// happens with 'assay models activate' and a rollback. Refusing those would block the way back from a bad version.
func (s *Service) staleThresholds() (warnings []string) {
	statuses := s.deps.Catalog.Recipes()
	for _, p := range s.products() {
		history := s.deps.Versions.Activations(p.model.Ref.Name, false)
		if len(history) == 0 {
			continue
		}
		last := slices.MaxFunc(history, func(a, b inspection.Activation) int { return a.Revision - b.Revision })
		changes := p.ruleChanges(inspection.NeverReject, false)
		for _, r := range statuses {
			tuned := slices.ContainsFunc(
				changes,
				func(c inspection.RuleChange) bool { return c.Recipe == r.Recipe.Name },
			)
			if tuned && last.From != "" && r.Revision.Number > 0 && r.Revision.At.Before(last.At) {
				warnings = append(warnings, fmt.Sprintf(
					"the thresholds of recipe %[1]s were set before %[2]s@%[3]s became active, whose own is 0.5: "+
						"check them with 'assay thresholds %[1]s', and save the recipe again",
					r.Recipe.Name, p.model.Ref.Name, p.model.Ref.Version))
			}
		}
	}
	return warnings
}
