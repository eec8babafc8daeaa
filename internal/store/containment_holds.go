package store

import (
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// RecordHold records disposition d, with which a containment puts a frame on hold or takes it off hold. evidence, if
// not nil, is the new judgement that justifies the hold.
//
// It records nothing if the frame or its part has been deleted, or if d would put a challenge part on hold.
func (t *Tx) RecordHold(
	id inspection.ResultID, d inspection.Disposition, evidence *inspection.Judgement,
) (recorded bool, _ error) {
	r, err := t.loadForUpdate(id)
	if errors.Is(err, inspection.ErrNotFound) || err == nil && r.IsChallengePart && d.Kind != inspection.Withdrawn {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if run, err := runByNumber(r.run).First(t.ctx, t); run == nil {
		return false, err
	}

	if evidence != nil {
		// Insert the judgement directly. Calling appendJudgement could withdraw operators' earlier dispositions, and
		// undoing the hold would not bring those dispositions back.
		j, err := encodeJudgement(*evidence)
		if err != nil {
			return false, err
		}
		d.Judgement = len(r.Judgements)
		if err := t.insertJudgement(r.n, d.Judgement, r.Received.UnixMicro(), j); err != nil {
			return false, err
		}
		r.Judgements = append(r.Judgements, j.Judgement)
	}
	if err := t.insertDisposition(r, d); err != nil {
		return false, err
	}
	was := r.counted
	if err := t.updateEffective(r); err != nil || r.counted == was {
		return true, err
	}
	return true, t.announceRun(r)
}

// ContainmentChanged makes all nodes refresh their caches once t commits. Call it whenever a containment takes effect
// or ends.
func (t *Tx) ContainmentChanged() { t.challengeTracker.changed = true }

// announceRun makes webhooks and other receivers get a new message about the frame's run, even if the run's verdict has
// not changed.
func (t *Tx) announceRun(r *resultRow) error {
	run, err := runByNumber(r.run).First(t.ctx, t)
	if run == nil || run.Event >= r.Revision {
		return err
	}
	before := run.Run
	before.Event = 0
	return t.resaveRun(run, before, r.Revision)
}

// checkHolds returns an error if disposition d would bypass a containment, which puts suspect frames on hold in bulk.
// It refuses two kinds of disposition:
//   - A disposition about the hold itself, rather than about the frame.
//   - JudgedGood on a held frame without d.Revision, which would show that the operator has seen the hold.
func checkHolds(r *resultRow, d inspection.Disposition) error {
	if d.OfContainment() {
		return fmt.Errorf("%w: disposition %q names the hold of a containment: "+
			"decide on the frame, or use 'assay containments undo'", inspection.ErrInvalid, d.ID)
	}
	if d.Kind != inspection.JudgedGood || d.Revision != 0 {
		return nil
	}
	for _, known := range r.Dispositions {
		if known.ID == d.ID {
			return nil // This is a retry of a disposition that is already recorded.
		}
	}
	if holds := inspection.UnresolvedHolds(r.Judgements, r.Dispositions); len(holds) > 0 {
		return fmt.Errorf("%w: judged_good states no revision, and containment %s holds the frame: "+
			"show that to the person, and send the revision that was shown", inspection.ErrStale, holds[0].Bulk)
	}
	return nil
}

// NeverPasses reports whether no disposition could make the frame pass, so that only a new run can help. Do not put
// such a frame on hold, because nobody could end the hold.
func NeverPasses(r *inspection.Result) bool {
	good := inspection.Disposition{Kind: inspection.JudgedGood}
	return r.Effective.Verdict != inspection.Pass && checkShowsItsPart(&resultRow{Result: *r}, good) != nil
}
