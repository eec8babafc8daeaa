package release

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
)

// Models answers the questions that need the manifests of a version's models.
type Models interface {
	// SeenPercents returns how much of each region its model sees, by the region's name. It omits the regions that are
	// seen whole.
	SeenPercents(v draft.ResolvedRecipe) map[string]int
	// LostParts returns a problem if the draft's belt records fewer parts of the product's clip than it should.
	LostParts(ctx context.Context, e draft.Effect) ([]inspection.Problem, error)
	// CountedRows returns the row by which the collection counts each item that has a judgement. The judgements are
	// keyed by the item's ID.
	CountedRows(
		v draft.ResolvedRecipe,
		items []inspection.TestItem,
		judged map[string]*inspection.Judgement,
	) []tally.Row
	// Variants returns the graphs among which the nodes choose for a model version. It is empty if there is no choice.
	Variants(model inspection.ModelRef) []replay.Variant
	// CanRun is documented on replay.Variants.
	CanRun(v replay.Variant) (here, elsewhere bool)
}

// modelObjections returns the objections to the models that e brings which need no replay. A change
// that the line needs at once has none, and the node's status warns instead.
func (g *Gate) modelObjections(ctx context.Context, e draft.Effect) (all []draft.Objection, _ error) {
	if e.Needed {
		return nil, nil
	}
	forgotten, err := g.labels.Forgotten(ctx, e)
	add := func(cause draft.ObjectionCause, problems []inspection.Problem) {
		for _, p := range problems {
			all = append(all, draft.Objection{Cause: cause, Problem: p})
		}
	}
	add(draft.ObjectionForgetsImages, forgotten)
	add(draft.ObjectionStaleThresholds, g.labels.StaleThresholds(e))
	add(draft.ObjectionUnsafeTool, g.partlySeenRegions(e))
	if err != nil {
		return all, err
	}
	lost, err := g.models.LostParts(ctx, e)
	add(draft.ObjectionUnsafeTool, lost)
	return all, err
}

// requireFittingModels records the modelObjections.
func (c *check) requireFittingModels(ctx context.Context, e draft.Effect) error {
	all, err := c.modelObjections(ctx, e)
	for _, o := range all {
		if consents[o.Cause] != "" {
			c.objectUnlessAccepted(o.Cause, evidence{}, o.Problem)
		} else {
			c.object(passesDefects, o.Cause, evidence{}, o.Problem)
		}
	}
	return err
}

// partlySeenRegions returns a problem for each tool whose model would see only a part of a region, and less of it than
// in the active version. A product that already has the fault can thus still be changed in other ways.
func (g *Gate) partlySeenRegions(e draft.Effect) (problems []inspection.Problem) {
	seen := g.models.SeenPercents(e.Draft)
	var before map[string]int
	if e.Active.Recipe != nil {
		before = g.models.SeenPercents(e.Active)
	}
	isReported := map[string]bool{} // One problem for each tool is enough for the many cells of a grid.
	for _, region := range e.Draft.Recipe.Regions {
		percent, isPartlySeen := seen[region.Name]
		if was, known := before[region.Name]; !isPartlySeen || known && was <= percent || isReported[region.Tool] {
			continue
		}
		isReported[region.Tool] = true
		model := e.Draft.Recipe.Tool(region.Tool).Model.Name
		p := inspection.Problemf("GATE_REGION_PARTLY_SEEN",
			"has the region %s, of which model %s sees only the middle %d %%, so a defect in the rest would pass "+
				"(draw the region in the shape of the model's input, or use a version of the model that does not crop)",
			region.Name, model, percent)
		problems = append(problems, p.With("model", model).With("region", region.Name).With("percent", percent))
	}
	return problems
}
