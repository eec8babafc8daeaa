package store

import (
	"context"
	"database/sql"
	"fmt"
)

// confirmedWindow is how many dispositions ConfirmedModels reads. It bounds the cost of a status call.
const confirmedWindow = 5000

// ConfirmedModels returns the digests of the models that called a defect which an operator confirmed, as real or by
// judging the frame bad. It reads the dispositions of the latest results, 5,000 at most. Withdrawn ones and bulk
// decisions do not count.
func (s *Store) ConfirmedModels(ctx context.Context) (digests []string, err error) {
	// A judgement's n is its result's, times 2^20, plus its place among that result's judgements.
	const query = `WITH latest AS MATERIALIZED (
			SELECT result, id, kind, judgement, bulk FROM dispositions ORDER BY result DESC LIMIT ?1)
		SELECT DISTINCT j.model_digest FROM latest d CROSS JOIN judgements j
		WHERE j.n >= d.result * 1048576 AND j.n < (d.result + 1) * 1048576
			AND d.bulk = '' AND (d.kind = 'judged_bad' OR d.kind = 'real' AND j.n = d.result * 1048576 + d.judgement)
			AND j.source = 'model' AND j.verdict IN ('FAIL', 'REVIEW')
			AND NOT EXISTS (SELECT 1 FROM dispositions w WHERE w.result = d.result AND w.withdraws = d.id)`
	err = s.snapshot(ctx, s.nodePool, func(q querier) error {
		digests, err = readAll(ctx, q, func(rows *sql.Rows) (digest string, err error) {
			err = rows.Scan(&digest)
			return digest, err
		}, query, confirmedWindow)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the models with a confirmed defect: %w", err)
	}
	return digests, nil
}
