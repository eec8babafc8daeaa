package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// Get returns a result with all its evidence, or an error that wraps inspection.ErrNotFound.
func (s *Store) Get(ctx context.Context, id inspection.ResultID) (inspection.Result, error) {
	var r *row
	if err := s.answer(ctx, func(ctx context.Context) (err error) {
		r, err = s.get(ctx, s.asks, id)
		return err
	}); err != nil {
		return inspection.Result{}, fmt.Errorf("store: result %s: %w", id, err)
	}
	return r.Result, nil
}

// Lookup returns the recorded result of a frame, or an error that wraps inspection.ErrNotFound. Where only the key is
// known (a gap, an announcement that came first) the frame has still to be judged: that is ErrNotFound too, and the
// result beside it holds what was announced and said so far.
func (s *Store) Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error) {
	if s.isNew(ctx, key) {
		return inspection.Result{}, fmt.Errorf("store: frame: %w", s.closed(inspection.ErrNotFound))
	}
	r, err := s.get(ctx, s.own, key.ID())
	switch {
	case err != nil:
		return inspection.Result{}, fmt.Errorf("store: frame: %w", err)
	case r.stub:
		return r.Result, fmt.Errorf("store: the frame has not come yet: %w", inspection.ErrNotFound)
	}
	return r.Result, nil
}

// LastImage returns the XXH128 of the last picture that was recorded of a key's camera, whatever the session; empty
// where there is none.
func (s *Store) LastImage(ctx context.Context, key inspection.FrameKey) (xxh128 string, err error) {
	err = s.snapshot(ctx, s.own, func(q querier) error {
		rows, err := q.QueryContext(ctx, "SELECT image_xxh128 FROM results INDEXED BY results_camera WHERE line = ?1 AND station = ?2 AND camera = ?3 AND image_xxh128 <> '' ORDER BY received DESC, n DESC LIMIT 1",
			key.Line, key.Station, key.Camera)
		if err != nil {
			return err
		}
		if err := one(rows, &xxh128); !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("store: the last picture of camera %s: %w", key.Camera, err)
	}
	return xxh128, nil
}

func (s *Store) get(ctx context.Context, from *reader, id inspection.ResultID) (*row, error) {
	if err := s.w.unavailable(); err != nil {
		return nil, s.closed(err)
	}
	// Many a question is about something that is not there: it ends here, on one prepared look-up.
	var there int
	if err := from.exists.QueryRowContext(ctx, id).Scan(&there); err != nil {
		if errors.Is(err, sql.ErrNoRows) {
			return nil, inspection.ErrNotFound
		}
		return nil, s.closed(err)
	}
	var found *row
	err := s.snapshot(ctx, from, func(q querier) error {
		rs, err := readResults(ctx, q, "SELECT "+resultColumns+" FROM results r WHERE r.id = ?1", id)
		if err != nil {
			return err
		}
		if len(rs) == 0 {
			return inspection.ErrNotFound
		}
		found = rs[0]
		return complete(ctx, q, rs, withPictures)
	})
	return found, err
}
