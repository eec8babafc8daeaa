package store

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// maxPartResults limits how many frames' results are loaded for one part.
const maxPartResults = 1000

// GetRun takes the result ID of a frame and returns the run to which that frame belongs. If there is no such run, the
// error wraps inspection.ErrNotFound.
func (s *Store) GetRun(ctx context.Context, id inspection.ResultID) (trace.Run, error) {
	var run *runRow
	err := s.nodePool.Snapshot(ctx, func(q Querier) (err error) {
		if run, err = runOfResult(id).First(ctx, q); err != nil {
			return err
		}
		if run == nil {
			return inspection.ErrNotFound
		}
		return run.readResultIDs(q.Dialect()).run(ctx, q)
	})
	if err != nil {
		return trace.Run{}, fmt.Errorf("store: part %s: %w", id, err)
	}
	return run.toRun(), nil
}

// toRun converts the row to a trace.Run. If the serial number belongs to a reusable carrier, Replaced is always false,
// because the carrier's next run is of a different run.
func (run *runRow) toRun() trace.Run {
	r := run.Run
	r.Replaced = run.Replaced && !run.Carrier
	return r
}

// framesClause returns the FROM and WHERE clauses that select a part's frames.
func (run *runRow) framesClause(d Dialect) (from string, args []any) {
	from = d.Indexed("results r", "results_serial") + " WHERE r.serial = $1 AND r.serial <> ''"
	by := run.Serial
	switch {
	case run.Serial != "":
	case run.RunID != "":
		from = d.Indexed("results r", "results_run") + " WHERE r.run_id = $1 AND r.run_id <> ''"
		by = run.RunID
	default:
		return "results r WHERE r.n = $1", []any{run.n}
	}
	return from + " AND r.received BETWEEN $2 AND $3 AND r.part = $4 AND r.duplicate = 0", []any{
		by,
		run.earliest.UnixMicro(),
		run.Last.UnixMicro(),
		run.n,
	}
}

// readResultIDs prepares the queries that fill in the result IDs in run.Views. A part with a single frame needs no
// query, so its ID is set directly.
func (run *runRow) readResultIDs(d Dialect) readBatch {
	if run.Frames() == 1 && run.earliest.Equal(run.Last) {
		run.Views[0].Results = []inspection.ResultID{run.ID}
		return nil
	}

	type frame struct {
		view string
		id   inspection.ResultID
	}
	from, args := run.framesClause(d)
	frames := SelectRows(func(f *frame) []Column {
		return []Column{{"r.view", &f.view}, {"r.id", &f.id}}
	}, fmt.Sprint(from, " ORDER BY r.received, r.n LIMIT ", maxPartResults), args...)

	return readBatch{frames.then(func(frames []frame) {
		for _, f := range frames {
			run.addResultID(f.view, f.id)
		}
	})}
}

// addResultID adds a frame's result ID to the named view. If the part has no such view, the ID goes to the view with
// the empty name.
func (run *runRow) addResultID(view string, id inspection.ResultID) {
	for _, name := range [...]string{view, ""} {
		i := slices.IndexFunc(run.Views, func(v trace.ViewTally) bool {
			return v.View == name
		})
		if i >= 0 {
			run.Views[i].Results = append(run.Views[i].Results, id)
			return
		}
	}
}

// ListRuns returns one page of runs, newest first. Pagination works as in List.
func (s *Store) ListRuns(ctx context.Context, q trace.RunQuery) (trace.RunPage, error) {
	return s.listAllRuns(ctx, q, withoutHeatmapPNG)
}

func (s *Store) listAllRuns(ctx context.Context, q trace.RunQuery, detail projection) (trace.RunPage, error) {
	sel, err := newRunFilter(s.dialect(), q)
	if err != nil {
		return trace.RunPage{}, err
	}
	return s.listRuns(ctx, q, sel, detail, everyRun)
}

func everyRun(*runRow) bool { return true }

// listRuns reads the page of sel that q asks for, and returns those of its runs that `keep` accepts.
func (s *Store) listRuns(
	ctx context.Context,
	q trace.RunQuery,
	sel *filterSQL,
	detail projection,
	keep func(*runRow) bool,
) (page trace.RunPage, err error) {
	limit, err := PageSize(q.Limit)
	if err != nil {
		return page, err
	}
	var after *position
	if q.Cursor != "" {
		at, err := q.PageKey()
		if err != nil {
			return page, err
		}
		after = positionOf(at)
	}
	columns, scan := detail.runs()
	sel.columns = columns
	var runs []*runRow
	err = s.DB().Search(ctx, func(ctx context.Context, qr Querier) (err error) {
		if sel, err = sel.withSkipScan(ctx, qr); err != nil {
			return err
		}
		found := Query[*runRow]{sel.pageStatement(after, false, limit+1), scan}.Cancellable(sel.dialect)
		if runs, err = found.All(ctx, qr); err != nil {
			return err
		}
		return loadResultIDs(ctx, qr, runs[:min(len(runs), limit)])
	})
	if err != nil {
		return page, fmt.Errorf("store: list parts: %w", err)
	}
	page.Runs = slices.Grow(page.Runs, len(runs))
	for _, run := range runs[:min(len(runs), limit)] {
		if keep(run) {
			page.Runs = append(page.Runs, run.toRun())
		}
	}
	if len(runs) > limit {
		last := runs[limit-1]
		page.Next = q.After(inspection.PageKey{Received: last.First, Number: last.n})
	}
	return page, nil
}

// loadResultIDs fills in the result IDs of each part's frames.
func loadResultIDs(ctx context.Context, q Querier, runs []*runRow) error {
	var reads readBatch
	for _, run := range runs {
		reads = append(reads, run.readResultIDs(q.Dialect())...)
	}
	return reads.run(ctx, q)
}

func newRunFilter(d Dialect, q trace.RunQuery) (*filterSQL, error) {
	if err := checkFilter(q.Verdicts, q.From, q.To); err != nil {
		return nil, err
	}
	if q.Stopped != nil {
		return nil, errNoStoppedFilter
	}
	s := &filterSQL{
		dialect: d,
		columns: runColumns,
		order:   sortKey{"p", "began", "n"},
		since:   q.From,
		until:   q.To,
		visible: "p.views <> '[]'",
	}
	var verdicts []string
	for _, v := range q.Verdicts {
		if quoted := "'" + v.String() + "'"; !slices.Contains(verdicts, quoted) {
			verdicts = append(verdicts, quoted)
		}
	}
	lead := func(index, column string) {
		s.from = d.Indexed("parts p", index)
		s.terms = append(s.terms, column+" <> ''")
		if len(verdicts) > 0 {
			s.terms = append(s.terms, rowByRow("p.verdict IN ("+strings.Join(verdicts, ", ")+")"))
		}
	}
	switch {
	case q.Serial != "":
		lead("parts_serial", "p.serial")
	case q.RunID != "":
		lead("parts_run", "p.run_id")
	case q.Lot != "":
		lead("parts_lot", "p.lot")
	case q.WorkOrder != "":
		lead("parts_work_order", "p.work_order")
	default:
		s.from = d.Indexed("parts p", "parts_verdict")
		s.groups = partGroups(q)
		// The index parts_verdict has to be scanned one verdict at a time. If the query names no verdict, scan all
		// four.
		if len(verdicts) == 0 {
			verdicts = []string{"'UNDETERMINED'", "'PASS'", "'REVIEW'", "'FAIL'"}
		}
		for _, v := range verdicts {
			s.scans = append(s.scans, "p.verdict = "+v)
		}
	}
	for _, f := range [...]struct{ term, value string }{
		{"p.serial = %s", q.Serial},
		{"p.line = %s", q.Line},
		{"p.station = %s", q.Station},
		{"p.run_id = %s", q.RunID},
		{"p.lot = %s", q.Lot},
		{"p.work_order = %s", q.WorkOrder},
		{"p.product = %s", q.Product},
		{"p.recipe = %s", q.Recipe},
		{hasField("p.fields"), q.Field.Member()},
	} {
		if f.value != "" {
			s.addTerm(f.term, f.value)
		}
	}
	s.restrictToLines("p.line", q.Lines)
	return s, nil
}

// RunsAfter returns the runs that match q and have changed after the cursor c.After, oldest change first. It also
// returns the cursor for the next call. If nothing has changed, it waits for up to c.Wait. Each run is returned in its
// current state. No changed run is missed, but intermediate states may be skipped. The page size is q.Limit, and
// q.Cursor must be empty. If a database restore has invalidated the cursor, the error is ErrInvalid and names a cursor
// to resume from.
func (s *Store) RunsAfter(
	ctx context.Context,
	c trace.RunChanges,
	q trace.RunQuery,
) (trace.RunPage, error) {
	after, err := s.watchStart(ctx, c.After)
	if err != nil {
		return trace.RunPage{}, err
	}
	runs, next, err := s.awaitParts(ctx, after, c, q)
	if err != nil {
		return trace.RunPage{}, fmt.Errorf("store: changes of parts: %w", err)
	}
	return trace.RunPage{Runs: runs, Next: next.String()}, nil
}

// Events returns the next parts to send to a webhook or other receiver. It is like RunsAfter, but is ordered by
// trace.Run.Event.
//
// Callers store the cursor in this database, so a restore rewinds it together with the parts. A plain number is
// therefore a safe cursor.
func (s *Store) Events(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
	q trace.RunQuery,
) ([]trace.Run, uint64, error) {
	var runs []trace.Run
	at, err := s.cursorOf(ctx, cursor)
	if err == nil {
		runs, at, err = s.awaitParts(ctx, at, trace.RunChanges{Events: true, Wait: wait}, q)
	}
	if err != nil {
		return nil, 0, fmt.Errorf("store: events of parts: %w", err)
	}
	return runs, at.revision, nil
}

func (s *Store) awaitParts(
	ctx context.Context,
	after changeCursor,
	c trace.RunChanges,
	q trace.RunQuery,
) ([]trace.Run, changeCursor, error) {
	limit, err := PageSize(q.Limit)
	if err != nil {
		return nil, after, err
	}
	if q.Cursor != "" {
		return nil, after, fmt.Errorf("%w: cursor of the query is for lists: changes have a cursor of their own",
			inspection.ErrInvalid)
	}
	sel, err := newRunFilter(s.dialect(), q)
	if err != nil {
		return nil, after, err
	}
	over := time.NewTimer(c.Wait)
	defer over.Stop()
	for {
		more := s.changes.Next() // Subscribe to changes before reading, so that no commit is missed.
		runs, next, err := s.runsAfter(ctx, sel, after, c.Events, limit)
		if err != nil || len(runs) > 0 || c.Wait <= 0 {
			return runs, next, err
		}
		after = next
		select {
		case <-more:
			inspection.ThrottleOf(ctx).AwaitRead(ctx)
		case <-over.C:
			return nil, after, nil
		case <-ctx.Done():
			return nil, after, context.Cause(ctx)
		case <-s.closing:
			return nil, after, inspection.ErrClosed
		}
	}
}

// runsAfter reads the next changes after a cursor, and returns the cursor to continue with.
func (s *Store) runsAfter(
	ctx context.Context,
	sel *filterSQL,
	after changeCursor,
	events bool,
	limit int,
) (runs []trace.Run, next changeCursor, err error) {
	column := "revision"
	if events {
		column = "event"
	}
	changed := sel.runChangesQuery(column, after.revision, limit)
	var line lineage
	var ps []*runRow
	err = s.queryPool.Snapshot(ctx, func(q Querier) error {
		if line, err = lineageAfter(ctx, q, after); err != nil {
			return err
		}
		if ps, err = changed.All(ctx, q); err != nil {
			return err
		}
		return loadResultIDs(ctx, q, ps)
	})
	if err != nil {
		return nil, after, err
	}
	upTo := line.last
	for _, run := range ps {
		runs = append(runs, run.toRun())
	}
	if len(ps) == limit {
		upTo = ps[limit-1].Revision
		if events {
			upTo = ps[limit-1].Event
		}
	}
	return runs, line.cursor(upTo), nil
}

// runChangesQuery builds the query for the parts that changed after a given revision. The argument column names the
// column to compare, which is "revision" or "event". New parts and updated parts are in different indexes, so the query
// merges two scans.
func (s *filterSQL) runChangesQuery(column string, after uint64, limit int) Query[*runRow] {
	s = s.clone()
	since := s.addArg(after)
	terms := append(append(s.terms, s.visible), s.rangeTerms(nil, true)...)
	if len(s.scans) > 0 {
		terms = append(terms, "("+strings.Join(s.scans, " OR ")+")")
	}
	from := func(by, table, which string) string {
		return " FROM " + table + " WHERE " + which + " AND " + by + " > " + since + " AND " + rowByRow(terms...)
	}
	columns := func(by string) string {
		return "SELECT " + selectListWith(new(storedRun).columns(), "p."+column, by+" AS "+column)
	}
	changed := from("p.revision", s.dialect.Indexed("parts p", "parts_changed"), "p.revision <> p.n")
	if column == "event" {
		changed = from("p.event", s.dialect.Indexed("parts p", "parts_event"), "p.event > p.n")
	}
	// If every part has several frames, no part is unchanged. Without a bound, each page would search all of them for one.
	pageEnd := fmt.Sprintf("coalesce((SELECT p.%[1]s%[2]s ORDER BY p.%[1]s LIMIT 1 OFFSET %[3]s), %[4]d)",
		column, changed, s.addArg(limit-1), int64(math.MaxInt64))
	unchanged := from("p.n", s.dialect.Unindexed("parts p"), "p."+column+" = p.n AND p.n <= "+pageEnd)

	scans := []string{columns("p.n") + unchanged, columns("p."+column) + changed}
	text := s.dialect.MergeScans(scans, column, s.addArg(limit))
	return NewQuery(scanRun, text, s.args...)
}
