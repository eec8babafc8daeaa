package store

import (
	"context"
	"fmt"
	"strconv"

	"github.com/assay-vision/assay/inspection"
)

// A containment finds its frames by following the order of changes. So one rule covers the frames that were there at
// the dry run, and those that a journal or a camera's spool delivers later.
const (
	// scopeWindow and scopePage bound the revisions that one read searches, and the frames that it returns.
	scopeWindow = 20_000
	scopePage   = 100
	// scopeIdle is by how many revisions a cursor may lag while nothing is found. It saves a write each second.
	scopeIdle = 500
)

// ScopePage is the next frames in the scope of a containment that it does not list yet.
type ScopePage struct {
	Results  []inspection.Result
	More     bool // the record has further changes
	Planning bool // the dry run is not complete

	containment string
	from, to    uint64 // revisions
	parts       map[inspection.ResultID]int64
}

// Listing is the reason for listing a frame of a ScopePage.
type Listing struct {
	Result    *inspection.Result
	Why       string
	Judgement *inspection.Judgement // see inspection.Result.NewEvidence; nil: the frame is unjudged

	Clean   bool   // it passes, or shows nothing new
	Pending bool   // it is still to be judged
	Replay  string // that will judge a pending frame; may be empty
}

// NextInScope reads the next page of a containment. The same page comes again until ListInScope has recorded it.
func (s *Store) NextInScope(ctx context.Context, id string) (page ScopePage, err error) {
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		c, err := readContainment(ctx, q, id)
		if err != nil {
			return err
		}
		last, err := ReadRevision(ctx, q)
		if err != nil {
			return err
		}
		after := c.cursor
		if after == 0 {
			if after, err = scopeStart(q.Dialect(), c.Scope, last).One(ctx, q); err != nil {
				return err
			}
		}
		if after, err = skipUnused(q.Dialect(), after, last).One(ctx, q); err != nil {
			return err
		}
		page = ScopePage{
			containment: id,
			Planning:    c.State == inspection.ContainmentPlanning,
			from:        c.cursor,
			to:          min(after+scopeWindow, last),
			parts:       map[inspection.ResultID]int64{},
		}
		rs, err := readWithEvidence(ctx, q, scopeQuery(q.Dialect(), &c, after, page.to))
		for _, r := range rs {
			page.Results = append(page.Results, r.Result)
			page.parts[r.ID] = r.part
		}
		if len(rs) == scopePage {
			page.to = rs[scopePage-1].Revision
		}
		page.More = page.to < last
		return err
	})
	if err != nil {
		return ScopePage{}, fmt.Errorf("store: search the frames of containment %s: %w", id, err)
	}
	return page, nil
}

// scopeStart selects a revision before the first frame of a scope, or last if it has none. The "+ 0" keeps the planner
// from walking the table from its beginning.
func scopeStart(d Dialect, scope inspection.ContainmentScope, last uint64) Query[uint64] {
	const first = "SELECT coalesce(min(n + 0) - 1, $1) FROM "
	if scope.Lot == "" {
		return SelectValues[uint64](first+d.Indexed("results", "results_verdict")+` WHERE simulated = 0
			AND effective_verdict IN ('PASS', 'REVIEW', 'FAIL', 'UNDETERMINED') AND received >= $2`,
			int64(last), scope.From.UnixMicro())
	}
	ofLot := func(table string) string {
		return "SELECT n FROM " + d.Indexed(table, table+"_lot") + " WHERE lot = $2 AND lot <> ''"
	}
	return SelectValues[uint64](first+"("+ofLot("results")+" UNION ALL "+ofLot("parts")+") l", int64(last), scope.Lot)
}

// skipUnused selects the revision before the next change of a result, or last if there is none. Revisions jump at a
// restore, further than any search could step.
func skipUnused(d Dialect, after, last uint64) Query[uint64] {
	changed := d.Indexed("results", "results_changed") + " WHERE revision <> n AND revision > $1"
	return SelectValues[uint64](`SELECT coalesce(min(revision) - 1, $2) FROM (
		SELECT (SELECT n FROM results WHERE n > $1 ORDER BY n LIMIT 1) AS revision
		UNION ALL SELECT (SELECT revision FROM `+changed+` ORDER BY revision LIMIT 1)) later`, int64(after), int64(last))
}

// takenByWallClock is SQL for when the first image of the run p was taken. Its until and deadline are one moment by the
// wall clock and on the timeline. A camera's own clock must not decide: if it were hours behind, hours of later
// production would be held.
func takenByWallClock(d Dialect) string {
	return d.JSONInteger("p.run_order", "start") + " + p.until - p.deadline"
}

// unlistedInScope returns the terms for a frame r in the scope of a containment that has no item for it.
func unlistedInScope(d Dialect, c *containmentRow) *filterSQL {
	const ofPart = "(SELECT count(*) FROM parts p WHERE p.n = r.part AND %s) > 0"
	scope := c.Scope
	sel := filterSQL{terms: []string{"r.simulated = 0", "r.master = 0", "r.stub = 0", "r.duplicate = 0", "r.part <> 0"}}
	sel.restrictToLines("r.line", scope.Lines)
	sel.restrictToLines("r.line", filterValues(scope.Line))
	sel.restrictToLines("r.station", filterValues(scope.Station))
	sel.restrictToLines("r.recipe", scope.Recipes)
	if scope.Lot != "" {
		sel.addTerm("(r.lot = %[1]s OR r.lot = '' AND "+fmt.Sprintf(ofPart, "p.lot = %[1]s")+")", scope.Lot)
	}
	taken := takenByWallClock(d)
	from := sel.addArg(max(scope.From.UnixMicro(), 0))
	until := sel.addArg(scope.To.UnixMicro())
	spooled := fmt.Sprintf(ofPart, taken+" >= "+from+" AND "+taken+" < "+until)
	sel.terms = append(sel.terms, "r.received >= "+from, "(r.received < "+until+" OR "+spooled+")")
	sel.addTerm("(SELECT count(*) FROM containment_items i WHERE i.containment = %s AND i.result = r.n) = 0", c.ID)
	return &sel
}

// scopeQuery selects the unlisted frames of a containment whose last change is in (after, to], in that order.
func scopeQuery(d Dialect, c *containmentRow, after, to uint64) Query[*resultRow] {
	sel := unlistedInScope(d, c)
	window := " BETWEEN " + sel.addArg(int64(after+1)) + " AND " + sel.addArg(int64(to))
	scan := func(revision, table, which string) string {
		columns := selectListWith(new(resultRow).columns(), "r.revision", revision+" AS revision")
		return "SELECT " + columns + " FROM " + table + " WHERE " + revision + window + " AND " + which +
			" AND " + rowByRow(sel.terms...)
	}
	scans := []string{
		scan("r.n", d.Unindexed("results r"), "r.revision = r.n"),
		scan("r.revision", d.Indexed("results r", "results_changed"), "r.revision <> r.n"),
	}
	return NewQuery(scanResult, d.MergeScans(scans, "revision", strconv.Itoa(scopePage)), sel.args...)
}

// ListInScope lists some frames of a page, and moves on to the next page. The last page completes the dry run. It does
// nothing if another node has recorded the page first.
func (s *Store) ListInScope(ctx context.Context, page ScopePage, listed []Listing) error {
	if !page.Planning && len(page.Results) == 0 && page.to < page.from+scopeIdle {
		return nil
	}
	transact := s.w.transact
	if page.Planning { // a dry run changes no frame, so other nodes' frames need not wait for its many pages
		transact = s.w.transactInTurn
	}
	err := transact(ctx, func(t *Tx) error {
		c, err := t.lockContainment(page.containment)
		if err != nil || c.cursor != page.from || page.Planning != (c.State == inspection.ContainmentPlanning) {
			return err
		}
		for _, l := range listed {
			if l.needsNoHold() {
				continue
			}
			if err := t.InsertIfNew("containment_items", l.columns(&c, page)); err != nil {
				return err
			}
		}
		set := []Column{{"cursor", int64(page.to)}}
		if page.Planning && !page.More {
			set = append(set, Column{"state", inspection.ContainmentPlanned})
		}
		return t.Update("containments", set, Column{"id", c.ID})
	})
	if err != nil {
		return fmt.Errorf("store: list the frames of containment %s: %w", page.containment, err)
	}
	return nil
}

// neverPasses reports whether only a new run can let a frame's part pass. A hold would add nothing, and no operator
// could end it.
func neverPasses(r *inspection.Result) bool {
	good := inspection.Disposition{Kind: inspection.JudgedGood}
	return r.Effective.Verdict != inspection.Pass && checkShowsItsPart(&resultRow{Result: *r}, good) != nil
}

func (l Listing) needsNoHold() bool {
	return l.Clean || !l.Pending && l.Judgement == nil && neverPasses(l.Result)
}

// outcomeColumns are those of an item that change when a pending frame is judged.
func (l Listing) outcomeColumns(c *containmentRow) []Column {
	kind := inspection.Unjudged
	state := itemListed
	var judgement any
	switch {
	case l.needsNoHold():
		state = itemClean
	case l.Pending:
		kind = inspection.Pending
		state = itemPending
	case l.Judgement != nil:
		kind = inspection.Affected
		judgement = containmentJSON(l.Judgement)
	}
	return []Column{
		{"kind", kind},
		{"state", state},
		// An engineer can leave out only what is listed when they apply.
		{"optional", kind == inspection.Unjudged && c.State != inspection.ContainmentApplied},
		{"replay", l.Replay},
		{"why", l.Why},
		{"judgement", judgement},
	}
}

func (l Listing) columns(c *containmentRow, page ScopePage) []Column {
	r := l.Result
	return append(l.outcomeColumns(c), []Column{
		{"containment", page.containment},
		{"result", r.Number},
		{"id", r.ID},
		{"part", page.parts[r.ID]},
		{"node", r.Image.Node},
		{"recipe", r.Frame.Recipe},
		{"line", r.Frame.Key.Line},
		{"station", r.Frame.Key.Station},
		{"serial", r.Frame.Serial},
		{"run_id", r.Frame.RunID},
		{"view", r.Frame.View},
		{"received", r.Received.UnixMicro()},
	}...)
}
