package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// Veto returns the reason, if any, why a recorded frame must not be answered with PASS. An example is an earlier defect
// on the same part. A frame that belongs to no part is never vetoed.
//
// If the frame has just been committed, set `committed` to allow a cached answer. The cache is bypassed while a
// containment is open, or while the station has suspect parts after a failed challenge.
func (s *Store) Veto(ctx context.Context, key inspection.FrameKey, committed bool) (interlock.Veto, error) {
	containing := s.HasOpenContainment()
	suspecting := s.hasOpenSuspects(key)
	if v, ok := s.w.vetoes.take(key); ok && committed && !containing && !suspecting {
		return v, nil
	}
	var facts interlock.Facts
	err := s.nodePool.Snapshot(ctx, func(q Querier) error {
		run, err := runOfResult(key.ID()).First(ctx, q)
		if run == nil {
			return err
		}
		// Check whether this run falls in a suspect range before `run` is switched to a later run. This works even for
		// a part without a serial number.
		suspect := s.isSuspect(run)
		if run.Replaced && run.Order.SecondProduct == nil {
			var latest *runRow
			latest, err = latestRunQuery(q.Dialect(), stationSerialOf(&run.Run)).First(ctx, q)
			if latest = cmp.Or(latest, run); s.w.rules.Load().Findings.SamePart(&run.Run, &latest.Run) {
				run = latest
			}
		}
		if suspecting && !suspect && err == nil {
			suspect, err = s.hasSuspectRun(ctx, q, run)
		}
		facts.Run = &run.Run
		facts.Suspect = interlock.RefuseIf(suspect)
		if !containing || err != nil {
			return err
		}
		candidates, err := containmentCandidates(q.Dialect(), run).All(ctx, q)
		if err == nil {
			facts.Contained, err = s.containmentFact(ctx, q, run, candidates)
		}
		return err
	})
	// Even if the read failed partway, the facts that it gathered may be enough to veto a PASS.
	v := interlock.CameraVeto(facts)
	if err != nil {
		return v, fmt.Errorf("store: read the findings of the frame's part: %w", err)
	}
	return v, nil
}

// Veto returns the reason, if any, not to answer a frame with PASS. Unlike Store.Veto, it does not fail if the database
// is unreachable, so that production can continue. If a veto is missed that way, the interlock still refuses the part
// later. A unary call is never answered without the database, so for such a frame the error wraps ErrNotReady.
func (j *Journal) Veto(ctx context.Context, key inspection.FrameKey, committed bool) (interlock.Veto, error) {
	limited, cancel := j.whileLeased(ctx)
	defer cancel()
	v, err := j.store.Veto(limited, key, committed)
	if key.IsCall() {
		if err != nil && limited.Err() != nil {
			err = cmp.Or(ctx.Err(), errCallNotShipped)
		}
		return v, err
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.isLeaseOver() || errors.Is(err, inspection.ErrNotReady) {
		j.offlineAnswers++
		return v, ctx.Err()
	}
	return v, err
}
