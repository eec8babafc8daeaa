package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// cacheVeto saves the veto for a passed frame that has just been added to to.run. It saves nothing if the part has been
// at a station with suspect parts, because only a query can tell whether this part is one of them.
func (t *Tx) cacheVeto(key inspection.FrameKey, to placement) {
	view := t.w.challenges.Load()
	hasSuspects := func(r *runRow) bool { return view.hasOpenSuspects(r.Line, r.Station) }
	if !to.run.Replaced && !slices.ContainsFunc(to.others.elsewhere, hasSuspects) {
		t.w.vetoes.put(key, interlock.CameraVeto(interlock.Facts{Run: &to.run.Run}))
	}
}

// Veto returns the reason, if any, why a recorded frame must not be answered with PASS. An example is an earlier defect
// on the same part. A frame that belongs to no part is never vetoed.
//
// If the frame has just been committed, set `committed` to allow a cached answer. The cache is bypassed while a
// containment is open, or while the station has suspect parts after a failed challenge.
func (s *Store) Veto(ctx context.Context, key inspection.FrameKey, committed bool) (interlock.Veto, error) {
	containing := s.HasOpenContainment()
	suspecting := s.w.challenges.Load().hasOpenSuspects(key.Line, key.Station)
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
		facts.Run = &run.Run
		facts.Suspect = interlock.RefuseIf(suspect)
		if err != nil {
			return err
		}
		var suspicion interlock.Fact
		reads, finishObjections := s.readObjections(q, run, &suspicion)
		var candidates []frameOfRun
		if containing {
			reads = append(reads, containmentCandidates(q.Dialect(), run).allInto(&candidates))
		}
		if err := reads.run(ctx, q); err != nil {
			return err
		}
		facts.Contained, err = s.containmentFact(ctx, q, run, candidates)
		if err = cmp.Or(err, finishObjections(ctx)); !suspect {
			facts.Suspect = suspicion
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
