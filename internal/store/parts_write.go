package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/postgres"
)

// partRow is a row of parts.
type partRow struct {
	n            int64              // 0: not written yet
	earliest     time.Time          // receipt of its frames; Part.First is that of the one that was recorded first
	deadline     inspection.Instant // from when on no more views are waited for
	supersededBy int64              // n of a run that surely is a later measurement; 0: none is
	overruled    int64              // see stats.CountPart; only flushSums writes it
	stored       partCount          // what it counted as when it was read
	hadLeftQueue bool               // leftQueue, as the row has it
	storedRework string             // Rework, as the row has it
	inspection.Part
}

// partColumns are read by scanPart, in this order.
const partColumns = `p.n, (SELECT id FROM results WHERE n = p.n) AS id, p.line, p.station, p.serial, p.run_id, p.run, p.lot, p.work_order,
	p.product, p.recipe, p.recipe_revision, p.other_recipe, p.verdict, p.complete, p.closed, p.replaced, p.expected_views, p.views, p.began, p.first,
	p.last, p.until, p.revision, p.event, p.run_order, p.deadline, p.superseded_by, p.serial_in_doubt, p.overruled,
	p.carrier, p.rework`

func scanPart(rows *sql.Rows) (*partRow, error) {
	var p partRow
	var views []viewTally
	var rework sql.NullString
	if err := rows.Scan(
		&p.n,
		&p.ID,
		&p.Line,
		&p.Station,
		&p.Serial,
		&p.RunID,
		&p.Run,
		&p.Lot,
		&p.WorkOrder,
		&p.Product,
		&p.Recipe,
		&p.RecipeRevision,
		&p.OtherRecipe,
		textColumn{&p.Verdict},
		&p.Complete,
		&p.Closed,
		&p.Replaced,
		jsonColumn{&p.Asked},
		jsonColumn{&views},
		timeColumn{&p.First},
		timeColumn{&p.earliest},
		timeColumn{&p.Last},
		timeColumn{&p.Until},
		&p.Revision,
		&p.Event,
		jsonColumn{
			&p.Order,
		},
		&p.deadline,
		&p.supersededBy,
		&p.SerialInDoubt,
		&p.overruled,
		&p.Carrier,
		&rework,
	); err != nil {
		return nil, fmt.Errorf("read a part: %w", err)
	}
	if rework.Valid {
		if err := json.Unmarshal([]byte(rework.String), &p.Rework); err != nil {
			return nil, fmt.Errorf("read a part's findings: %w", err)
		}
	}
	p.storedRework = rework.String
	p.Number = p.n
	for _, v := range views {
		p.Views = append(p.Views, inspection.ViewTally{View: v.View, Frames: v.Frames})
	}
	p.stored = p.count()
	p.hadLeftQueue = p.leftQueue()
	return &p, nil
}

// viewTally is the stored form of a view's counters.
type viewTally struct {
	View   string `json:"v,omitempty"`
	Frames [4]int `json:"n"` // by inspection.Verdict
}

// reworkJSON returns the stored form of the part's findings and repairs, which is empty for most parts.
func (p *partRow) reworkJSON() string {
	if p.Rework.IsZero() {
		return ""
	}
	text, _ := json.Marshal(&p.Rework) // no field can fail: its times are receipts
	return string(text)
}

// readParts runs a query over partColumns.
func readParts(ctx context.Context, q querier, query string, args ...any) ([]*partRow, error) {
	return readAll(ctx, q, scanPart, query, args...)
}

// readPart returns the one part that the terms select, or nil.
func readPart(ctx context.Context, q querier, terms string, args ...any) (*partRow, error) {
	ps, err := readParts(ctx, q, "SELECT "+partColumns+" FROM parts p "+terms+" LIMIT 1", args...)
	if err != nil || len(ps) == 0 {
		return nil, err
	}
	return ps[0], nil
}

// The terms that find a run. Each is a lookup, however many runs a serial has.
const (
	ofSerial    = "INDEXED BY parts_current WHERE p.serial = ?1 AND p.line = ?2 AND p.station = ?3 AND p.serial <> ''"
	latestRun   = ofSerial + " AND p.superseded_by = 0 AND p.replaced = 0"
	currentRuns = "SELECT " + partColumns + " FROM parts p " + ofSerial + " AND p.superseded_by = ?4 ORDER BY p.n DESC"
	namedRun    = "INDEXED BY parts_run WHERE p.run_id = ?1 AND p.serial = ?2 AND p.line = ?3 AND p.station = ?4 " +
		"AND p.run_id <> '' ORDER BY p.n DESC"
)

// addToPart counts a frame in its part. n is that of its result, revision that of the change.
func (t *tx) addToPart(to placement, m member, n int64, revision uint64, state inspection.FrameState) error {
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
	before := p.Part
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
		if err := t.discount(to.replaces, p); err != nil {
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
	p.cover(at)
	p.Add(m.spec, f.View, state.Verdict)
	p.CountFindings(f, inspection.FrameState{}, state, m.at.Received)
	if to.replaces == nil { // an image that was sent again is as old as it was
		p.observe(m, state.Verdict)
	}
	return t.saveRun(p, to.others, runChange{
		before:   before,
		revision: revision,
		insert:   isNew,
		joins:    isNew,
	})
}

// changePart applies change to an existing part, under a revision.
func (t *tx) changePart(part int64, revision uint64, change func(p *partRow)) error {
	p, err := readPart(t.ctx, t, "WHERE p.n = ?1", part)
	if err != nil {
		return err
	}
	if p == nil {
		return fmt.Errorf("part %d of a result is not there: %s", part, damagedRemedy)
	}
	before := p.Part
	change(p)
	return t.resaveRun(p, before, revision)
}

// resaveRun writes a run that was among those of its serial before.
func (t *tx) resaveRun(p *partRow, before inspection.Part, revision uint64) error {
	others, err := t.runsOf(&p.Part, 0)
	if err != nil {
		return err
	}
	return t.saveRun(p, others, runChange{before: before, revision: revision})
}

// recount updates a part after the evidence of one of its frames changed.
func (t *tx) recount(r *row, was inspection.FrameState, revision uint64) error {
	view := r.Frame.View
	is := r.counted
	if counts, err := t.copyCounts(r); err != nil {
		return err
	} else if counts {
		r.duplicate = false
		open := inspection.NeedsReview(r.Judgements, r.Announced, r.Dispositions)
		if _, err := t.exec("UPDATE results SET duplicate = 0, open = ?2 WHERE n = ?1", r.n, open); err != nil {
			return err
		}
		return t.changePart(r.part, revision, func(p *partRow) {
			p.cover(r.Received)
			p.Add(inspection.PartSpec{}, view, is.Verdict)
			p.CountFindings(&r.Frame, inspection.FrameState{}, is, t.w.timeline.now())
		})
	}
	if r.part == 0 || r.duplicate || was == is {
		return nil
	}
	return t.changePart(r.part, revision, func(p *partRow) {
		p.Change(view, was.Verdict, view, is.Verdict)
		p.CountFindings(&r.Frame, was, is, t.w.timeline.now())
	})
}

// cover widens the time in which the part's frames were received.
func (p *partRow) cover(received time.Time) {
	if received.Before(p.earliest) {
		p.earliest = received
	}
	if received.After(p.Last) {
		p.Last = received
	}
}

// assignPart finds the part of a former stub. A result that has a part stays in it.
func (t *tx) assignPart(r *row, m member) error {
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
	if to.part != nil {
		if err := t.addToPart(to, m, r.n, revision, state); err != nil {
			return err
		}
		r.part = to.part.n
	}
	_, err = t.exec("UPDATE results SET part = ?2, duplicate = ?3 WHERE n = ?1", r.n, r.part, r.duplicate)
	return err
}

var insertPart = insertInto(
	"parts",
	"n, line, station, serial, run_id, run, lot, work_order, product, recipe, recipe_revision",
	"other_recipe, verdict, complete, closed, replaced, expected_views, views, began, first, last, until, revision, event",
	"run_order, deadline, superseded_by, serial_in_doubt, rework, standing, carrier",
)

// writePart writes a part under a revision. before is its previous state.
func (t *tx) writePart(p *partRow, before inspection.Part, revision uint64, isNew bool) error {
	t.sums.trackPart(p)
	t.invalidatePart(p)
	p.Revision = revision
	t.noteStopped(&p.Part, &before)
	if p.ShouldNotify(before) {
		p.Event = revision
	}
	tallies := make([]viewTally, len(p.Views))
	for i, v := range p.Views {
		tallies[i] = viewTally{View: v.View, Frames: v.Frames}
	}
	views, err := json.Marshal(tallies)
	if err != nil {
		return fmt.Errorf("write a part's views: %w", err)
	}
	order, err := json.Marshal(&p.Order)
	if err != nil {
		return fmt.Errorf("write a part's order: %w", err)
	}
	var asked any
	if len(p.Asked) > 0 {
		b, err := json.Marshal(p.Asked)
		if err != nil {
			return fmt.Errorf("write a part's views: %w", err)
		}
		asked = string(b)
	}
	p.storedRework = p.reworkJSON()
	var rework any
	if p.storedRework != "" {
		rework = p.storedRework
	}
	if isNew {
		_, err = t.exec(
			insertPart,
			p.n,
			p.Line,
			p.Station,
			p.Serial,
			p.RunID,
			p.Run,
			p.Lot,
			p.WorkOrder,
			p.Product,
			p.Recipe,
			p.RecipeRevision,
			p.OtherRecipe,
			p.Verdict.String(),
			p.Complete,
			p.Closed,
			p.Replaced,
			asked,
			string(views),
			p.First.UnixMicro(),
			p.earliest.UnixMicro(),
			p.Last.UnixMicro(),
			p.Until.UnixMicro(),
			int64(p.Revision),
			int64(p.Event),
			string(order),
			int64(p.deadline),
			p.supersededBy,
			p.SerialInDoubt,
			rework,
			p.Stands(),
			p.Carrier,
		)
	} else {
		_, err = t.exec(
			`UPDATE parts SET run = ?2, lot = ?3, work_order = ?4, product = ?5, other_recipe = ?6, verdict = ?7, complete = ?8,
				closed = ?9, replaced = ?10, expected_views = ?11, views = ?12, first = ?13, last = ?14, revision = ?15, event = ?16,
				run_order = ?17, superseded_by = ?18, serial_in_doubt = ?19, rework = ?20, standing = ?21, until = ?22,
				recipe = ?23, recipe_revision = ?24 WHERE n = ?1`+postgres.OfExistingRow,
			p.n,
			p.Run,
			p.Lot,
			p.WorkOrder,
			p.Product,
			p.OtherRecipe,
			p.Verdict.String(),
			p.Complete,
			p.Closed,
			p.Replaced,
			asked,
			string(views),
			p.earliest.UnixMicro(),
			p.Last.UnixMicro(),
			int64(p.Revision),
			int64(p.Event),
			string(order),
			p.supersededBy,
			p.SerialInDoubt,
			rework,
			p.Stands(),
			p.Until.UnixMicro(),
			p.Recipe,
			p.RecipeRevision,
		)
	}
	if err != nil {
		return fmt.Errorf("write a part: %w", err)
	}
	return t.syncQueue(p)
}

// closeBatch is how many parts are closed in one transaction, for which frames wait.
const closeBatch = 200

// CloseParts closes incomplete parts whose timeout has passed, and returns their number. It also closes the
// requests that a killed node left open.
func (s *Store) CloseParts(ctx context.Context) (closed int, err error) {
	if err := s.closeOverdueRequests(ctx); err != nil {
		return 0, fmt.Errorf("store: close requests: %w", err)
	}
	for {
		n, err := s.closeSome(ctx)
		if err != nil {
			return closed, fmt.Errorf("store: close parts: %w", err)
		}
		if closed += n; n < closeBatch {
			return closed, nil
		}
	}
}

func (s *Store) closeSome(ctx context.Context) (n int, err error) {
	const due = "INDEXED BY parts_waiting WHERE p.complete = 0 AND p.closed = 0 AND p.deadline <= ?1"
	now := int64(s.Now())
	err = s.snapshot(ctx, s.nodePool, func(q querier) error { // usually there is none: avoid the write lock
		rows, err := q.QueryContext(ctx, "SELECT p.n FROM parts p "+due+" LIMIT 1", now)
		if err != nil {
			return err
		}
		return one(rows, new(int64))
	})
	if errors.Is(err, sql.ErrNoRows) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	if err := s.w.transact(ctx, func(t *tx) error {
		ps, err := readParts(
			t.ctx,
			t,
			"SELECT "+partColumns+" FROM parts p "+due+" ORDER BY p.deadline LIMIT ?2",
			now,
			closeBatch,
		)
		if err != nil {
			return err
		}
		for _, p := range ps {
			revision, err := t.nextRevision()
			if err != nil {
				return err
			}
			if err := t.changePart(p.n, revision, func(p *partRow) {
				p.Closed = true
			}); err != nil {
				return err
			}
		}
		n = len(ps)
		return nil
	}); err != nil {
		return 0, err
	}
	s.changes.Notify()
	return n, nil
}
