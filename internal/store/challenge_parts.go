package store

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// isChallengePart reports whether a new frame shows a challenge part.
func (t *Tx) isChallengePart(f *inspection.Frame, to placement) bool {
	if to.part != nil {
		return to.part.IsChallengePart
	}
	return !f.Simulated && t.challenges.challengeParts[f.Serial]
}

// continuesChallengePart reports whether the frame m belongs to p, an inspection of a challenge part. If p already has
// an image of the same view, m is a new attempt at the challenge, and starts its own inspection.
func (p *partRow) continuesChallengePart(m frameInfo) bool {
	return p.IsChallengePart && !p.Order.HasView(m.frame.View) && p.Order.Continues(m.at.Taken, m.timeout())
}

// saveChallengeRun is a simpler saveRun for challenge parts. The most recently recorded inspection always becomes the
// current one.
//
// This is enough because a challenge part inherits no defects, needs no repair, and may be inspected any number of
// times. The interlock refuses it whatever its verdict.
func (t *Tx) saveChallengeRun(p *partRow, others []*partRow, c runChange) error {
	// Drop the challenge part's own findings, which have an empty Serial. Keep those of other parts in the same images.
	p.Findings = slices.DeleteFunc(p.Findings, func(f trace.ViewFinding) bool { return f.Serial == "" })
	others = slices.DeleteFunc(others, func(r *partRow) bool { return r.n == p.n || !c.joins })
	for _, r := range others {
		p.Ordinal = max(p.Ordinal, r.Ordinal+1)
	}
	if err := t.writePart(p, c.before, c.revision, c.insert); err != nil {
		return err
	}
	for _, r := range others {
		before := r.Run
		r.Replaced = true
		// Supersede r only if the part was already a challenge part then. Defects that were found while it was an
		// ordinary part must stay in force.
		if r.IsChallengePart {
			r.supersededBy = p.n
		} else if before.Replaced {
			continue
		}
		if err := t.rewritePart(r, before); err != nil {
			return err
		}
	}
	return t.updateOtherSerials(p)
}

// bindChallengePart assigns the serial of a challenge part to p. Challenge parts are not production, so it also removes
// p's frames from the statistics, the review queue and the training data.
func (t *Tx) bindChallengePart(p *partRow, runs serialRuns, serial string) error {
	from, args := p.framesClause(t.Dialect())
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
		overlaps := slices.ContainsFunc(p.Views, func(v trace.ViewTally) bool { return r.Order.HasView(v.View) })
		sameRun := r.RunID == p.RunID && r.Order.Continues(p.Order.Start, p.Until.Sub(p.First))
		if r.IsChallengePart && sameRun && !overlaps {
			return t.joinRun(p, r, runs)
		}
	}
	p.IsChallengePart = true
	return t.addAsNewRun(p, runs, serial)
}
