package store

import (
	"context"
	"fmt"
)

// confirmedWindow is how many recent dispositions ConfirmedModels examines. The limit keeps status requests cheap.
const confirmedWindow = 5000

// ConfirmedModels returns the digests of the models that have recently found a real defect, meaning that an operator
// confirmed the defect or judged the frame bad. It examines at most 5,000 dispositions, starting from the newest
// result, and ignores withdrawn and bulk dispositions.
func (s *Store) ConfirmedModels(ctx context.Context) (digests []string, err error) {
	first := FirstJudgement("d.result")
	query := `WITH latest AS MATERIALIZED (
			SELECT result, id, kind, judgement, bulk FROM dispositions ORDER BY result DESC LIMIT $1)
		SELECT DISTINCT j.model_digest FROM latest d CROSS JOIN judgements j
		WHERE j.n ` + JudgementsOf("d.result") + `
			AND d.bulk = '' AND (d.kind = 'judged_bad' OR d.kind = 'real' AND j.n = ` + first + ` + d.judgement)
			AND j.source = 'model' AND j.verdict IN ('FAIL', 'REVIEW')
			AND NOT EXISTS (SELECT 1 FROM dispositions w WHERE w.result = d.result AND w.withdraws = d.id)`
	digests, err = ReadAll(ctx, s.nodePool, SelectValues[string](query, confirmedWindow))
	if err != nil {
		return nil, fmt.Errorf("store: read the models with a confirmed defect: %w", err)
	}
	return digests, nil
}
