package store

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// isChallengePart reports whether a new frame shows a challenge part.
func (t *Tx) isChallengePart(f *inspection.Frame, to placement) bool {
	if to.run != nil {
		return to.run.IsChallengePart
	}
	return !f.Simulated && t.challenges.challengeParts[f.Serial]
}

// continuesChallengePart reports whether the frame m belongs to the run of a challenge part. If `run` already has an
// image of the same view, m is a new attempt at the challenge, and starts its own run.
func (run *runRow) continuesChallengePart(m frameInfo) bool {
	return run.IsChallengePart && !run.Order.HasView(m.frame.View) && run.Order.Continues(m.at.Taken, m.timeout())
}

// saveChallengeRun is a simpler saveRun for challenge parts. The most recently recorded run always becomes the current
// one.
//
// This is enough because a challenge part inherits no defects, needs no repair, and may be inspected any number of
// times. The interlock refuses it whatever its verdict.
func (t *Tx) saveChallengeRun(run *runRow, others []*runRow, c runChange) error {
	// Drop the challenge part's own findings, which have an empty Serial. Keep those of other parts in the same images.
	run.Findings = slices.DeleteFunc(run.Findings, func(f trace.ViewFinding) bool { return f.Serial == "" })
	others = slices.DeleteFunc(others, func(r *runRow) bool { return r.n == run.n || !c.joins })
	for _, r := range others {
		run.Ordinal = max(run.Ordinal, r.Ordinal+1)
	}
	if err := t.writeRun(run, c.before, c.revision, c.insert); err != nil {
		return err
	}
	for _, r := range others {
		before := r.Run
		r.Replaced = true
		// Supersede r only if the part was already a challenge part then. Defects that were found while it was an
		// ordinary part must stay in force.
		if r.IsChallengePart {
			r.supersededBy = run.n
		} else if before.Replaced {
			continue
		}
		if err := t.rewriteRun(r, before); err != nil {
			return err
		}
	}
	return t.updateOtherSerials(run)
}

// bindChallengePart assigns the serial of a challenge part to `run`. Challenge parts are not production, so it also
// removes the run's frames from the statistics, the review queue and the training data.
func (t *Tx) bindChallengePart(run *runRow, runs serialRuns, serial string) error {
	from, args := run.framesClause(t.Dialect())
	frames, err := readWithEvidence(t.ctx, t, selectResults(from, args...))
	if err != nil {
		return err
	}
	for _, r := range frames {
		t.stats.trackResult(r)
		marked := []Column{
			{"master", true},
			{"open", false},
			{"superseded", false},
			{"held", false},
			{"labelled", false},
		}
		if err := t.Update("results", marked, Column{"n", r.n}); err != nil {
			return fmt.Errorf("mark the frame of a challenge part: %w", err)
		}
	}
	for _, r := range runs.here {
		overlaps := slices.ContainsFunc(run.Views, func(v trace.ViewTally) bool { return r.Order.HasView(v.View) })
		sameRun := r.RunID == run.RunID && r.Order.Continues(run.Order.Start, run.Until.Sub(run.First))
		if r.IsChallengePart && sameRun && !overlaps {
			return t.joinRun(run, r, runs)
		}
	}
	run.IsChallengePart = true
	return t.addAsNewRun(run, runs, serial)
}
