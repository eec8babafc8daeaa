package containment

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store"
)

// These constants tune the search for the frames that a containment covers. The search reads results by revision, which
// is the order in which they were written. It therefore also finds frames that are delivered late.
const (
	// One read scans at most scopeWindow revisions and returns at most scopePage frames.
	scopeWindow = 20_000
	scopePage   = 100
	// While a scan finds no frames, its position is saved only once every scopeIdle revisions. It would otherwise write
	// to the database every second.
	scopeIdle = 500
)

// ScopePage is one page of the search for a containment's frames. It contains matching frames that are not yet on the
// containment's list.
type ScopePage struct {
	Results  []inspection.Result
	More     bool // there are more revisions to scan
	Planning bool // the dry run is not complete

	containment string
	from, to    uint64 // the range of revisions that the page covers
	parts       map[inspection.ResultID]int64
	examined    int // the number of parts whose first frame in the scope lies in that range
}

// Listing describes how and why a frame is added to a containment's list.
type Listing struct {
	Result *inspection.Result
	Why    string
	// Judgement contains the new defects found by judging the image again. It is nil if the image passed or was not
	// judged.
	Judgement *inspection.Judgement

	Clean   bool   // Clean is true if judging the image again found no new defect.
	Pending bool   // the frame has yet to be judged
	Replay  string // the ID of the replay that will judge a pending frame, if any
}

// NextInScope returns the next page of frames in a containment's scope. It does not advance the containment's cursor.
// To do that, pass the page to ListInScope.
func (s SQLStore) NextInScope(ctx context.Context, id string) (page ScopePage, err error) {
	err = s.DB().Queries.Snapshot(ctx, func(q store.Querier) error {
		c, err := readContainment(ctx, q, id)
		if err != nil {
			return err
		}
		last, err := store.ReadRevision(ctx, q)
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
			Planning:    c.State == Planning,
			from:        c.cursor,
			to:          min(after+scopeWindow, last),
		}
		page.Results, page.parts, err = c.search().Unlisted(ctx, q, after, page.to, scopePage)
		if len(page.Results) == scopePage {
			page.to = page.Results[scopePage-1].Revision
		}
		page.More = page.to < last
		if err == nil {
			page.examined, err = c.search().CountNewParts(ctx, q, after, page.to)
		}
		return err
	})
	if err != nil {
		return ScopePage{}, fmt.Errorf("store: search the frames of containment %s: %w", id, err)
	}
	return page, nil
}

// scopeStart returns a query for the position at which a containment starts scanning results. The position is just
// before the first frame in scope, or `last` if no frame is in scope.
//
// The "+ 0" in the SQL stops the query planner from reading the table from its beginning.
func scopeStart(d store.Dialect, scope inspection.ContainmentScope, last uint64) store.Query[uint64] {
	const first = "SELECT coalesce(min(n + 0) - 1, $1) FROM "
	if scope.Lot == "" {
		return store.SelectValues[uint64](first+d.Indexed("results", "results_verdict")+` WHERE simulated = 0
			AND effective_verdict IN ('PASS', 'REVIEW', 'FAIL', 'UNDETERMINED') AND received >= $2`,
			int64(last), scope.From.UnixMicro())
	}
	ofLot := func(table string) string {
		return "SELECT n FROM " + d.Indexed(table, table+"_lot") + " WHERE lot = $2 AND lot <> ''"
	}
	text := first + "(" + ofLot("results") + " UNION ALL " + ofLot("parts") + ") l"
	return store.SelectValues[uint64](text, int64(last), scope.Lot)
}

// skipUnused returns a query that finds the end of the gap in revision numbers that follows `after`. A database restore
// leaves a gap that is too large to step through. The query yields the next revision of any result minus 1, or `last`
// if there is none.
func skipUnused(d store.Dialect, after, last uint64) store.Query[uint64] {
	changed := d.Indexed("results", "results_changed") + " WHERE revision <> n AND revision > $1"
	return store.SelectValues[uint64](`SELECT coalesce(min(revision) - 1, $2) FROM (
		SELECT (SELECT n FROM results WHERE n > $1 ORDER BY n LIMIT 1) AS revision
		UNION ALL SELECT (SELECT revision FROM `+changed+` ORDER BY revision LIMIT 1)) later`, int64(after), int64(last))
}

// ListInScope saves the progress of a containment's search for affected frames. The caller gets a page of frames from
// NextInScope, and passes the affected ones as `listed`. ListInScope adds them to the containment and advances its
// cursor, unless another node has already done so. After the last page, the state changes from Planning to Planned.
func (s SQLStore) ListInScope(ctx context.Context, page ScopePage, listed []Listing) error {
	if !page.Planning && len(page.Results) == 0 && page.to < page.from+scopeIdle {
		return nil
	}
	transact := s.DB().Transact
	if page.Planning { // a dry run changes no results, so it need not block other nodes' commits
		transact = s.DB().TransactInTurn
	}
	err := transact(ctx, func(t *store.Tx) error {
		c, err := lockContainment(t, page.containment)
		if err != nil || c.cursor != page.from || page.Planning != (c.State == Planning) {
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
		set := []store.Column{{"cursor", int64(page.to)}}
		if c.Examined != nil {
			set = append(set, store.Column{"examined", *c.Examined + page.examined})
		}
		if page.Planning && !page.More {
			set = append(set, store.Column{"state", Planned})
		}
		return t.Update("containments", set, store.Column{"id", c.ID})
	})
	if err != nil {
		return fmt.Errorf("store: list the frames of containment %s: %w", page.containment, err)
	}
	return nil
}

func (l Listing) needsNoHold() bool {
	return l.Clean || !l.Pending && l.Judgement == nil && store.NeverPasses(l.Result)
}

// outcomeColumns returns the item columns that change when a pending frame is judged.
func (l Listing) outcomeColumns(c *containmentRow) []store.Column {
	kind := Unjudged
	state := store.ItemListed
	var judgement any
	switch {
	case l.needsNoHold():
		state = store.ItemClean
	case l.Pending:
		kind = Pending
		state = store.ItemPending
	case l.Judgement != nil:
		kind = Affected
		judgement = containmentJSON(l.Judgement)
	}
	return []store.Column{
		{"kind", kind},
		{"state", state},
		// When applying a containment, the user chooses whether to put its Unjudged frames on hold. Frames listed after
		// that missed the choice, so they are always held.
		{"optional", kind == Unjudged && c.State != Applied},
		{"replay", l.Replay},
		{"why", l.Why},
		{"judgement", judgement},
	}
}

func (l Listing) columns(c *containmentRow, page ScopePage) []store.Column {
	r := l.Result
	return append(l.outcomeColumns(c), []store.Column{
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
