package store

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
)

const maxLimit = 1000

// List returns one page of results, sorted by time of receipt and then by row number. If there are more results,
// Page.Next is the cursor for the next page. Using that cursor with a different filter gives ErrInvalid.
// Pagination is stable: concurrent commits never cause an existing result to be repeated or skipped.
func (s *Store) List(ctx context.Context, q inspection.Query) (inspection.Page, error) {
	return s.list(ctx, q, func(*filterSQL) error { return nil })
}

// list implements List. The function narrow may add conditions to the filter.
func (s *Store) list(ctx context.Context, q inspection.Query, narrow func(*filterSQL) error) (inspection.Page, error) {
	limit, err := PageSize(q.Limit)
	if err != nil {
		return inspection.Page{}, err
	}
	if q.Search != "" {
		return s.search(ctx, q, limit)
	}
	sel, err := newResultFilter(s.dialect(), q)
	if err == nil {
		err = narrow(sel)
	}
	if err != nil {
		return inspection.Page{}, err
	}
	after, err := s.pageStart(q)
	if err != nil {
		return inspection.Page{}, err
	}
	var rs []*resultRow
	var page inspection.Page
	err = s.DB().Search(ctx, func(ctx context.Context, qr Querier) (err error) {
		if sel, err = sel.withSkipScan(ctx, qr); err != nil {
			return err
		}
		found := Query[*resultRow]{
			sel.pageStatement(after, q.Ascending, limit+1),
			scanResult,
		}.Cancellable(sel.dialect)
		if rs, err = found.All(ctx, qr); err != nil {
			return err
		}
		err = loadEvidence(ctx, qr, rs[:min(len(rs), limit)], withoutHeatmapPNG)
		if err != nil || !q.Open && !q.Held {
			return err
		}
		page.Left, err = sel.count(ctx, qr)
		return err
	})
	if err != nil {
		return inspection.Page{}, fmt.Errorf("store: list results: %w", err)
	}
	for _, r := range rs[:min(len(rs), limit)] {
		page.Results = append(page.Results, r.Result)
	}
	if len(rs) > limit {
		last := rs[limit-1]
		page.Next = q.After(inspection.PageKey{Received: last.Received, Number: last.n})
	}
	return page, nil
}

// PageSize validates a requested page size, and returns the default if limit is 0.
func PageSize(limit int) (int, error) {
	switch {
	case limit == 0:
		return inspection.DefaultLimit, nil
	case limit < 0 || limit > maxLimit:
		return 0, fmt.Errorf("%w: limit %d: ask for 1 to %d at a time, or 0 for %d",
			inspection.ErrInvalid, limit, maxLimit, inspection.DefaultLimit)
	}
	return limit, nil
}

// position marks a page boundary by a row's sort key: its time of receipt and its row number.
type position struct{ Received, N int64 }

// pageStart decodes the query's cursor. It returns nil if the query asks for the first page.
func (s *Store) pageStart(q inspection.Query) (*position, error) {
	if q.Cursor == "" {
		return nil, nil //nolint:nilnil // see above
	}
	at, err := q.PageKey()
	if err != nil {
		return nil, err
	}
	return positionOf(at), nil
}

func positionOf(at inspection.PageKey) *position {
	return &position{Received: at.Received.UnixMicro(), N: at.Number}
}

// filterSQL builds the SQL for a filtered, paged list. It picks the index explicitly, because SQLite's planner would
// have to guess. Every index that it picks is already in page order, so no sort is needed. Conditions that the index
// does not cover are checked row by row.
type filterSQL struct {
	dialect Dialect
	columns string
	from    string // the FROM clause, including any index hint or join
	order   sortKey
	// visible is an SQL condition that hides empty rows of the parts table. A row becomes empty when its frames are
	// merged into another row.
	visible string
	terms   []string
	// scans contains one SQL condition per index scan. The rows of all scans are merged in sort order.
	scans []string
	since time.Time
	until time.Time
	args  []any

	// byClass is true if the query finds results by defect class, through the called_defects table. terms[0] is then
	// the condition on the class.
	byClass bool
	groups  *groupIndex // groups is a composite index that withSkipScan may switch to, or nil.
}

// sortKey describes the order of a list: ORDER BY alias.time, alias.number.
type sortKey struct{ alias, time, number string }

// clone returns a copy of s. Adding conditions or arguments to the copy does not affect s.
func (s *filterSQL) clone() *filterSQL {
	own := *s
	own.terms = slices.Clip(s.terms)
	own.args = slices.Clip(s.args)
	return &own
}

// addArg adds an argument and returns its placeholder.
func (s *filterSQL) addArg(v any) string {
	s.args = append(s.args, v)
	return fmt.Sprintf("$%d", len(s.args))
}

func (s *filterSQL) addTerm(format string, v any) {
	s.terms = append(s.terms, fmt.Sprintf(format, s.addArg(v)))
}

// rowByRow joins SQL conditions with AND, and wraps them so that the planner cannot use an index for them. PostgreSQL
// has no index hints, so this is how a query avoids the wrong index.
func rowByRow(terms ...string) string {
	return "(" + strings.Join(terms, " AND ") + ") IS TRUE"
}

// leadingIndexes lists the preferred indexes for listing results, most selective first. For a partial index,
// `condition` is the index's WHERE clause. A query must repeat that clause to use the index.
var leadingIndexes = [...]struct {
	index string
	// filter returns the query field that this index covers. The index is used only if that field is set.
	filter    func(inspection.Query) string
	condition string
}{
	{"results_serial", func(q inspection.Query) string {
		return q.Serial
	}, "r.serial <> ''"},
	{"results_run", func(q inspection.Query) string {
		return q.RunID
	}, "r.run_id <> ''"},
	{"results_session", func(q inspection.Query) string { return q.Session }, ""},
	{"results_lot", func(q inspection.Query) string { return q.Lot }, "r.lot <> ''"},
	{"results_work_order", func(q inspection.Query) string {
		return q.WorkOrder
	}, "r.work_order <> ''"},
}

func newResultFilter(d Dialect, q inspection.Query) (*filterSQL, error) {
	if err := checkFilter(q.Verdicts, q.From, q.To); err != nil {
		return nil, err
	}
	if q.Stopped != nil {
		return nil, errNoStoppedFilter
	}
	if q.Simulated > inspection.SimulatedInclude {
		return nil, fmt.Errorf("%w: simulated %d", inspection.ErrInvalid, q.Simulated)
	}
	s := &filterSQL{
		dialect: d,
		columns: resultColumns,
		order:   sortKey{"r", "received", "n"},
		visible: "TRUE",
		since:   q.From,
		until:   q.To,
	}
	s.chooseIndex(q)
	s.addRowFilters(q)
	return s, nil
}

func checkFilter(verdicts []inspection.Verdict, from, to time.Time) error {
	for _, v := range verdicts {
		if !v.Valid() {
			return fmt.Errorf("%w: verdict %s: ask for PASS, REVIEW, FAIL or UNDETERMINED", inspection.ErrInvalid, v)
		}
	}
	if !from.IsZero() && !to.IsZero() && to.Before(from) {
		return fmt.Errorf("%w: the time range ends at %s, before it begins at %s",
			inspection.ErrInvalid, to.Format(time.RFC3339), from.Format(time.RFC3339))
	}
	return nil
}

// chooseIndex selects the index that drives the query.
func (s *filterSQL) chooseIndex(q inspection.Query) {
	sims := [][]string{
		inspection.SimulatedExclude: {"0"},
		inspection.SimulatedOnly:    {"1"},
		inspection.SimulatedInclude: {"0", "1"},
	}[q.Simulated]
	verdicts := make([]string, 0, len(q.Verdicts))
	for _, v := range q.Verdicts {
		if quoted := "'" + v.String() + "'"; !strings.Contains(strings.Join(verdicts, ","), quoted) {
			verdicts = append(verdicts, quoted)
		}
	}
	ofVerdict := func() {
		if len(verdicts) > 0 {
			s.terms = append(s.terms, rowByRow("r.effective_verdict IN ("+strings.Join(verdicts, ", ")+")"))
		}
	}
	// If the query filters by review status, use that status's index. Such indexes have few rows, so they narrow the
	// search most.
	if flags := reviewFlags(q); len(flags) > 0 {
		s.scanFlagIndex(flags, sims)
		ofVerdict()
		s.addClassFilter(q, false)
		return
	}
	residual := func() {
		if len(sims) == 1 {
			s.terms = append(s.terms, rowByRow("r.simulated = "+sims[0]))
		}
		ofVerdict()
	}
	for _, w := range leadingIndexes {
		if w.filter(q) != "" {
			s.from = s.dialect.Indexed("results r", w.index)
			if w.condition != "" {
				s.terms = append(s.terms, w.condition)
			}
			residual()
			s.addClassFilter(q, false)
			return
		}
	}
	switch {
	case q.Line != "" && q.Station != "" && q.Camera != "":
		s.from = s.dialect.Indexed("results r", "results_camera")
		residual()
		s.addClassFilter(q, false)
	case q.DefectClass != "":
		s.addClassFilter(q, true)
		residual()
	default:
		s.from = s.dialect.Indexed("results r", "results_verdict")
		s.groups = resultGroups(q)
		// The index groups rows by verdict. To list all verdicts in order, scan the four groups separately and merge
		// them.
		if len(verdicts) == 0 {
			verdicts = []string{"'UNDETERMINED'", "'PASS'", "'REVIEW'", "'FAIL'"}
		}
		for _, sim := range sims {
			for _, v := range verdicts {
				s.scans = append(s.scans, "r.simulated = "+sim+" AND r.effective_verdict = "+v)
			}
		}
	}
}

// addClassFilter adds the filter on defect class. If `lead` is true, the query starts from the table of defect classes.
// Otherwise the class is looked up for each candidate row.
func (s *filterSQL) addClassFilter(q inspection.Query, lead bool) {
	switch {
	case lead:
		s.from = "called_defects c" + s.dialect.LookupJoin("results", "r", "r.n = c.result")
		s.order = sortKey{"c", "received", "result"}
		s.byClass = true
		s.addTerm("c.class = %s", q.DefectClass)
	case q.DefectClass != "":
		s.addTerm(
			"EXISTS (SELECT 1 FROM called_defects c WHERE c.class = %s AND c.received = r.received AND c.result = r.n)",
			q.DefectClass,
		)
	}
}

// addRowFilters adds the query's remaining conditions, such as serial number, lot and station.
func (s *filterSQL) addRowFilters(q inspection.Query) {
	for _, f := range [...]struct{ term, value string }{
		{"r.serial = %s", q.Serial},
		{"r.run_id = %s", q.RunID},
		{"r.lot = %s", q.Lot},
		{"r.work_order = %s", q.WorkOrder},
		{"r.line = %s", q.Line},
		{"r.station = %s", q.Station},
		{"r.camera = %s", q.Camera},
		{"r.session = %s", q.Session},
		{rowByRow("r.product = %s"), q.Product},
		{rowByRow("r.recipe = %s"), q.Recipe},
		{hasField("r.fields"), q.Field.Member()},
	} {
		if f.value != "" {
			s.addTerm(f.term, f.value)
		}
	}
	s.restrictToLines("r.line", q.Lines)
	if q.Flagged {
		s.terms = append(s.terms, flaggedResult)
	}
	if q.FullSize {
		s.terms = append(s.terms, rowByRow("r.image_format <> 'reduced'"))
	}
	if q.Products {
		s.terms = append(s.terms, rowByRow("r.master = 0"))
	}
	if q.Model != "" || q.ModelVersion != "" {
		s.restrictToModel(q.Model, q.ModelVersion)
	}
}

// hasField returns a term that tests a column of the plant's fields. Its argument is the filter's Fields.Member.
func hasField(column string) string { return rowByRow("replace(" + column + ", %s, '') <> " + column) }

// restrictToModel keeps only the results that the given model has judged. The model may have judged the whole image or
// just one region. An empty name or version matches any.
func (s *filterSQL) restrictToModel(name, version string) {
	var alone []string
	inRegion := "" // inRegion is the substring that identifies the model in the JSON column j.regions.
	if name != "" {
		alone = append(alone, "j.model_name = "+s.addArg(name))
		inRegion = `"model":{"name":"` + name + `",`
	}
	if version != "" {
		alone = append(alone, "j.model_version = "+s.addArg(version))
		inRegion += `"version":"` + version + `",`
	}
	s.terms = append(s.terms, "EXISTS (SELECT 1 FROM judgements j WHERE j.n "+JudgementsOf("r.n")+
		// Skip judgements that only record a request for manual review by a model under evaluation.
		" AND NOT (j.role = 'rejudge' AND j.spot_check = 1)"+
		" AND ("+strings.Join(alone, " AND ")+" OR replace(j.regions, "+s.addArg(inRegion)+", '') <> j.regions))")
}

// restrictToLines restricts the selection to the given lines, if any.
func (s *filterSQL) restrictToLines(column string, lines []string) {
	if len(lines) == 0 {
		return
	}
	places := make([]string, len(lines))
	for i, line := range lines {
		places[i] = s.addArg(line)
	}
	s.terms = append(s.terms, column+" IN ("+strings.Join(places, ", ")+")")
}

// rangeTerms returns the SQL conditions for the time range and the page cursor. If there is a cursor, the range's
// starting bound is omitted. Otherwise SQLite might start scanning at that bound, and reread all earlier pages.
func (s *filterSQL) rangeTerms(after *position, ascending bool) []string {
	received := s.order.alias + "." + s.order.time
	number := s.order.alias + "." + s.order.number
	var terms []string
	if after != nil {
		beyond := "<"
		if ascending {
			beyond = ">"
		}
		cursor := s.addArg(after.Received) + ", " + s.addArg(after.N)
		terms = append(terms, fmt.Sprintf("(%s, %s) %s (%s)", received, number, beyond, cursor))
	}
	if !s.since.IsZero() && (after == nil || !ascending) {
		terms = append(terms, received+" >= "+s.addArg(ceilMicro(s.since)))
	}
	if !s.until.IsZero() && (after == nil || ascending) {
		terms = append(terms, received+" < "+s.addArg(ceilMicro(s.until)))
	}
	return terms
}

// ceilMicro converts a time bound to Unix microseconds, rounding up. Stored times are whole microseconds, so rounding
// up keeps both >= and < comparisons exact.
func ceilMicro(t time.Time) int64 {
	us := t.UnixMicro()
	if t.Nanosecond()%1000 != 0 {
		us++
	}
	return us
}

// count returns the total number of matching results, across all pages. s.scans must not be empty.
func (s *filterSQL) count(ctx context.Context, q Querier) (int, error) {
	s = s.clone()
	terms := append(s.terms, s.rangeTerms(nil, false)...)
	counts := make([]string, len(s.scans))
	for i, arm := range s.scans {
		where := strings.Join(append([]string{arm}, terms...), " AND ")
		counts[i] = "(SELECT count(*) FROM " + s.from + " WHERE " + where + ")"
	}
	return SelectValues[int]("SELECT "+strings.Join(counts, " + "), s.args...).One(ctx, q)
}

// pageStatement builds the SQL for one page of up to limit rows. The page starts after the given position, or at the
// beginning if that position is nil.
func (s *filterSQL) pageStatement(after *position, ascending bool, limit int) Statement {
	direction := " DESC"
	if ascending {
		direction = " ASC"
	}
	s = s.clone()
	terms := append(append(s.terms, s.visible), s.rangeTerms(after, ascending)...)
	scans := s.scans
	if len(scans) == 0 {
		scans = []string{""}
	}
	selects := make([]string, len(scans))
	for i, arm := range scans {
		all := terms
		if arm != "" {
			all = append([]string{arm}, terms...)
		}
		selects[i] = "SELECT " + s.columns + " FROM " + s.from + " WHERE " + strings.Join(all, " AND ")
	}
	prefix := s.order.alias + "."
	if len(selects) > 1 {
		prefix = "" // The ORDER BY of a UNION must use plain column names, without a table alias.
	}
	order := prefix + s.order.time + direction + ", " + prefix + s.order.number + direction
	text := s.dialect.MergeScans(selects, order, s.addArg(limit))
	return Statement{text, s.args}
}
