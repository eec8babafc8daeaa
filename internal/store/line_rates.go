package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// ratedFrames bounds the cost of CountReviews. At one spot check in fifty, it leaves a thousand of them.
const ratedFrames = 50_000

// reviewGroup counts frames that are alike in the model's verdict and in the operators' decision.
type reviewGroup struct {
	verdict, effective        inspection.Verdict
	source                    inspection.Source
	spotCheck, labelled, open bool
	frames                    int
}

// CountReviews counts the frames that a recipe revision and a model called and passed, among the latest 50,000 of the
// recipe. Simulated frames, masters, copies and bulk decisions are left out. It reads the frames, so that commits keep no
// counter for it.
func (s *Store) CountReviews(
	ctx context.Context, recipe inspection.RecipeRef, model inspection.ModelRef,
) (called, passed inspection.ReviewedFrames, err error) {
	var groups []reviewGroup
	err = s.withQueryTimeout(ctx, func(ctx context.Context) error {
		return s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
			groups, err = readReviewGroups(ctx, q, recipe, model)
			return err
		})
	})
	if err != nil {
		return called, passed, fmt.Errorf("store: count reviewed frames: %w", err)
	}
	for _, g := range groups {
		stratum := &called
		if g.verdict == inspection.Pass {
			stratum = &passed
		}
		stratum.Frames += g.frames
		decided := g.labelled && g.source == inspection.SourceOperator
		switch {
		case g.verdict == inspection.Pass && !g.spotCheck:
		case decided && g.effective == inspection.Pass:
			stratum.Good += g.frames
		case decided && g.effective == inspection.Fail:
			stratum.Defective += g.frames
		case g.open:
			stratum.Waiting += g.frames
		}
	}
	return called, passed, nil
}

func readReviewGroups(
	ctx context.Context, q Querier, recipe inspection.RecipeRef, model inspection.ModelRef,
) ([]reviewGroup, error) {
	d := q.Dialect()
	sel, err := newResultFilter(d, inspection.Query{Recipe: recipe.Name, Products: true})
	if err != nil {
		return nil, err
	}
	sel.columns = "r.n, r.received, r.effective_verdict, r.effective_source, r.labelled, r.open, r.duplicate"
	if sel, err = sel.withSkipScan(ctx, q); err != nil {
		return nil, err
	}
	latest := sel.pageStatement(nil, false, ratedFrames)
	match := filterSQL{args: latest.Args}
	from := "(" + latest.Text + ") f" +
		d.LookupJoin("judgements", "j", fmt.Sprintf("j.n = (f.n << %d)", judgementBits)) +
		" WHERE f.duplicate = 0 AND j.source = 'model' AND j.recipe_digest = " + match.addArg(recipe.Digest) +
		" AND j.model_digest = " + match.addArg(model.Digest) + " GROUP BY 1, 2, 3, 4, 5, 6"
	return SelectRows(func(g *reviewGroup) []Column {
		return []Column{
			{"j.verdict", TextColumn{&g.verdict}},
			{"j.spot_check", &g.spotCheck},
			{"f.effective_verdict", TextColumn{&g.effective}},
			{"f.effective_source", TextColumn{&g.source}},
			{"f.labelled", &g.labelled},
			{"f.open", &g.open},
			{"count(*)", &g.frames},
		}
	}, from, match.args...).cancellable(d).All(ctx, q)
}
