package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Commit writes all entries in order, in one transaction. On success, the entries are durable.
//
// Commit is idempotent: an identical judgement is not stored twice. A different judgement of an already recorded frame
// is added with JudgementDuplicate. If the image differs too, the result also gets UNDETERMINED with the reason
// FRAME_CONFLICT.
//
// Two kinds of entry can arrive before their frame. They create a stub, a placeholder result that is filled in when the
// frame arrives:
//   - An Announcement creates a stub for its frame.
//   - A Gap creates one stub, for the last frame in the range. A frame in the range gets the SOURCE_GAP judgement if it
//     arrives after the Gap, but not if it arrived before.
//
// The errors are:
//   - ErrInvalid, which names the invalid entry.
//   - ErrNotFound if an entry has a judgement, but neither a frame nor an existing result to add it to.
//   - ErrDiskFull if a write or fsync failed. The store recovers when space is freed.
//   - ErrNotReady if the shared database is unavailable. The outcome is then unknown, and the caller must retry.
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

// Append durably adds a judgement to a recorded result. It returns ErrNotFound if there is no result for the key.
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
