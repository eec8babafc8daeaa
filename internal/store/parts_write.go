package store

import (
	"context"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// addToPart adds frame m, which is row n of the results table, to an inspection (`to.part`). It then saves the
// inspection under the given revision.
func (t *Tx) addToPart(to placement, m frameInfo, n int64, revision uint64, state inspection.FrameState) error {
	p := to.part
	f := m.frame
	at := time.UnixMicro(m.received).UTC()
	var recipe inspection.RecipeRef
	if m.judged != nil {
		recipe = m.judged.Recipe
	}
	if recipe.Name == "" {
		recipe.Name = f.Recipe
	}
	before := p.Run
	isNew := p.n == 0
	if isNew {
		if err := t.closeRequest(p.RunID); err != nil {
			return err
		}
		p.n = n
		p.Number = n
		p.ID = f.Key.ID()
	}
	if to.replaces != nil {
		if err := t.markAsDuplicate(to.replaces, p); err != nil {
			return err
		}
	}
	if isNew || to.replaces != nil && (p.Frames() == 0 || p.RecipeRevision == 0 && p.Recipe == recipe.Name) {
		p.Recipe = recipe.Name
		p.RecipeRevision = recipe.Revision
	} else if recipe.Name != p.Recipe && p.OtherRecipe == "" {
		p.OtherRecipe = recipe.Name
	}
	for _, s := range [...]struct {
		of    *string
		value string
	}{{&p.Lot, f.Lot}, {&p.WorkOrder, f.WorkOrder}, {&p.Product, f.Product}} {
		if *s.of == "" {
			*s.of = s.value
		}
	}
	p.extendTimeRange(at)
	p.Add(m.spec, f.View, state.Verdict)
	p.NoteCodes(m.judged)
	p.CountFindings(f, inspection.FrameState{}, state, m.at.Received)
	if to.replaces == nil { // a resent image keeps its original capture time
		p.observe(m, state.Verdict)
	}
	t.noteForChallenges(p, m)
	return t.saveRun(p, to.others, runChange{
		before:   before,
		revision: revision,
		insert:   isNew,
		joins:    isNew,
	})
}

// changePart loads the part with the given number, calls change on it, and saves it with the given revision number.
func (t *Tx) changePart(part int64, revision uint64, change func(p *partRow)) error {
	p, err := partByNumber(part).First(t.ctx, t)
	if err != nil {
		return err
	}
	if p == nil {
		return fmt.Errorf("part %d of a result is not there: %s", part, damagedRemedy)
	}
	before := p.Run
	change(p)
	return t.resaveRun(p, before, revision)
}

// resaveRun saves a change to a part's inspection (run) that is already in the database.
func (t *Tx) resaveRun(p *partRow, before trace.Run, revision uint64) error {
	others, err := t.runsOf(stationSerialOf(&p.Run))
	if err != nil {
		return err
	}
	return t.saveRun(p, others, runChange{before: before, revision: revision})
}

// updatePartOfFrame updates a part after one of its frames has changed, for example through an operator's decision. The
// argument `was` is the frame's previous state.
func (t *Tx) updatePartOfFrame(r *resultRow, was inspection.FrameState, revision uint64) error {
	view := r.Frame.View
	is := r.counted
	if counts, err := t.copyCounts(r); err != nil {
		return err
	} else if counts {
		r.duplicate = false
		open := !r.IsChallengePart && inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions)
		if _, err := t.Exec("UPDATE results SET duplicate = 0, open = $2 WHERE n = $1", r.n, open); err != nil {
			return err
		}
		return t.changePart(r.part, revision, func(p *partRow) {
			p.noteCodesOf(r)
			p.extendTimeRange(r.Received)
			p.Add(inspection.PartSpec{}, view, is.Verdict)
			p.CountFindings(&r.Frame, inspection.FrameState{}, is, t.w.timeline.now())
		})
	}
	hasLateCodes := len(r.Judgements) > 1 && len(r.Judgements[len(r.Judgements)-1].Codes) > 0
	if r.part == 0 || r.duplicate || was == is && !hasLateCodes {
		return nil
	}
	return t.changePart(r.part, revision, func(p *partRow) {
		p.noteCodesOf(r)
		p.Change(view, was.Verdict, view, is.Verdict)
		p.CountFindings(&r.Frame, was, is, t.w.timeline.now())
	})
}

func (p *partRow) noteCodesOf(r *resultRow) {
	for i := range r.Judgements {
		p.NoteCodes(&r.Judgements[i])
	}
}

// extendTimeRange extends the interval [p.earliest, p.Last] to include `received`.
func (p *partRow) extendTimeRange(received time.Time) {
	if received.Before(p.earliest) {
		p.earliest = received
	}
	if received.After(p.Last) {
		p.Last = received
	}
}

// assignPart is called when a missing frame finally arrives. It adds the frame's placeholder result r to a part or, if
// r already has a part, updates that part.
func (t *Tx) assignPart(r *resultRow, m frameInfo) error {
	m.received = r.Received.UnixMicro()
	state := r.State()
	revision, err := t.nextRevision()
	if err != nil {
		return err
	}
	if r.part != 0 {
		return t.changePart(r.part, revision, func(p *partRow) {
			p.Change(r.Frame.View, state.Verdict, m.frame.View, state.Verdict)
			p.CountFindings(&r.Frame, state, inspection.FrameState{}, m.at.Received)
			p.CountFindings(m.frame, inspection.FrameState{}, state, m.at.Received)
			p.observe(m, state.Verdict)
		})
	}
	to, err := t.runOf(m)
	if err != nil {
		return err
	}
	r.part = to.copyOf
	r.duplicate = to.copyOf != 0
	r.IsChallengePart = t.isChallengePart(m.frame, to)
	if to.part != nil {
		if err := t.addToPart(to, m, r.n, revision, state); err != nil {
			return err
		}
		r.part = to.part.n
	}
	return t.Update("results", []Column{{"part", r.part}, {"duplicate", r.duplicate}, {"master", r.IsChallengePart}},
		Column{"n", r.n})
}

// writePart inserts or updates the row of part p, with the given revision number. The argument `before` is the part's
// previous state.
func (t *Tx) writePart(p *partRow, before trace.Run, revision uint64, isNew bool) error {
	t.stats.trackPart(p)
	t.invalidatePart(p)
	p.Revision = revision
	t.trackStoppedSerial(&p.Run, &before)
	if p.ShouldNotify(before) {
		p.Event = revision
	}
	p.storedRework = p.reworkJSON()
	if !p.Complete && !p.Closed {
		t.trackDeadline(p.deadline)
	}

	columns, err := p.changingColumns()
	if err != nil {
		return err
	}
	if isNew {
		err = t.Insert("parts", append(columns, p.fixedColumns()...))
	} else {
		err = t.updateExistingRow("parts", columns, p.n)
	}
	if err != nil {
		return fmt.Errorf("write a part: %w", err)
	}
	if err := t.indexOtherSerials(p); err != nil {
		return fmt.Errorf("write the other serials of a part: %w", err)
	}
	return t.syncQueue(p)
}

// closeBatch limits the parts closed per transaction, because each transaction delays incoming frames.
const closeBatch = 200

// CloseParts closes the parts that have timed out waiting for images, and returns how many it closed. It also closes
// inspection requests that a crashed node left open. It does nothing until this node's journal has been fully copied to
// the database.
func (s *Store) CloseParts(ctx context.Context) (closed int, err error) {
	if !s.cfg.shared() {
		return s.closeOverdue(ctx)
	}
	// The missing images may be among the records that have not reached the database yet.
	if j := s.w.journal.Load(); j != nil && j.hasBacklog() {
		return 0, nil
	}
	now := s.Now()
	if s.isFar() {
		now = now.Add(-farCloseDelay)
	}
	from := s.w.deadlines.advance(now)
	found, err := s.anyOverdue(ctx, from, now)
	if err != nil {
		err = fmt.Errorf("store: look for overdue parts: %w", err)
	} else if found {
		closed, err = s.closeOverdue(ctx)
	}
	if err != nil {
		s.w.deadlines.lower(from)
	}
	return closed, err
}

func (s *Store) closeOverdue(ctx context.Context) (closed int, err error) {
	if err := s.closeOverdueRequests(ctx); err != nil {
		return 0, fmt.Errorf("store: close requests: %w", err)
	}
	for {
		n, err := s.closeNextParts(ctx)
		if err != nil {
			return closed, fmt.Errorf("store: close parts: %w", err)
		}
		if closed += n; n < closeBatch {
			return closed, nil
		}
	}
}

func (s *Store) closeNextParts(ctx context.Context) (n int, err error) {
	due := s.dialect().
		Indexed("parts p", "parts_waiting") +
		" WHERE p.complete = 0 AND p.closed = 0 AND p.deadline <= $1"
	now := int64(s.Now())
	// Check without the write lock first, because usually no part is overdue.
	if first, err := s.queryInt(ctx, "SELECT p.n FROM "+due+" LIMIT 1", now); err != nil || first == 0 {
		return 0, err
	}

	closeDue := func(t *Tx) error {
		ps, err := selectParts(due+" ORDER BY p.deadline LIMIT $2", now, closeBatch).All(t.ctx, t)
		if err != nil {
			return err
		}
		n = len(ps)
		return t.closeParts(ps)
	}
	if err := s.w.transact(ctx, closeDue); err != nil {
		return 0, err
	}
	s.changes.Notify()
	return n, nil
}

func (t *Tx) closeParts(parts []*partRow) error {
	t.prefetchChanges(parts)
	for _, p := range parts {
		revision, err := t.nextRevision()
		if err != nil {
			return err
		}
		err = t.changePart(p.n, revision, func(p *partRow) {
			p.Closed = true
			t.noteChallengeRun(p)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
