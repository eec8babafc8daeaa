package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// SaveClockOffsets keeps by how much the wall clocks of cameras usually lag behind those of their senders.
func (s *Store) SaveClockOffsets(ctx context.Context, offsets map[inspection.CameraName]time.Duration) error {
	err := s.w.transact(ctx, func(t *tx) error {
		for c, offset := range offsets {
			if _, err := t.exec(`INSERT INTO camera_clocks (line, station, camera, offset_ns) VALUES (?1, ?2, ?3, ?4)
				ON CONFLICT (line, station, camera) DO UPDATE SET offset_ns = excluded.offset_ns`, c.Line, c.Station, c.Camera, int64(offset)); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("store: save the clock offsets of cameras: %w", err)
	}
	return nil
}

// ClockOffsets returns what SaveClockOffsets kept.
func (s *Store) ClockOffsets(ctx context.Context) (map[inspection.CameraName]time.Duration, error) {
	offsets := map[inspection.CameraName]time.Duration{}
	err := s.snapshot(ctx, s.nodePool, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT line, station, camera, offset_ns FROM camera_clocks")
		if err != nil {
			return err
		}
		return each(rows, func() error {
			var c inspection.CameraName
			var offset time.Duration
			if err := rows.Scan(&c.Line, &c.Station, &c.Camera, &offset); err != nil {
				return err
			}
			offsets[c] = offset
			return nil
		})
	})
	if err != nil {
		return nil, fmt.Errorf("store: read the clock offsets of cameras: %w", err)
	}
	return offsets, nil
}
