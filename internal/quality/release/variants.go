package release

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// newVariants returns the graphs of the model versions that e brings. Each node chooses its graph by its own speed, so
// the ordinary replay may never run the graph that another node will use.
func (c *check) newVariants(e draft.Effect) (all []replay.Variant) {
	for _, model := range e.Draft.Model.Members() {
		if !slices.Contains(e.Active.Model.Members(), model) {
			all = append(all, c.models.Variants(model)...)
		}
	}
	return all
}

// replayVariants replays the confirmed defects with each new graph. It objects only to the images that are not among
// the `known` losses, so that a defect which all graphs lose is named once.
func (c *check) replayVariants(
	ctx context.Context,
	e draft.Effect,
	own testset.Set,
	items []inspection.TestItem,
	known losses,
) error {
	defer func() { c.request.Draft.Variant = replay.Variant{} }()
	for _, v := range c.newVariants(e) {
		if here, elsewhere := c.models.CanRun(v); !here && !elsewhere {
			c.objectToUntried(e, v)
			continue
		}
		c.request.Draft.Variant = v
		r, err := c.findOrRun(ctx, own, inspection.TruthDefective, passesDefects)
		if err != nil {
			return err
		}
		if r.Report == nil {
			continue
		}
		c.reports = append(c.reports, r.ID)
		l, err := c.lossesIn(ctx, r, items)
		if err != nil {
			return err
		}
		c.objectToLosses(known.addNew(l), r, e.Rule)
	}
	return nil
}

// objectToUntried blocks a graph that cannot be replayed, because a node that joins later would use it unchecked. It lets
// a change pass that the line needs at once.
func (c *check) objectToUntried(e draft.Effect, v replay.Variant) {
	p := inspection.Problemf("GATE_VARIANT_UNTRIED",
		"gets %s, which no running node can run, so the confirmed defects cannot be replayed with it "+
			"(start a node with OpenVINO whose processor suits that graph, or release a version without the graph)", v).
		With("model", v.Model.Label()).With("variant", v.Name)
	if e.Needed {
		c.notes = append(c.notes, c.about(p))
	} else {
		c.object(passesDefects, draft.ObjectionNotJudged, evidence{}, p)
	}
}

// addNew adds the losses of another graph to l, and returns those that were new.
func (l *losses) addNew(other losses) (added losses) {
	added.earlierEscapes = len(l.passed) + len(l.dropped)
	seen := slices.Concat(l.passed, l.dropped, l.refused, l.unjudged)
	for _, list := range []struct{ all, added, from *lostImages }{
		{&l.passed, &added.passed, &other.passed},
		{&l.dropped, &added.dropped, &other.dropped},
		{&l.refused, &added.refused, &other.refused},
		{&l.unjudged, &added.unjudged, &other.unjudged},
	} {
		*list.added = slices.DeleteFunc(*list.from, func(im lostImage) bool { return slices.Contains(seen, im) })
		*list.all = slices.Concat(*list.all, *list.added)
	}
	return added
}
