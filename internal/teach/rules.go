package teach

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// unnamedClass is the class that a model reports for a defect that it cannot classify.
const unnamedClass = "anomaly"

// rules returns the class rules that recipe r applies to p's model, keyed by inspection.ClassKey.
func (p product) rules(r *inspection.Recipe) map[string]inspection.ClassRule {
	rules := map[string]inspection.ClassRule{}
	for _, tool := range r.ModelTools() {
		if r.Tool(tool).Model != (inspection.ModelSelector{Name: p.model.Ref.Name}) {
			continue // The check has another model, or is pinned to one version.
		}
		for class, rule := range r.Tool(tool).Classes {
			rules[inspection.ClassKey(tool, class)] = rule
		}
	}
	return rules
}

// ruleChanges returns the threshold changes that the recipes need for a new model version:
//   - review_at becomes train.ProposedScore, the threshold to which the model's scores are scaled.
//   - A reject_at that equals review_at stays equal, because such a line has nobody who reviews.
//   - Any other reject_at becomes rejectAt, so that false calls are reviewed rather than scrapped.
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
				To:     inspection.Thresholds{ReviewAt: train.ProposedScore, RejectAt: rejectAt},
				Widen:  namesClasses && !coversAll && class == unnamedClass,
			}
			switch rule.RejectAt {
			case inspection.NeverReject:
				c.To.RejectAt = inspection.NeverReject
			case rule.ReviewAt:
				c.To.RejectAt = c.To.ReviewAt
			}
			if !rule.Ignore {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

// staleThresholds warns about recipes whose thresholds were tuned for a different model version. This happens when a
// model is uploaded or rolled back without its recipe. It is only a warning, because an error would prevent rolling
// back a bad version.
func (s *Service) staleThresholds() (warnings []inspection.Problem) {
	statuses := s.deps.Catalog.Recipes()
	for _, p := range s.products() {
		history := s.deps.Versions.Activations(p.model.Ref.Name)
		if len(history) == 0 {
			continue
		}
		last := slices.MaxFunc(history, func(a, b inspection.Activation) int { return a.Revision - b.Revision })
		changes := p.ruleChanges(inspection.NeverReject, false)
		for _, r := range statuses {
			tuned := slices.ContainsFunc(changes,
				func(c inspection.RuleChange) bool { return c.Recipe == r.Recipe.Name })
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

// addThresholds sets out.Changes and out.RejectNotes for recipe r. The thresholds of an earlier version do not fit the
// newly taught out.Model, because each version has its own scale.
func (s *Service) addThresholds(r *inspection.Recipe, out *Taught) error {
	m, err := s.deps.Models.Get(out.Model.Name, out.Model.Version)
	if err != nil || !isTaughtSurface(m) {
		return err
	}
	p := product{model: m, recipes: map[string]*inspection.Recipe{r.Name: r}}
	aboveGood := rejectAt(validationOf(m))
	out.Changes = p.ruleChanges(aboveGood, len(m.Manifest.Labels) > 1)
	out.RejectNotes = describeRejects(m, p.newRules(aboveGood, false))
	return nil
}

// validationOf returns the held-out scores from a version's manifest, with the images' files as their names.
func validationOf(m *models.Model) (v train.Validation) {
	for _, im := range m.Manifest.Training.Images {
		if im.HeldOutScore == 0 {
			continue
		}
		v.Scores = append(
			v.Scores,
			train.HeldOutScore{Name: im.File, Defective: im.Defective(), Score: im.HeldOutScore},
		)
		if im.Defective() {
			v.Defective++
		}
	}
	v.Labelled = v.Parts().BadParts >= train.MinDefects
	return v
}
