package learn

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// SQLStore adds the reports of proposals to the node's store.
type SQLStore struct{ *store.Store }

// SaveLearningReport records why a learned version is proposed, and keeps the replays that the report cites. The report
// cannot be part of the version, because the replays name that by its digest.
func (s SQLStore) SaveLearningReport(ctx context.Context, m inspection.ModelRef, r inspection.LearningReport) error {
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
func (s SQLStore) LearningReport(ctx context.Context, m inspection.ModelRef) (*inspection.LearningReport, error) {
	r, err := store.ReadFirst(ctx, s.DB().Queries, store.SelectRows(func(r **inspection.LearningReport) []store.Column {
		return []store.Column{{"report", store.JSONColumn{r}}}
	}, "learning_reports WHERE digest = $1", m.Digest))
	if err != nil {
		return nil, fmt.Errorf("store: read the report on %s: %w", m.Label(), err)
	}
	return r, nil
}
