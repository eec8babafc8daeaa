package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// releaseTerms is what one revision of a recipe says about later changes.
type releaseTerms struct {
	rule     *inspection.ReleaseRule
	replaces string
}

// termsOf returns nil for a revision without a recipe. It parses each once, because frames wait while the store asks.
func (c *Catalog) termsOf(rev inspection.Revision) *releaseTerms {
	known, _ := c.terms.Load(rev.Digest)
	terms, parsed := known.(*releaseTerms)
	if !parsed {
		if r, err := recipe.FromRevision(rev); err == nil {
			terms = &releaseTerms{rule: r.Release, replaces: r.Replaces}
		}
		c.terms.Store(rev.Digest, terms)
	}
	return terms
}

// lineage returns some recipes and all that they replace, breadth first, with the strictest of their rules. A rollback
// and a retirement do not pass the gate, so they end no terms: those stay in force until the next release.
func (c *Catalog) lineage(of ...string) (names []string, rule *inspection.ReleaseRule) {
	for ; len(of) > 0; of = of[1:] {
		if of[0] == "" || slices.Contains(names, of[0]) {
			continue
		}
		names = append(names, of[0])
		for _, rev := range slices.Backward(c.plant.History(inspection.RevisionRecipe, of[0])) {
			terms := c.termsOf(rev)
			if terms == nil {
				continue
			}
			rule = rule.Stricter(terms.rule)
			of = append(of, terms.replaces)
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

// Protects implements testset.ReleaseRules.
func (c *Catalog) Protects(name string) bool {
	return slices.ContainsFunc(c.plant.AllActive(inspection.RevisionRecipe), func(rev inspection.Revision) bool {
		names, rule := c.lineage(rev.Name)
		return rule != nil && slices.Contains(names, name)
	})
}

// inherit gives an effect its rule and its predecessors. The error wraps inspection.ErrRefused.
func (c *Catalog) inherit(e *draft.Effect) error {
	r := e.Draft.Recipe
	names, rule := c.lineage(r.Name, r.Replaces)
	e.Rule = rule
	e.Replaces = names[1:]
	if r.Revision != 0 { // only its model changes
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
