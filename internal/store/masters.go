package store

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// isMaster reports whether a new frame is recorded as that of a master part.
func (t *Tx) isMaster(f *inspection.Frame, to placement) bool {
	if to.part != nil {
		return to.part.Master
	}
	return !f.Simulated && t.challenges.masters[f.Serial]
}

// continuesMaster reports whether a master's frame belongs to a run. Each view that the run has begins a new one, so
// that a second try is judged without the first.
func (p *partRow) continuesMaster(m frameInfo) bool {
	return p.Master && !p.Order.HasView(m.frame.View) && p.Order.Continues(m.at.Taken, m.timeout())
}

// saveMasterRun is saveRun for a master. Its runs inherit nothing, need no repair and have no limit. The one that was
// recorded last decides, although the interlock refuses them all.
func (t *Tx) saveMasterRun(p *partRow, others []*partRow, c runChange) error {
	// What its images show of other parts still counts against these.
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
		if r.Master { // a run from the serial's time as a product keeps its findings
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

// bindMaster is bindSerial for a master's serial. It takes the part's frames out of the statistics, the review queue
// and the training data.
func (t *Tx) bindMaster(p *partRow, runs serialRuns, serial string) error {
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
			return fmt.Errorf("mark the frame of a master: %w", err)
		}
	}
	for _, r := range runs.here {
		overlaps := slices.ContainsFunc(p.Views, func(v trace.ViewTally) bool { return r.Order.HasView(v.View) })
		sameRun := r.RunID == p.RunID && r.Order.Continues(p.Order.Start, p.Until.Sub(p.First))
		if r.Master && sameRun && !overlaps {
			return t.joinRun(p, r, runs)
		}
	}
	p.Master = true
	return t.addAsNewRun(p, runs, serial)
}
