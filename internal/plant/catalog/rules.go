package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// releaseConditions says how changes to a recipe are tested before release. A change has to satisfy `rule`. The recipe
// also inherits the conditions of its predecessor, which `replaces` names.
type releaseConditions struct {
	rule     *inspection.ReleaseRule
	replaces string
	classes  []numberedClass // A change must not give the numbers of these classes another meaning.
}

// conditionsOf returns the Release and Replaces settings of the recipe in rev, or nil if the recipe is invalid. It
// caches the result, because parsing the recipe on every call would delay frames.
func (c *Catalog) conditionsOf(rev inspection.ConfigRevision) *releaseConditions {
	known, _ := c.releaseConditions.Load(rev.Digest)
	conditions, parsed := known.(*releaseConditions)
	if !parsed {
		if r, err := recipe.FromRevision(rev); err == nil {
			conditions = &releaseConditions{rule: r.Release, replaces: r.Replaces, classes: numberedClasses(r)}
		}
		c.releaseConditions.Store(rev.Digest, conditions)
	}
	return conditions
}

// lineage returns the named recipes and all recipes that they replace, directly or indirectly, in breadth-first order.
// It also returns the strictest of their release rules.
//
// Rolling back or retiring a recipe skips the release checks, so neither may weaken the rule. lineage therefore
// includes each recipe's revisions back to its last ordinary release.
func (c *Catalog) lineage(of ...string) (names []string, rule *inspection.ReleaseRule) {
	for ; len(of) > 0; of = of[1:] {
		if of[0] == "" || slices.Contains(names, of[0]) {
			continue
		}
		names = append(names, of[0])
		for _, rev := range slices.Backward(c.plant.History(inspection.RevisionRecipe, of[0])) {
			conditions := c.conditionsOf(rev)
			if conditions == nil {
				continue
			}
			rule = rule.Stricter(conditions.rule)
			of = append(of, conditions.replaces)
			if !rev.Rollback {
				break
			}
		}
	}
	return names, rule
}

// Predecessors implements testset.ReleaseRules.
func (c *Catalog) Predecessors(name string) []string {
	names, _ := c.lineage(name)
	return names[min(1, len(names)):]
}

// ProtectingRule implements testset.ReleaseRules.
func (c *Catalog) ProtectingRule(name string) (strictest *inspection.ReleaseRule) {
	for _, rev := range c.plant.AllActive(inspection.RevisionRecipe) {
		if names, rule := c.lineage(rev.Name); slices.Contains(names, name) {
			strictest = strictest.Stricter(rule)
		}
	}
	return strictest
}

// inherit looks up a draft recipe's predecessors and the release rule that it inherits, and sets e.Rule, e.Replaces and
// e.Drops. If the recipe names an unknown predecessor or forms a cycle, the error wraps inspection.ErrRefused.
func (c *Catalog) inherit(e *draft.Effect) error {
	r := e.Draft.Recipe
	names, rule := c.lineage(r.Name, r.Replaces)
	e.Rule = rule
	e.Replaces = names[1:]
	if r.Revision != 0 { // the recipe is unchanged; only its model changes
		return nil
	}
	if r.Replaces != "" && c.plant.Active(inspection.RevisionRecipe, r.Replaces).Number == 0 {
		return fmt.Errorf("%w: recipe %q replaces %q, which the plant has never had: correct the name, or remove it",
			inspection.ErrRefused, r.Name, r.Replaces)
	}
	kept, _ := c.lineage(r.Replaces)
	if slices.Contains(kept, r.Name) {
		return fmt.Errorf("%w: recipe %q replaces its own successor %q: remove that line",
			inspection.ErrRefused, r.Name, r.Replaces)
	}
	e.Drops = slices.DeleteFunc(slices.Clone(e.Replaces), func(name string) bool { return slices.Contains(kept, name) })
	return nil
}
