package teach

import (
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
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
				From:   thresholdsOf(rule),
				To:     thresholdsFor(rule, rejectAt),
				Widen:  namesClasses && !coversAll && class == unnamedClass,
			}
			if !rule.Ignore {
				changes = append(changes, c)
			}
		}
	}
	return changes
}

func thresholdsOf(rule inspection.ClassRule) inspection.Thresholds {
	return inspection.Thresholds{ReviewAt: rule.ReviewAt, RejectAt: rule.RejectAt}
}

// thresholdsFor returns the thresholds that a rule gets with a new model version. See ruleChanges.
func thresholdsFor(rule inspection.ClassRule, rejectAt float64) inspection.Thresholds {
	switch rule.RejectAt {
	case inspection.NeverReject:
		rejectAt = inspection.NeverReject
	case rule.ReviewAt:
		rejectAt = train.ProposedScore
	}
	return inspection.Thresholds{ReviewAt: train.ProposedScore, RejectAt: rejectAt}
}

// StaleThresholds returns an objection for each tool to which e gives another taught surface model, while the tool keeps
// thresholds that teaching would have replaced. Each version scores on its own scale, so they mean something else there.
func (s *Service) StaleThresholds(e draft.Effect) (problems []inspection.Problem) {
	now, active := e.Draft.Recipe, e.Active.Recipe
	for _, tool := range now.ModelTools() {
		if active == nil || !slices.Contains(active.ModelTools(), tool) {
			continue
		}
		ref, old := now.ModelOf(tool, e.Draft.Model), active.ModelOf(tool, e.Active.Model)
		m, err := s.deps.Models.Get(ref.Name, ref.Version)
		if err != nil || ref == old || !isTaughtSurface(m) {
			continue
		}
		rules := now.Tool(tool).Classes
		for _, class := range slices.Sorted(maps.Keys(rules)) {
			kept := thresholdsOf(rules[class])
			was, _ := active.Tool(tool).Rule(class)
			fitting := thresholdsFor(rules[class], rejectAt(validationOf(m)))
			if rules[class].Ignore || kept != thresholdsOf(was) || kept == fitting {
				continue
			}
			p := inspection.Problemf("GATE_THRESHOLDS_STALE",
				"would judge model %s with thresholds that were set for %s (%s), but each version has its own scale, "+
					"and teaching gives this one %s", ref.Label(), old.Label(), describeThresholds(kept),
				describeThresholds(fitting))
			problems = append(problems, p.With("model", ref.Label()).With("active", old.Label()))
			break
		}
	}
	return problems
}

func describeThresholds(t inspection.Thresholds) string {
	if t.RejectAt == inspection.NeverReject {
		return fmt.Sprintf("review_at %g", t.ReviewAt)
	}
	return fmt.Sprintf("review_at %g and reject_at %g", t.ReviewAt, t.RejectAt)
}

// staleThresholds warns about active recipes whose thresholds were tuned for a different model version. This happens
// when a model is rolled back without its recipe, or when somebody has accepted the gate's objection.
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
