package teach

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore extends the node's store with review statistics.
type SQLStore struct{ *store.Store }

// ratedFrames is the number of recent frames that CountReviews reads. If one frame in twenty is spot-checked, that
// gives 2,500 spot checks.
const ratedFrames = 50_000

// reviewGroup counts frames that have the same model verdict and the same disposition.
type reviewGroup struct {
	verdict, effective        inspection.Verdict
	source                    inspection.Source
	spotCheck, labelled, open bool
	ejected                   bool    // see inspection.Judgement.EjectOnly
	chance                    float64 // probability of being selected for a spot check
	part                      int64   // the part's ID if an operator failed the frame, otherwise 0
	repeat                    bool    // an earlier frame shows the same view of the same part
	frames                    int
}

func (g reviewGroup) inSample() bool { return g.spotCheck && !g.repeat }

func (g reviewGroup) truth() inspection.Truth {
	switch {
	case !g.labelled || g.source != inspection.SourceOperator:
	case g.effective == inspection.Pass:
		return inspection.TruthGood
	case g.effective == inspection.Fail:
		return inspection.TruthDefective
	}
	return inspection.TruthUndecided
}

// CountReviews computes the error rates of a recipe revision and model, as shown by dispositions. It scans the recipe's
// latest 50,000 frames, which saves keeping counters up to date on every commit.
//
// It ignores simulated frames, challenge parts, duplicates and bulk dispositions. If a station saw the same view of a
// part several times, only the first frame counts.
func (s SQLStore) CountReviews(
	ctx context.Context, recipe inspection.RecipeRef, model inspection.ModelRef,
) (inspection.LineRates, error) {
	var groups []reviewGroup
	err := s.DB().Search(ctx, func(ctx context.Context, q store.Querier) (err error) {
		groups, err = readReviewGroups(ctx, q, recipe, model)
		return err
	})
	if err != nil {
		return inspection.LineRates{}, fmt.Errorf("store: count reviewed frames: %w", err)
	}
	return lineRatesOf(groups), nil
}

func lineRatesOf(groups []reviewGroup) (r inspection.LineRates) {
	// A bad part counts as caught if the model flagged any of its images. The part's other images are not escapes: a
	// disposition marks them all as bad, even those that do not show the defect.
	caught := map[int64]bool{}
	for _, g := range groups {
		if g.part != 0 && g.verdict != inspection.Pass && g.truth() == inspection.TruthDefective {
			caught[g.part] = true
		}
	}
	var sample stats.LineSample
	var escapes []reviewGroup
	for _, g := range groups {
		f := stats.LineFrame{SpotCheck: g.spotCheck, Chance: g.chance, Ejected: g.ejected, Truth: g.truth()}
		frames := &r.Called
		if f.Passed = g.verdict == inspection.Pass; f.Passed {
			frames = &r.Passed
			if caught[g.part] {
				f.Truth = inspection.TruthGood
			}
		}
		if f.Missed = f.Passed && f.Truth == inspection.TruthDefective; f.Missed {
			escapes = append(escapes, g)
		}
		// Repeat images of a part count towards `escapes`, but stay out of the sample so that each part is weighted
		// once.
		if g.repeat {
			continue
		}
		sample.Add(f, g.frames)
		frames.Frames += g.frames
		switch {
		case f.Passed && !g.spotCheck:
		case f.Truth == inspection.TruthGood:
			frames.Good += g.frames
		case f.Truth == inspection.TruthDefective:
			frames.Defective += g.frames
		case g.open:
			frames.Waiting += g.frames
		}
	}
	known := countParts(escapes)
	r.Returned = known - countParts(slices.DeleteFunc(escapes, func(g reviewGroup) bool { return !g.inSample() }))
	r.EscapesAtLeast = float64(known) / float64(max(known+r.Called.Frames-r.Called.Good, 1))
	r.FalseCalls = sample.FalseCalls()
	// r.Escapes is only an estimate from a sample. Do not let it fall below EscapesAtLeast, which is based on confirmed
	// escapes.
	if r.Escapes = sample.Escapes(); r.Escapes.Of > 0 {
		r.Escapes.Value = max(r.Escapes.Value, r.EscapesAtLeast)
		r.Escapes.High = max(r.Escapes.High, r.EscapesAtLeast)
	}
	return r
}

// countParts counts the distinct parts in groups. A frame with no part ID counts as a separate part.
func countParts(groups []reviewGroup) (single int) {
	parts := map[int64]bool{}
	for _, g := range groups {
		if g.part == 0 {
			single += g.frames
		} else {
			parts[g.part] = true
		}
	}
	return single + len(parts)
}

func readReviewGroups(
	ctx context.Context, q store.Querier, recipe inspection.RecipeRef, model inspection.ModelRef,
) ([]reviewGroup, error) {
	d := q.Dialect()
	const columns = "r.effective_verdict, r.effective_source, r.labelled, r.open, r.duplicate, r.part, " +
		"r.line, r.station, r.view"
	filter := inspection.Query{Recipe: recipe.Name, Products: true}
	latest, err := store.LatestResults(ctx, q, filter, columns, ratedFrames)
	if err != nil {
		return nil, err
	}
	args := slices.Concat(latest.Args, []any{recipe.Digest, model.Digest})
	ordinal := "row_number() OVER (PARTITION BY f.line, f.station, f.view, " + store.PartOf("f") +
		" ORDER BY f.received, f.n) AS ordinal"
	from := "(SELECT f.*, j.verdict, j.spot_check, j.spot_chance, j.eject_only, " + ordinal +
		" FROM (" + latest.Text + ") f" +
		d.LookupJoin("judgements", "j", "j.n = "+store.FirstJudgement("f.n")) +
		" WHERE f.duplicate = 0 AND j.source = 'model'" +
		fmt.Sprintf(" AND j.recipe_digest = $%d AND j.model_digest = $%d", len(args)-1, len(args)) +
		") f GROUP BY 1, 2, 3, 4, 5, 6, 7, 8, 9, 10"
	return store.SelectRows(func(g *reviewGroup) []store.Column {
		return []store.Column{
			{"f.verdict", store.TextColumn{&g.verdict}},
			{"f.spot_check", &g.spotCheck},
			{"f.effective_verdict", store.TextColumn{&g.effective}},
			{"f.effective_source", store.TextColumn{&g.source}},
			{"f.labelled", &g.labelled},
			{"f.open", &g.open},
			{"f.eject_only", &g.ejected},
			{"f.spot_chance", store.ShareColumn{&g.chance}},
			{"CASE WHEN f.labelled = 1 AND f.effective_verdict = 'FAIL' THEN f.part ELSE 0 END", &g.part},
			{"CASE WHEN f.ordinal > 1 THEN 1 ELSE 0 END", &g.repeat},
			{"count(*)", &g.frames},
		}
	}, from, args...).Cancellable(d).All(ctx, q)
}
