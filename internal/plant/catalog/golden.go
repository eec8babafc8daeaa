package catalog

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// WithoutGoldenDefect returns the model versions in use whose self-test cannot prove that they find defects. That is
// the case if none of the self-test images (the golden set) shows a defect that a recipe would report.
func (c *Catalog) WithoutGoldenDefect() []inspection.ModelRef {
	var refs []inspection.ModelRef
	detecting := map[inspection.ModelRef]bool{}
	for _, u := range c.modelUses() {
		if !slices.Contains(refs, u.ref) {
			refs = append(refs, u.ref)
		}
		m, err := c.models.Get(u.ref.Name, u.ref.Version)
		// A taught classifier's golden set proves that it tells its classes apart, and a detector of parts finds no
		// defects.
		if err == nil &&
			(m.Manifest.Sorts() || m.Manifest.DetectsParts() || detectsGoldenDefect(u.tool, m.Manifest.Golden)) {
			detecting[u.ref] = true
		}
	}
	return slices.DeleteFunc(refs, func(ref inspection.ModelRef) bool {
		return detecting[ref]
	})
}

// modelUse pairs a model version with a tool that uses it.
type modelUse struct {
	ref  inspection.ModelRef
	tool inspection.Tool
}

// modelUses lists the models and tools of all ready recipes, sorted by recipe name.
func (c *Catalog) modelUses() (uses []modelUse) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(c.active)) {
		entry := c.active[name]
		model := c.modelOf(entry)
		if model == (inspection.ModelRef{}) {
			continue
		}
		for _, tool := range entry.recipe.ModelTools() {
			uses = append(uses, modelUse{entry.recipe.ModelOf(tool, model), entry.recipe.Tool(tool)})
		}
	}
	return uses
}

// detectsGoldenDefect reports whether tool t would report a defect in any of a model's self-test images (the golden
// set). It compares the images' expected scores with the tool's thresholds.
func detectsGoldenDefect(t inspection.Tool, set models.Golden) bool {
	for _, p := range set.Images {
		for _, k := range p.Expect {
			if calledBy(t)(k.Class, k.Score) {
				return true
			}
		}
	}
	return false
}

// WithoutGoldenGoodPart returns the model versions in use whose golden set has no image of a good part. An image counts
// as good if the recipe that uses the model would pass it. Models that can never pass a part are left out.
func (c *Catalog) WithoutGoldenGoodPart() []inspection.ModelRef {
	var refs []inspection.ModelRef
	for _, u := range c.modelUses() {
		m, err := c.models.Get(u.ref.Name, u.ref.Version)
		if err == nil && !slices.Contains(refs, u.ref) && m.Manifest.GoldenLacksGoodPart(calledBy(u.tool)) {
			refs = append(refs, u.ref)
		}
	}
	return refs
}

// calledBy returns a function that reports whether tool t would count a detection with the given class and score as a
// defect.
func calledBy(t inspection.Tool) func(class string, score float64) bool {
	return func(class string, score float64) bool {
		rule, ok := t.Rule(class)
		return ok && !rule.Ignore && score >= min(rule.ReviewAt, rule.RejectAt)
	}
}
