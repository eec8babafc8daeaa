package catalog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// checkNumbers returns ErrRefused if draft d would give two recipes the same number. Numbers must be unique because a
// PLC selects recipes by number. `proposed` maps names to d's parsed recipes. Catalog.plan repeats the check atomically
// at commit time.
func (c *Catalog) checkNumbers(d draft.Draft, proposed map[string]*inspection.Recipe) error {
	owners := map[uint16]string{}
	for _, p := range d.Recipes {
		number := cmp.Or(proposed[p.Name], &inspection.Recipe{}).Number
		if other := owners[number]; other != "" {
			return numberTaken(number, p.Name, other)
		}
		if number != 0 {
			owners[number] = p.Name
		}
	}
	if len(owners) == 0 {
		return nil
	}
	for _, rev := range c.plant.AllActive(inspection.RevisionRecipe) {
		if slices.ContainsFunc(d.Recipes, func(p draft.Recipe) bool { return p.Name == rev.Name }) {
			continue
		}
		if r, err := recipe.FromRevision(rev); err == nil && owners[r.Number] != "" {
			return numberTaken(r.Number, owners[r.Number], r.Name)
		}
	}
	return nil
}

func numberTaken(number uint16, name, owner string) error {
	return fmt.Errorf("%w: recipe %q states number %d, which recipe %q has: give one of them another number",
		inspection.ErrRefused, name, number, owner)
}

// NameOfNumber returns the name of the recipe that a PLC selects with the given number. It searches the active recipes,
// and then the recipe files that are not active yet. It does not query the database. The error wraps ErrUnknownRecipe.
func (c *Catalog) NameOfNumber(number uint16) (string, error) {
	var names []string
	for _, rev := range c.plant.AllActive(inspection.RevisionRecipe) {
		r, _, _ := c.Resolve(rev.Name)
		if r == nil || r.Revision != rev.Number { // the catalog lacks this revision, so parse it here
			r, _ = recipe.FromRevision(rev)
		}
		if r != nil && r.Number == number {
			names = append(names, r.Name)
		}
	}
	if len(names) == 0 {
		names = c.pendingWithNumber(number)
	}
	switch len(names) {
	case 0:
		return "", fmt.Errorf("%w: none has number %d: see 'assay recipes'", inspection.ErrUnknownRecipe, number)
	case 1:
		return names[0], nil
	}
	// Several recipes have this number. That can happen after a database restore, which may merge recipe revisions
	// without checking for duplicates.
	return "", fmt.Errorf("%w: %q all have number %d: give each its own", inspection.ErrUnknownRecipe, names, number)
}

func (c *Catalog) pendingWithNumber(number uint16) (names []string) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for name, entry := range c.pending {
		if entry.recipe.Number == number {
			names = append(names, name)
		}
	}
	return names
}
