package release

import (
	"context"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/tally"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
)

// The gate objects if the false calls rise by more than one in riseOneIn good images, and by at least leastRise.
const (
	riseOneIn = 5
	leastRise = 3
)

// canRaiseFalseCalls reports whether a change must be tested on the good images of the recipe's own test set.
func canRaiseFalseCalls(e draft.Effect, own testset.Set) bool {
	return e.Active.Recipe != nil && !e.Needed && own.Good() >= leastRise
}

// limitFalseCalls blocks a draft that stops many more good images than the active version. It compares the images that
// both versions have judged, and counts them as the collection does: a taught image counts by its held-out result.
func (c *check) limitFalseCalls(
	ctx context.Context,
	e draft.Effect,
	own testset.Set,
	items []inspection.TestItem,
) error {
	if !canRaiseFalseCalls(e, own) {
		return nil
	}
	// The result cites this replay only in an objection, because good images say nothing about the defects that are found.
	r, err := c.findOrRun(ctx, own, "", passesDefects)
	if err != nil || r.Report == nil {
		return err
	}
	byActive := map[string]*inspection.Judgement{}
	byDraft := map[string]*inspection.Judgement{}
	for im, err := range c.replays.Images(ctx, r.ID) {
		if err != nil {
			return err
		}
		if im.Truth == inspection.TruthGood && im.Baseline != nil && im.Draft != nil {
			byActive[im.Item] = im.Baseline
			byDraft[im.Item] = im.Draft
		}
	}
	before := tally.Of(c.models.CountedRows(e.Active, items, byActive)...)
	after := tally.Of(c.models.CountedRows(e.Draft, items, byDraft)...)
	if rise := after.FalseCalls - before.FalseCalls; rise >= leastRise && rise*riseOneIn > after.Good {
		p := inspection.Problemf("GATE_MORE_FALSE_CALLS",
			"would raise the false calls from %d to %d of the same %d good images",
			before.FalseCalls, after.FalseCalls, after.Good).
			With("before", before.FalseCalls).
			With("good", after.Good)
		if !slices.Contains(c.reports, r.ID) {
			c.reports = append(c.reports, r.ID)
		}
		c.objectUnlessAccepted(draft.ObjectionMoreFalseCalls, evidence{r, after.FalseCalls}, p)
	}
	return nil
}
