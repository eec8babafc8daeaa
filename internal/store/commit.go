package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Commit writes all entries in order, in one transaction that is durable when it returns nil.
//
// It is idempotent: an identical judgement is not appended twice. A frame whose key exists adds its judgement with
// RoleDuplicate. If its image differs, the result also gets UNDETERMINED with FRAME_CONFLICT. A judgement without a
// frame needs an existing result (ErrNotFound).
//
// An announcement before its frame creates a stub, a result with only a key. A Drop creates one stub, that of its last
// frame, for its whole range. The frame completes the stub when it arrives. Earlier evidence stays, so a SOURCE_GAP
// counts for each frame of the range that arrives later. A Drop does not affect frames that did arrive.
//
// ErrInvalid names the invalid entry. ErrDiskFull means that a write or fsync failed; the store recovers when space is
// freed. ErrNotReady means that the shared database is unavailable: the outcome is unknown, and the caller must retry.
func (s *Store) Commit(ctx context.Context, entries []inspection.Entry) error {
	if len(entries) == 0 {
		return nil
	}
	began := time.Now()
	items, err := prepare(entries)
	if err == nil {
		written := s.seqs.beginWrite(items)
		defer written()
		now := s.cfg.Now()
		err = s.w.transactFirst(ctx, func(t *Tx) {
			t.prefetchFrames(items)
		}, func(t *Tx) error {
			if s.seqs.mayBeInGap(items) {
				if err := t.readGaps(items); err != nil {
					return err
				}
			}
			return t.applyAll(items, now)
		})
	}
	if s.m.observeCommit(len(entries), began, err); err != nil {
		return fmt.Errorf("store: %w", err)
	}
	s.w.diskFull.Store(false)
	s.changes.Notify()
	return nil
}

func (m *metrics) observeCommit(entries int, began time.Time, err error) {
	if err != nil {
		m.commitErrors.WithLabelValues(errorCause(err)).Inc()
		return
	}
	m.commitSeconds.Observe(time.Since(began).Seconds())
	m.commitEntries.Observe(float64(entries))
}

// Append adds a judgement to a recorded result, durable on return. ErrNotFound when the key has none.
func (s *Store) Append(ctx context.Context, key inspection.FrameKey, j inspection.Judgement) error {
	return s.Commit(ctx, []inspection.Entry{{Key: key, Judgement: &j}})
}

func errorCause(err error) string {
	switch {
	case errors.Is(err, inspection.ErrDiskFull):
		return "disk"
	case errors.Is(err, inspection.ErrInvalid), errors.Is(err, inspection.ErrNotFound):
		return "refused"
	}
	return "other"
}
