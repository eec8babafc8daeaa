package store

import (
	"database/sql"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// TestListsScanAnIndex checks that SQLite answers each list filter from one index that is already in the right order.
// The query plan must contain no sort and no table scan.
func TestListsScanAnIndex(t *testing.T) {
	s, err := Open(t.Context(), Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	from := time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		q     inspection.Query
		index string
	}{
		"all": {inspection.Query{}, "results_verdict (simulated=? AND effective_verdict=? AND received"},
		"time": {inspection.Query{From: from, To: from.Add(time.Hour)}, "results_verdict (simulated=? AND " +
			"effective_verdict=? AND "},
		"both sides": {inspection.Query{Simulated: inspection.SimulatedInclude}, "results_verdict (simulated=? " +
			"AND effective_verdict=? AND received"},
		"serial":        {inspection.Query{Serial: "x"}, "results_serial (serial=? AND received"},
		"serial, class": {inspection.Query{Serial: "x", DefectClass: "c"}, "results_serial (serial=? AND received"},
		"run":           {inspection.Query{RunID: "x"}, "results_run (run_id=? AND received"},
		"lot":           {inspection.Query{Lot: "x", Verdicts: []inspection.Verdict{inspection.Fail}}, "results_lot (lot=? AND received"},
		"work order":    {inspection.Query{WorkOrder: "x"}, "results_work_order (work_order=? AND received"},
		"session":       {inspection.Query{Line: "l", Station: "s", Camera: "c", Session: "x"}, "results_session (session=? AND received"},
		"camera": {inspection.Query{Line: "l", Station: "s", Camera: "c"}, "results_camera (line=? AND " +
			"station=? AND camera=? AND received"},
		"verdict": {
			inspection.Query{Verdicts: []inspection.Verdict{inspection.Fail}, To: from},
			"results_verdict (simulated=? AND effective_verdict=? AND ",
		},
		"verdicts, both": {
			inspection.Query{Verdicts: []inspection.Verdict{inspection.Fail, inspection.Review}, Simulated: inspection.SimulatedInclude},
			"results_verdict (simulated=? AND effective_verdict=? AND received",
		},
		"class":      {inspection.Query{DefectClass: "c", From: from}, "PRIMARY KEY (class=? AND "},
		"open":       {inspection.Query{Open: true}, "results_open (simulated=? AND received"},
		"held":       {inspection.Query{Held: true}, "results_held (simulated=? AND received"},
		"decided":    {inspection.Query{Decided: true}, "results_reviewed (simulated=? AND received"},
		"open, both": {inspection.Query{Open: true, Simulated: inspection.SimulatedInclude, Recipe: "x"}, "results_open (simulated=? AND received"},
	} {
		for _, ascending := range []bool{false, true} {
			sel, err := newResultFilter(s.dialect(), c.q)
			if err != nil {
				t.Fatal(err)
			}
			st := sel.pageStatement(&position{Received: 5, N: 7}, ascending, 100)
			plan := explain(t, s, st)
			// The index scan must start at the cursor, not at the start of the time range. Accept a plan that seeks by
			// the cursor's time alone, because SQLite cannot seek on a (time, rowid) pair.
			begin := map[bool][]string{true: {"received>?", "(received,result)>(?,?)"}, false: {"received<?", "(received,result)<(?,?)"}}[ascending]
			if !strings.Contains(plan, begin[0]) && !strings.Contains(plan, begin[1]) {
				t.Errorf("%s, ascending %v: got plan\n%swant it to begin at the cursor", name, ascending, plan)
			}
			if !strings.Contains(plan, c.index) {
				t.Errorf("%s: got plan\n%swant it to search %q", name, plan, c.index)
			}
			for _, bad := range []string{"TEMP B-TREE", "SCAN r"} {
				if strings.Contains(plan, bad) {
					t.Errorf("%s: got plan\n%swhich has a %s", name, plan, bad)
				}
			}
		}
	}
	for name, q := range map[string]inspection.Query{
		"all":     {},
		"lot":     {Lot: "x"},
		"class":   {DefectClass: "c"},
		"verdict": {Verdicts: []inspection.Verdict{inspection.Fail}, From: from},
	} {
		sel, err := newResultFilter(s.dialect(), q)
		if err != nil {
			t.Fatal(err)
		}
		st := sel.changesQuery(5).Statement
		plan := explain(t, s, st)
		if !strings.Contains(plan, "r USING INTEGER PRIMARY KEY (rowid>?)") ||
			!strings.Contains(plan, "r USING INDEX results_changed (revision>?)") ||
			strings.Contains(plan, "TEMP B-TREE") || strings.Contains(plan, "SCAN r") {
			t.Errorf("watch %s: got plan\n%swant the table and results_changed walked and merged", name, plan)
		}
	}
	for name, c := range map[string]struct {
		q     trace.RunQuery
		index string
	}{
		"all":     {trace.RunQuery{}, "parts_verdict (verdict=? AND began"},
		"verdict": {trace.RunQuery{Verdicts: []inspection.Verdict{inspection.Fail}, Line: "l"}, "parts_verdict (verdict=? AND began"},
		"station": {trace.RunQuery{Serial: "x", Line: "l", Station: "s"}, "parts_serial (serial=? AND " +
			"line=? AND station=? AND began"},
		"lot":        {trace.RunQuery{Lot: "x"}, "parts_lot (lot=? AND began"},
		"work order": {trace.RunQuery{WorkOrder: "x", Recipe: "r"}, "parts_work_order (work_order=? AND began"},
	} {
		sel, err := newRunFilter(s.dialect(), c.q)
		if err != nil {
			t.Fatal(err)
		}
		st := sel.pageStatement(&position{Received: 5, N: 7}, false, 100)
		if plan := explain(t, s, st); !strings.Contains(plan, c.index) || strings.Contains(plan, "TEMP B-TREE") ||
			strings.Contains(plan, "SCAN p") {
			t.Errorf("parts, %s: got plan\n%swant one walk of %s", name, plan, c.index)
		}
		for column, index := range map[string]string{"revision": "parts_changed (revision>?)", "event": "parts_event (event>?)"} {
			st := sel.runChangesQuery(column, 5, 100).Statement
			plan := explain(t, s, st)
			if !strings.Contains(plan, "p USING INTEGER PRIMARY KEY (rowid>? AND rowid<?)") ||
				!strings.Contains(plan, index) ||
				strings.Contains(plan, "TEMP B-TREE") || strings.Contains(plan, "SCAN p") {
				t.Errorf("changes of parts, %s: got plan\n%swant the table and %s walked and merged", name, plan, index)
			}
		}
	}
	for terms, run := range map[string]Query[*runRow]{
		"parts_current (serial=? AND superseded_by=? AND line=? AND station=?)": latestRunQuery(s.dialect(), stationSerial{}),
		"parts_current (serial=? AND superseded_by=?)":                          NewQuery(scanRun, s.w.runsOfSerial, ""),
		"parts_run (run_id=? AND serial=? AND line=? AND station=?)":            namedRunQuery(s.dialect(), stationSerial{}, "a"),
	} {
		plan := explain(t, s, run.Statement)
		if !strings.Contains(plan, terms) || strings.Contains(plan, "TEMP B-TREE") {
			t.Errorf("the run of a frame: got plan\n%swant %s", plan, terms)
		}
	}
	others := objectionsQuery(s.dialect(), &runRow{})
	plan := explain(t, s, others.Statement)
	for _, search := range []string{
		"parts_current (serial=? AND superseded_by=?)",
		"suspect_ranges_until (line=? AND station=?)",
		"SEARCH other_serials",
		"parts_standing (serial=?)",
	} {
		if !strings.Contains(plan, search) {
			t.Errorf("the other stations of a part: got plan\n%swant %s", plan, search)
		}
	}
	for name, terms := range map[string]string{
		"pending": "image_state = 'pending' ORDER BY n LIMIT 5",
		"room":    "image_state = 'kept' ORDER BY " + evictionRank + ", n LIMIT 5",
		"age":     strings.ReplaceAll(expired, "$", ""),
	} {
		plan := explain(t, s, Statement{Text: "SELECT id, image_size FROM results WHERE " + terms})
		if !strings.Contains(plan, "INDEX results_") || strings.Contains(plan, "TEMP B-TREE") {
			t.Errorf("images, %s: got plan\n%swant a walk of an index", name, plan)
		}
	}
}

func TestSparedImagesAreFoundByLookups(t *testing.T) {
	s, err := Open(t.Context(), Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	plan := explain(t, s, sparedResultsQuery(s.dialect(), []int64{1}).Statement)
	for _, search := range []string{
		"r USING INTEGER PRIMARY KEY (rowid=?)",
		"own USING INTEGER PRIMARY KEY (rowid=?)",
		"results_serial (serial=? AND received>? AND received<?)",
		"results_run (run_id=? AND received>? AND received<?)",
		"parts_standing (serial=?)",
	} {
		if !strings.Contains(plan, search) {
			t.Errorf("got plan\n%swant %s", plan, search)
		}
	}
}

// explain returns SQLite's plan of a statement.
func explain(t *testing.T, s *Store, st Statement) string {
	t.Helper()
	scan := func(rows *sql.Rows) (detail string, err error) {
		var id, parent, unused int
		err = rows.Scan(&id, &parent, &unused, &detail)
		return "  " + detail + "\n", err
	}
	steps, err := NewQuery(scan, "EXPLAIN QUERY PLAN "+st.Text, st.Args...).All(t.Context(), s.queryPool.db)
	if err != nil {
		t.Fatalf("explain %s: %v", st.Text, err)
	}
	return strings.Join(steps, "")
}

// TestDSNReachesEveryConnection checks that the SQLite pragmas apply to every connection in the pool, not only to the
// first.
func TestDSNReachesEveryConnection(t *testing.T) {
	cfg := Config{Dir: t.TempDir()}.withDefaults()
	for _, readOnly := range []bool{false, true} {
		db, err := openPool(filepath.Join(cfg.Dir, "x.db"), cfg, 3, readOnly)
		if err != nil {
			t.Fatal(err)
		}
		for range 3 {
			conn, err := db.Conn(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer func() { _ = conn.Close() }() //nolint:revive // three of them, all open at once on purpose
			for pragma, want := range map[string]int64{
				"synchronous":        2,
				"busy_timeout":       5000,
				"foreign_keys":       1,
				"journal_size_limit": journalLimit,
				"auto_vacuum":        2,
				"page_size":          pageSize,
			} {
				var got int64
				if err := conn.QueryRowContext(t.Context(), "PRAGMA "+pragma).Scan(&got); err != nil || got != want {
					t.Errorf("read only %v: %s is %d, %v; want %d", readOnly, pragma, got, err, want)
				}
			}
		}
		defer func() { _ = db.Close() }() //nolint:revive // both pools
	}
}

// The INSERTs into results and judgements run for every frame, so they must stay cheap. They must not open more indexes
// than expected, or build a temporary table, as SQLite does for a CHECK against a list. The expected counts include
// partial indexes, which many rows skip.
func TestInsertsAreCheap(t *testing.T) {
	s, err := Open(t.Context(), Config{Dir: t.TempDir()}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = s.Close() }()
	noError(t, s.Commit(t.Context(), newParts(1, 1)))

	for kind, trees := range map[insertKind]int{{table: "results", conflict: conflictSkips}: 16, {table: "judgements"}: 1} {
		query := s.w.inserts[kind].text
		program := Statement{"EXPLAIN " + query, make([]any, len(s.w.inserts[kind].names))}
		opened := 0
		checkOperation := func(rows *sql.Rows) error {
			var op string
			var rest [7]any
			err := rows.Scan(&rest[0], &op, &rest[1], &rest[2], &rest[3], &rest[4], &rest[5], &rest[6])
			switch op {
			case "OpenWrite":
				opened++
			case "OpenEphemeral":
				t.Errorf("%.40s: builds a table at each row", query)
			}
			return err
		}
		if err := forEachRow(t.Context(), s.queryPool.db, program, checkOperation); err != nil {
			t.Fatal(err)
		}
		if opened > trees {
			t.Errorf("%.40s: writes %d trees, want at most %d: every one costs a page a commit", query, opened, trees)
		}
	}
}
