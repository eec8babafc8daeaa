package store

import (
	"context"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

// DecidedResults returns a recipe's operator-reviewed results that now have verdict v, newest first and without heatmap
// images. It returns at most limit (1 to 1000) results. It ignores bulk dispositions, simulated frames and challenge
// parts.
func (s *Store) DecidedResults(
	ctx context.Context,
	recipe string,
	v inspection.Verdict,
	limit int,
) ([]inspection.Result, error) {
	limit, err := PageSize(limit)
	if err != nil {
		return nil, err
	}
	// Start the query from the table of dispositions, which has far fewer rows than the results table.
	from := "results r WHERE r.n IN (SELECT result FROM dispositions WHERE bulk = '') AND " +
		rowByRow("r.recipe = $1", "r.effective_verdict = $2", "r.simulated = 0", "r.master = 0") +
		" ORDER BY r.n DESC LIMIT $3"
	decided := selectResults(from, recipe, v.String(), limit).Cancellable(s.dialect())

	var rows []*resultRow
	err = s.DB().Search(ctx, func(ctx context.Context, q Querier) (err error) {
		rows, err = readWithEvidence(ctx, q, decided)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: list decided results: %w", err)
	}
	return resultsOf(rows), nil
}

// trackDecision queues r for the hook Config.OnDecisions, which updates test sets from dispositions. Results that were
// only accepted in bulk are skipped, because such a decision changes no label.
func (t *Tx) trackDecision(r *resultRow) {
	matters := func(d inspection.Disposition) bool { return d.Bulk == "" || truth.SaysDefective(d) }
	if slices.ContainsFunc(r.Dispositions, matters) {
		t.decided = append(t.decided, r.ID)
	}
}

// reportDecisions calls the hook Config.OnDecisions if the transaction has recorded any operator's disposition.
func (t *Tx) reportDecisions() error {
	if len(t.decided) == 0 || t.w.onDecisions == nil {
		return nil
	}
	decided := t.decided
	t.decided = nil
	return t.w.onDecisions(t, decided)
}

// FramesOfPart returns all frames of the part to which the given result belongs. It returns nil if the part has only
// one frame.
func FramesOfPart(ctx context.Context, q Querier, id inspection.ResultID) ([]inspection.Result, error) {
	run, err := runOfResult(id).First(ctx, q)
	if err != nil || run == nil || run.Frames() < 2 {
		return nil, err
	}
	from, args := run.framesClause(q.Dialect())
	return ReadResults(ctx, q, from, args...)
}
