package store

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// SaveLearningReport records why a learned version is proposed, and keeps the replays that the report cites. The report
// cannot be part of the version, because the replays name that by its digest.
func (s *Store) SaveLearningReport(ctx context.Context, m inspection.ModelRef, r inspection.LearningReport) error {
	body, err := json.Marshal(r)
	if err == nil {
		err = s.w.transact(ctx, func(t *tx) error {
			for _, id := range r.Replays {
				if err := t.keepReplay(id); err != nil {
					return err
				}
			}
			return t.upsert("learning_reports", []column{{"digest", m.Digest}}, []column{{"report", string(body)}})
		})
	}
	if err != nil {
		return fmt.Errorf("store: save the report on %s: %w", m.Label(), err)
	}
	return nil
}

// LearningReport returns what SaveLearningReport has recorded for a version, or nil.
func (s *Store) LearningReport(ctx context.Context, m inspection.ModelRef) (*inspection.LearningReport, error) {
	r, err := readFirst(ctx, s, s.queryPool, selectRows(func(r **inspection.LearningReport) []column {
		return []column{{"report", jsonColumn{r}}}
	}, "learning_reports WHERE digest = $1", m.Digest))
	if err != nil {
		return nil, fmt.Errorf("store: read the report on %s: %w", m.Label(), err)
	}
	return r, nil
}
