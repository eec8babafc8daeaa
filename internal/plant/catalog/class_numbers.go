package catalog

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// numberedClass is a class of one of a recipe's classifiers.
type numberedClass struct {
	inspection.SortClass
	tool, model string
}

func numberedClasses(r *inspection.Recipe) (all []numberedClass) {
	for _, name := range r.ModelTools() {
		if t := r.Tool(name); t.Classifier != nil {
			for _, class := range t.Classifier.Classes {
				all = append(all, numberedClass{class, name, t.Model.Name})
			}
		}
	}
	return all
}

// classHistory returns the classes of each revision of the recipes and of their predecessors, the oldest first.
func (c *Catalog) classHistory(recipes ...string) (history [][]numberedClass) {
	names, _ := c.lineage(recipes...)
	var revisions []inspection.ConfigRevision
	for _, name := range slices.Backward(names) {
		revisions = append(revisions, c.plant.History(inspection.RevisionRecipe, name)...)
	}
	for _, rev := range revisions {
		var classes []numberedClass
		if conditions := c.conditionsOf(rev); conditions != nil {
			classes = conditions.classes
		}
		history = append(history, classes)
	}
	return history
}

// LastClassNumber returns the highest class number that any revision of a recipe has used, or 0.
func (c *Catalog) LastClassNumber(name string) int { return lastNumber(c.classHistory(name)) }

func lastNumber(history [][]numberedClass) (last int) {
	for _, class := range slices.Concat(history...) {
		last = max(last, class.Number)
	}
	return last
}

// checkClassNumbers returns ErrRefused if recipe r would change what a class number means to a PLC. The log of
// revisions is the only record of the numbers, because a rollback adds a revision and deletes none (ADR 0196).
func (c *Catalog) checkClassNumbers(r *inspection.Recipe) error {
	proposed := numberedClasses(r)
	isThis := func(rev inspection.ConfigRevision) bool { return rev.Digest == r.Digest }
	// A revision that was active before has passed this check, and the way back must stay open.
	if len(proposed) == 0 || slices.ContainsFunc(c.plant.History(inspection.RevisionRecipe, r.Name), isThis) {
		return nil
	}
	history := c.classHistory(r.Name, r.Replaces)
	for _, class := range proposed {
		if err := class.check(history); err != nil {
			return fmt.Errorf("%w: recipe %s: %w", inspection.ErrRefused, r.Name, err)
		}
	}
	return nil
}

// check compares a proposed class with the earlier classes of the same tool or model. A number of the active revision
// may get a new name, whereas a number that was given up may return only with a name that it has had.
func (class numberedClass) check(history [][]numberedClass) error {
	owner := ""    // the latest name of the class that has had this number
	isOwn := false // whether that is the proposed class
	for i, classes := range history {
		isActive := i == len(history)-1
		for _, old := range classes {
			switch {
			case old.tool != class.tool && old.model != class.model:
			case old.Number == class.Number:
				owner = old.Name
				isOwn = isOwn || isActive || old.Name == class.Name
			case isActive && old.Name == class.Name:
				return fmt.Errorf("class %q would change its number from %d to %d, by which a PLC may sort: "+
					"keep the number %[2]d, or give the new class another name",
					class.Name, old.Number, class.Number)
			}
		}
	}
	if owner != "" && !isOwn {
		return fmt.Errorf("class %q has the number %d, which a PLC may still take for the earlier class %q: "+
			"give it a number above %d, and teach again", class.Name, class.Number, owner, lastNumber(history))
	}
	return nil
}
