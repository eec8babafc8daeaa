package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// The states of a row of containment_items.
const (
	itemPending = "pending"
	itemClean   = "clean" // it was pending, and needs no hold
	itemListed  = "listed"
	itemHeld    = "held"
	itemEnded   = "ended" // its hold was withdrawn, or its part was deleted or has turned out to be a master
)

// expiredItemsBatch is how many frames of an expired dry run are deleted in one transaction.
const expiredItemsBatch = 500

// dueItem is a listed frame whose hold must be recorded or withdrawn.
type dueItem struct {
	result    int64
	id        inspection.ResultID
	judgement *inspection.Judgement
}

// expired reports whether the containment no longer looks for late frames.
func (c *containmentRow) expired(now time.Time) bool {
	if c.State == inspection.ContainmentPlanning {
		return false
	}
	if c.Applied.By == "" {
		return now.Sub(c.Created.At) > inspection.DryRunLifetime
	}
	return c.State == inspection.ContainmentUndone || now.Sub(c.Created.At) > inspection.LateFrameWindow
}

// mayRetire reports whether the containment has expired, refuses no part that lacks its hold, and awaits no journal.
func (c *containmentRow) mayRetire(ctx context.Context, q Querier, w *writer, now time.Time) (bool, error) {
	if expired := c.expired(now); !expired || c.State != inspection.ContainmentApplied {
		return expired, nil
	}
	text := "SELECT count(*) FROM containment_items WHERE containment = $1 AND (state = 'pending' OR " + c.dueTerm() + ")"
	var unsettled int
	var nodes clusterState
	reads := readBatch{SelectValues[int](text, c.ID).oneInto(&unsettled)}
	if w.shared {
		reads = append(reads, nodes.reads(w.timeline, "WHERE false")...)
	}
	if err := reads.run(ctx, q); err != nil || unsettled > 0 {
		return false, err
	}
	if slices.ContainsFunc(nodes.journals, func(j journalRow) bool {
		return !nodes.isReplaced(j) && now.Add(j.renewed.Sub(nodes.now)).Before(c.Scope.To)
	}) {
		return false, nil
	}
	last, err := ReadRevision(ctx, q)
	if err != nil || last > c.cursor+scopeWindow {
		return false, err
	}
	unsearched, err := scopeQuery(q.Dialect(), c, c.cursor, last).All(ctx, q)
	return len(unsearched) == 0 && err == nil, err
}

// readDue reads a containment and the next frames that it must change.
func readDue(ctx context.Context, q Querier, id string) (c containmentRow, due []dueItem, err error) {
	if c, err = readContainment(ctx, q, id); err != nil {
		return c, nil, err
	}
	where := c.dueTerm()
	switch {
	case c.State == inspection.ContainmentUndone:
		where = "state = '" + itemHeld + "'"
	case c.State != inspection.ContainmentApplied:
		return c, nil, nil
	}
	// By kind, so that the affected frames come first.
	from := q.Dialect().Indexed("containment_items", "containment_items_state") +
		" WHERE containment = $1 AND " + where + " ORDER BY optional, kind, result LIMIT $2"
	due, err = SelectRows(func(it *dueItem) []Column {
		return []Column{{"result", &it.result}, {"id", &it.id}, {"judgement", JSONColumn{&it.judgement}}}
	}, from, id, bulkBatch).All(ctx, q)
	return c, due, err
}

// WorkOnContainment does the next small transaction of a containment, and reports whether there was one. It holds a few
// frames, withdraws a few holds, or cleans up after expiry. A frame and its row in the list change together, so any
// nodes may call it at any time.
func (s *Store) WorkOnContainment(ctx context.Context, id string) (worked bool, err error) {
	if s.w.shared && s.w.diskFull.Load() { // a node whose journal takes the receipts does it
		return false, nil
	}
	now := s.cfg.Now()
	// Usually nothing is due, so the write lock is not taken.
	err = s.nodePool.Snapshot(ctx, func(q Querier) error {
		c, due, err := readDue(ctx, q, id)
		if worked = len(due) > 0; !worked && err == nil {
			worked, err = c.mayRetire(ctx, q, s.w, now)
		}
		return err
	})
	if err == nil && worked {
		err = s.w.transact(ctx, func(t *Tx) error { return t.workOnContainment(id, now) })
		s.changes.Notify()
	}
	if err != nil {
		return false, fmt.Errorf("store: containment %s: %w", id, err)
	}
	return worked, nil
}

func (t *Tx) workOnContainment(id string, now time.Time) error {
	c, due, err := readDue(t.ctx, t, id)
	if err != nil {
		return err
	}
	if len(due) == 0 {
		if ok, err := c.mayRetire(t.ctx, t, t.w, now); !ok {
			return err
		}
		return t.retireContainment(&c)
	}
	for _, it := range due {
		state, err := t.changeHold(&c, it, now)
		if err != nil {
			return fmt.Errorf("result %s: %w", it.id, err)
		}
		set := []Column{{"state", state}, {"judgement", nil}}
		err = t.Update("containment_items", set, Column{"containment", id}, Column{"result", it.result})
		if err != nil {
			return err
		}
	}
	return nil
}

// retireContainment ends the work on a containment. One that was never applied is deleted.
func (t *Tx) retireContainment(c *containmentRow) error {
	if c.Applied.By != "" {
		t.checks.changed = true
		return t.Update("containments", []Column{{"active", false}}, Column{"id", c.ID})
	}
	deleted, err := t.ExecCounting(`DELETE FROM containment_items WHERE containment = $1 AND result IN
		(SELECT result FROM containment_items WHERE containment = $1 LIMIT $2)`, c.ID, expiredItemsBatch)
	if err == nil && deleted < expiredItemsBatch {
		_, err = t.Exec("DELETE FROM containments WHERE id = $1", c.ID)
	}
	return err
}

// changeHold records or withdraws the hold of one frame, and returns the new state of its item.
func (t *Tx) changeHold(c *containmentRow, it dueItem, now time.Time) (state string, err error) {
	r, err := t.loadForUpdate(it.id)
	if errors.Is(err, inspection.ErrNotFound) || err == nil && r.Master && c.State != inspection.ContainmentUndone {
		return itemEnded, nil
	}
	if err != nil {
		return "", err
	}
	if p, err := partByNumber(r.part).First(t.ctx, t); p == nil {
		return itemEnded, err
	}

	state = itemHeld
	d := inspection.Disposition{
		ID:       inspection.HoldID(c.ID),
		Kind:     inspection.Contained,
		Bulk:     c.ID,
		Operator: c.Applied.By,
		Comment:  c.Applied.Reason,
		At:       now.UTC().Truncate(time.Microsecond),
	}
	if c.State == inspection.ContainmentUndone {
		state = itemEnded
		d.Of = d.ID
		d.ID += "-undo"
		d.Kind = inspection.Withdrawn
		d.Operator = c.Undone.By
		d.Comment = c.Undone.Reason
	} else if it.judgement != nil {
		// Not appendJudgement: that would withdraw earlier decisions, and undoing could not bring them back.
		j, err := encodeJudgement(*it.judgement)
		if err != nil {
			return "", err
		}
		d.Judgement = len(r.Judgements)
		if err := t.insertJudgement(r.n, d.Judgement, r.Received.UnixMicro(), j); err != nil {
			return "", err
		}
		r.Judgements = append(r.Judgements, j.Judgement)
	}
	if err := t.insertDisposition(r, d); err != nil {
		return "", err
	}
	was := r.counted
	if err := t.updateEffective(r); err != nil || r.counted == was {
		return state, err
	}
	return state, t.announcePart(r)
}

// announcePart tells consumers of a frame's change, also if the verdict of its part has stayed the same.
func (t *Tx) announcePart(r *resultRow) error {
	p, err := partByNumber(r.part).First(t.ctx, t)
	if p == nil || p.Event >= r.Revision {
		return err
	}
	before := p.Part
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
