package store

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// DecidedResults returns the latest results of a recipe that have a disposition and an effective verdict, the newest
// first and at most limit (1 to 1000). Bulk decisions, simulated results, masters and the images of heatmaps are left
// out.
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
	// Dispositions lead: they are few beside the results of a recipe.
	from := "results r WHERE r.n IN (SELECT result FROM dispositions WHERE bulk = '') AND " +
		rowByRow("r.recipe = $1", "r.effective_verdict = $2", "r.simulated = 0", "r.master = 0") +
		" ORDER BY r.n DESC LIMIT $3"
	decided := selectResults(from, recipe, v.String(), limit).cancellable(s.dialect())

	var rows []*resultRow
	if err := s.withQueryTimeout(ctx, func(ctx context.Context) error {
		return s.queryPool.Snapshot(ctx, func(q Querier) (err error) {
			rows, err = readWithEvidence(ctx, q, decided)
			return err
		})
	}); err != nil {
		return nil, fmt.Errorf("store: list decided results: %w", err)
	}
	results := make([]inspection.Result, len(rows))
	for i, r := range rows {
		results[i] = r.Result
	}
	return results, nil
}
