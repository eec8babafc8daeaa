package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// backfillBatch is how many results are counted in one transaction, for which frames wait.
	backfillBatch = 50
	// backfillRest is how many times as long as a batch took the writer is left alone after it.
	backfillRest = 4

	isCounting = "SELECT count(*) FROM changes WHERE one = 1 AND (uncounted > 0 OR counted <> revision)"
)

// Backfill adds what an older program recorded to the statistics, the newest results first, and returns when none is
// left. It may be interrupted, and run on several nodes at once.
func (s *Store) Backfill(ctx context.Context) error {
	for {
		left, err := s.queryInt(ctx, isCounting)
		if err != nil || left == 0 {
			return err
		}
		began := time.Now()
		if err := s.w.transact(ctx, func(t *tx) error {
			return t.backfill(backfillBatch)
		}); err != nil {
			return fmt.Errorf("store: count older results: %w", err)
		}
		if !syncutil.Sleep(ctx, backfillRest*time.Since(began)) {
			return context.Cause(ctx)
		}
	}
}

// backfill tracks the next rows as if they had counted as nothing.
func (t *tx) backfill(limit int) error {
	if err := t.readUncounted(); err != nil {
		return err
	}
	s := &t.sums
	last := s.uncounted
	batch, err := readAll(
		t.ctx,
		t,
		scanValue[int64],
		"SELECT n FROM results WHERE n <= ?1 ORDER BY n DESC LIMIT ?2",
		last,
		limit,
	)
	if err != nil {
		return err
	}
	s.backfill = true
	s.uncounted = 0
	if len(batch) == limit {
		s.uncounted = batch[limit-1] - 1
	}
	// A PASS that never changed has no defect and no disposition.
	flagged, err := readAll(
		t.ctx,
		t,
		scanValue[int64],
		"SELECT n FROM results WHERE n > ?1 AND n <= ?2 AND "+rowByRow(
			"effective_verdict <> 'PASS' OR revision <> n",
		),
		s.uncounted,
		last,
	)
	if err != nil {
		return err
	}
	for _, n := range flagged {
		s.trackResult(&row{n: n})
	}
	parts, err := readParts(
		t.ctx,
		t,
		"SELECT "+partColumns+" FROM parts p WHERE p.n > ?1 AND p.n <= ?2",
		s.uncounted,
		last,
	)
	if err != nil {
		return err
	}
	for _, p := range parts {
		p.stored = partCount{}
		s.trackPart(p)
	}
	_, err = t.exec("UPDATE changes SET uncounted = ?1, counted = revision WHERE one = 1", s.uncounted)
	return err
}

// resetSums starts the backfill again. It follows a commit of a node that keeps no sums, during a rolling upgrade.
func (t *tx) resetSums() error {
	for _, table := range []*sumTable{partSums, defectSums, locationSums} {
		if _, err := t.exec("DELETE FROM " + table.name); err != nil {
			return err
		}
	}
	t.sums.uncounted = int64(t.revision)
	_, err := t.exec("UPDATE changes SET uncounted = revision, counted = revision WHERE one = 1")
	return err
}
