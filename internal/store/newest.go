package store

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// captureOrder returns the value of the column results.taken.
func (m frameInfo) captureOrder() int64 {
	if m.frame.Simulated {
		return 0
	}
	return max(int64(m.at.Latest), 1)
}

// NewestResult returns the result of the frame that a station captured last, whatever became of that frame: it may
// be lost, unjudged, or a copy of an earlier image. Simulated frames do not count. The error wraps
// inspection.ErrNotFound if the station has no result.
func (s *Store) NewestResult(ctx context.Context, line, station string) (inspection.Result, error) {
	query := "SELECT r.id FROM " + s.dialect().Indexed("results r", "results_taken") +
		" WHERE r.line = $1 AND r.station = $2 AND r.taken > 0 AND " + rowByRow("r.simulated = 0") +
		" ORDER BY r.taken DESC, r.n DESC LIMIT 1"
	id, err := ReadFirst(ctx, s.queryPool, SelectValues[inspection.ResultID](query, line, station))
	if id == "" {
		err = cmp.Or(err, inspection.ErrNotFound)
		return inspection.Result{}, fmt.Errorf("store: newest result of %s/%s: %w", line, station, err)
	}
	return s.Get(ctx, id)
}
