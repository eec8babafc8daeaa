package learn

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore adds the reports of proposals to the node's store.
type SQLStore struct{ *store.Store }

// SaveLearningReport records why a learned version is proposed, and keeps the replays that the report cites. The report
// cannot be part of the version, because the replays name that by its digest.
func (s SQLStore) SaveLearningReport(ctx context.Context, m inspection.ModelRef, r Report) error {
	body, err := json.Marshal(r)
	if err == nil {
		err = s.DB().Transact(ctx, func(t *store.Tx) error {
			for _, id := range r.Replays {
				if err := t.KeepReplay(id); err != nil {
					return err
				}
			}
			return t.Upsert(
				"learning_reports",
				[]store.Column{{"digest", m.Digest}},
				[]store.Column{{"report", string(body)}},
			)
		})
	}
	if err != nil {
		return fmt.Errorf("store: save the report on %s: %w", m.Label(), err)
	}
	return nil
}

// LearningReport returns what SaveLearningReport has recorded for a version, or nil.
func (s SQLStore) LearningReport(ctx context.Context, m inspection.ModelRef) (*Report, error) {
	r, err := store.ReadFirst(ctx, s.DB().Queries, store.SelectRows(func(r **Report) []store.Column {
		return []store.Column{{"report", store.JSONColumn{r}}}
	}, "learning_reports WHERE digest = $1", m.Digest))
	if err != nil {
		return nil, fmt.Errorf("store: read the report on %s: %w", m.Label(), err)
	}
	return r, nil
}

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
func (s SQLStore) CountReviews(
	ctx context.Context, recipe inspection.RecipeRef, model inspection.ModelRef,
) (called, passed inspection.ReviewedFrames, err error) {
	var groups []reviewGroup
	err = s.DB().Search(ctx, func(ctx context.Context, q store.Querier) (err error) {
		groups, err = readReviewGroups(ctx, q, recipe, model)
		return err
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
	ctx context.Context, q store.Querier, recipe inspection.RecipeRef, model inspection.ModelRef,
) ([]reviewGroup, error) {
	d := q.Dialect()
	const columns = "r.effective_verdict, r.effective_source, r.labelled, r.open, r.duplicate"
	filter := inspection.Query{Recipe: recipe.Name, Products: true}
	latest, err := store.LatestResults(ctx, q, filter, columns, ratedFrames)
	if err != nil {
		return nil, err
	}
	args := slices.Concat(latest.Args, []any{recipe.Digest, model.Digest})
	from := "(" + latest.Text + ") f" +
		d.LookupJoin("judgements", "j", "j.n = "+store.FirstJudgement("f.n")) +
		" WHERE f.duplicate = 0 AND j.source = 'model'" +
		fmt.Sprintf(" AND j.recipe_digest = $%d AND j.model_digest = $%d", len(args)-1, len(args)) +
		" GROUP BY 1, 2, 3, 4, 5, 6"
	return store.SelectRows(func(g *reviewGroup) []store.Column {
		return []store.Column{
			{"j.verdict", store.TextColumn{&g.verdict}},
			{"j.spot_check", &g.spotCheck},
			{"f.effective_verdict", store.TextColumn{&g.effective}},
			{"f.effective_source", store.TextColumn{&g.source}},
			{"f.labelled", &g.labelled},
			{"f.open", &g.open},
			{"count(*)", &g.frames},
		}
	}, from, args...).Cancellable(d).All(ctx, q)
}
