package store

import (
	"errors"
	"fmt"

	"github.com/assay-vision/assay/inspection"
)

// RecordHold adds a containment's hold to a frame, or its withdrawal. evidence is the rejudgement that a hold rests on,
// or nil. It records nothing if the frame or its part was deleted, and no hold of a master.
func (t *Tx) RecordHold(
	id inspection.ResultID, d inspection.Disposition, evidence *inspection.Judgement,
) (recorded bool, _ error) {
	r, err := t.loadForUpdate(id)
	if errors.Is(err, inspection.ErrNotFound) || err == nil && r.Master && d.Kind != inspection.Withdrawn {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if p, err := partByNumber(r.part).First(t.ctx, t); p == nil {
		return false, err
	}

	if evidence != nil {
		// Not appendJudgement: that would withdraw earlier decisions, and undoing could not bring them back.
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
	return true, t.announcePart(r)
}

// ContainmentChanged makes each node's frames learn that a containment was applied, undone or retired.
func (t *Tx) ContainmentChanged() { t.checks.changed = true }

// announcePart tells consumers of a frame's change, also if the verdict of its part has stayed the same.
func (t *Tx) announcePart(r *resultRow) error {
	p, err := partByNumber(r.part).First(t.ctx, t)
	if p == nil || p.Event >= r.Revision {
		return err
	}
	before := p.Run
	before.Event = 0
	return t.resaveRun(p, before, r.Revision)
}

// checkHolds keeps a caller's disposition from getting round the hold of a containment.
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
			return nil // a repeat
		}
	}
	if holds := inspection.StandingHolds(r.Judgements, r.Dispositions); len(holds) > 0 {
		return fmt.Errorf("%w: judged_good states no revision, and containment %s holds the frame: "+
			"show that to the person, and send the revision that was shown", inspection.ErrStale, holds[0].Bulk)
	}
	return nil
}

// NeverPasses reports whether only a new run can let a frame's part pass. A hold would add nothing, and no operator
// could end it.
func NeverPasses(r *inspection.Result) bool {
	good := inspection.Disposition{Kind: inspection.JudgedGood}
	return r.Effective.Verdict != inspection.Pass && checkShowsItsPart(&resultRow{Result: *r}, good) != nil
}
