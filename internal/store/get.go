package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// Get returns a result with all its judgements and dispositions, or an error that wraps inspection.ErrNotFound. For a
// frame that was reported lost but has no row in the database, it builds a result with Revision 0 that describes the
// loss.
func (s *Store) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	var r *resultRow
	err := s.withQueryTimeout(ctx, func(ctx context.Context) (err error) {
		r, err = s.get(ctx, s.queryPool, id)
		return err
	})
	if err != nil {
		return inspection.Result{}, fmt.Errorf("store: result %s: %w", id, err)
	}
	return r.Result, nil
}

// Lookup returns the recorded result of a frame, or an error that wraps inspection.ErrNotFound.
// A frame that has not arrived may still have a placeholder result, for example because it was reported as lost. Lookup
// then returns both the placeholder and ErrNotFound.
func (s *Store) Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error) {
	if s.isNew(ctx, key) {
		return inspection.Result{}, fmt.Errorf("store: frame: %w", s.mapClosed(inspection.ErrNotFound))
	}
	r, err := s.get(ctx, s.nodePool, key.ID())
	switch {
	case err != nil:
		return inspection.Result{}, fmt.Errorf("store: frame: %w", err)
	case r.stub:
		return r.Result, fmt.Errorf("store: the frame has not come yet: %w", inspection.ErrNotFound)
	}
	return r.Result, nil
}

// ImageBefore returns the latest image that was recorded from the camera in key, in any session. It leaves out the
// frame with that key and the later frames of its session, which may have been recorded first.
func (s *Store) ImageBefore(ctx context.Context, key inspection.FrameKey) (inspection.RecordedImage, error) {
	columns := func(im *inspection.RecordedImage) []Column {
		return []Column{
			{"image_xxh128", &im.XXH128},
			{"serial", &im.Serial},
			{"view", &im.View},
			{"simulated", &im.Simulated},
		}
	}
	from := s.dialect().Indexed("results", "results_camera") + `
		WHERE line = $1 AND station = $2 AND camera = $3 AND image_xxh128 <> '' AND (session <> $4 OR seq < $5)
		ORDER BY received DESC, n DESC LIMIT 1`
	query := SelectRows(columns, from, key.Line, key.Station, key.Camera, key.Session, int64(key.Seq))
	last, err := ReadFirst(ctx, s.nodePool, query)
	if err != nil {
		return last, fmt.Errorf("store: the last image of camera %s: %w", key.Camera, err)
	}
	return last, nil
}

func (s *Store) get(ctx context.Context, from *ReadPool, id inspection.ResultID) (*resultRow, error) {
	if err := s.w.checkReachable(); err != nil {
		return nil, s.mapClosed(err)
	}
	// Check first whether the result exists. Many lookups find nothing, and this prepared statement is cheaper than a
	// transaction.
	var existing int
	if err := from.exists.QueryRowContext(ctx, id).Scan(&existing); err != nil {
		if errors.Is(err, sql.ErrNoRows) {
			return nil, inspection.ErrNotFound
		}
		return nil, s.mapClosed(err)
	}
	var found *resultRow
	err := from.Snapshot(ctx, func(q Querier) error {
		rs, err := resultByID(id).All(ctx, q)
		if err != nil {
			return err
		}
		if len(rs) == 0 {
			found, err = lostFrame(ctx, q, id)
			return err
		}
		found = rs[0]
		return loadEvidence(ctx, q, rs, withHeatmapPNG)
	})
	return found, err
}
