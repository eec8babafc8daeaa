package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// SaveSeen stores when some sessions of cameras were last heard from, given on this node's monotonic clock. For each
// camera, the store keeps the time of the latest session and of the one before it.
func (s *Store) SaveSeen(ctx context.Context, seen map[inspection.FrameKey]time.Time) error {
	// After an outage, a node may save a time that is older than the one which the camera's next node has saved.
	const upsert = `INSERT INTO camera_sessions (line, station, camera, session, seen, seen_before)
		VALUES ($1, $2, $3, $4, $5, 0) ON CONFLICT (line, station, camera) DO UPDATE
		SET session = excluded.session, seen = excluded.seen, seen_before = CASE
			WHEN camera_sessions.session = excluded.session THEN camera_sessions.seen_before ELSE camera_sessions.seen END
		WHERE excluded.seen > camera_sessions.seen`
	err := s.w.transactUnordered(ctx, func(t *Tx) error {
		for k, at := range seen {
			instant := s.CaptureTime(inspection.Capture{Received: at}).Taken
			if _, err := t.Exec(upsert, k.Line, k.Station, k.Camera, k.Session, int64(instant)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: save when cameras were last seen: %w", err)
	}
	return nil
}

// SeenBefore returns the time that SaveSeen has stored for the camera's last session other than the one in key. It is
// on this node's monotonic clock, and is zero if there was no such session.
func (s *Store) SeenBefore(ctx context.Context, key inspection.FrameKey) (time.Time, error) {
	const query = `SELECT CASE WHEN session = $4 THEN seen_before ELSE seen END FROM camera_sessions
		WHERE line = $1 AND station = $2 AND camera = $3`
	seen, err := ReadFirst(ctx, s.nodePool, SelectValues[int64](query, key.Line, key.Station, key.Camera, key.Session))
	if err != nil {
		return time.Time{}, fmt.Errorf("store: when camera %s was last seen: %w", key.Camera, err)
	}
	if seen == 0 {
		return time.Time{}, nil
	}
	return time.Now().Add(inspection.Instant(seen).Sub(s.Now())), nil
}
