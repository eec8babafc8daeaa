package store

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// newParts returns n frames with sequence numbers starting at `first`. Each frame belongs to a different part.
func newParts(first, n uint64) (entries []inspection.Entry) {
	for seq := first; seq < first+n; seq++ {
		key := inspection.FrameKey{
			Line:    "l",
			Station: "s",
			Camera:  fmt.Sprint("c", seq%4),
			Session: fmt.Sprint("s", seq/50),
			Seq:     seq,
		}
		part := fmt.Sprint("p", seq)
		lot := fmt.Sprint("lot", seq/100)
		j := inspection.Judgement{
			Verdict: inspection.Pass,
			Source:  inspection.SourceModel,
			Model:   inspection.ModelRef{Digest: "d"},
		}
		if seq%8 == 0 {
			j.Verdict = inspection.Fail
			j.Defects = []inspection.Defect{{ID: 1, Class: "short", Called: true}}
		}
		entries = append(entries, inspection.Entry{
			Key:       key,
			Judgement: &j,
			Received:  time.Unix(1_800_000_000+int64(seq), 0),
			Frame: &inspection.Frame{
				Key:       key,
				Serial:    part,
				RunID:     part,
				Lot:       lot,
				WorkOrder: lot,
				Recipe:    fmt.Sprint("r", seq%2),
				Product:   fmt.Sprint("p", seq%3),
			},
			Image: inspection.ImageInfo{Size: 1, XXH128: fmt.Sprintf("%032x", seq), State: inspection.ImagePending},
		})
	}
	return entries
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func roundTrips(p pipeline) (n int) {
	_ = p.do(func(c *postgres.Conn) error {
		n = c.RoundTrips()
		return nil
	})
	return n
}

// The number of round trips must not grow with the size of a commit, because the commit holds the cluster-wide write
// lock.
func TestIntegrationSharedRoundTrips(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	noError(t, s.Commit(ctx, newParts(1, 8)))
	takesTwo := func(what string, write func() error) {
		before := roundTrips(pipeline{s.w.conn})
		noError(t, write())
		if got := roundTrips(pipeline{s.w.conn}) - before; got != 2 {
			t.Errorf("%s: got %d round trips, want 2: prefetch what is read for each, as prefetchFrames does",
				what, got)
		}
	}
	group := newParts(9, 39)
	takesTwo("39 frames", func() error { return s.Commit(ctx, group) })
	var marks []images.StateChange
	for _, e := range group {
		marks = append(marks,
			images.StateChange{ID: e.Key.ID(), From: inspection.ImagePending, To: inspection.ImageEvicted})
	}
	takesTwo("39 images", func() error { return s.ImageIndex().ChangeStates(ctx, marks) })
	gap := inspection.Gap{Key: group[0].Key, First: 100, Last: 199, Reason: "buffer_full"}
	takesTwo("a gap of 100 frames",
		func() error { return s.Commit(ctx, []inspection.Entry{{Key: gap.Key, Gap: &gap}}) })
}

func TestIntegrationSharedRoundTripsOfABacklog(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	noError(t, s.Commit(ctx, newParts(1, 40)))
	r := journalRecord{Entries: newParts(41, 40)}
	// Reuse the serials of the parts committed above. Even entries add a bottom view to the part's existing run, and
	// odd entries start a new run.
	for i, e := range r.Entries {
		if e.Frame.Serial = fmt.Sprint("p", i+1); i%2 == 0 {
			e.Frame.RunID = e.Frame.Serial
			e.Frame.View = "bottom"
		}
		r.Marks = append(r.Marks, journalImageState{ID: e.Key.ID(), To: inspection.ImageEvicted})
	}
	items, err := prepare(r.Entries)
	noError(t, err)
	b := shipment{records: []journalRecord{r}}
	before := roundTrips(pipeline{s.w.conn})
	noError(
		t,
		s.w.transactFirst(ctx, func(t *Tx) { t.prefetchShipment(b, items) },
			func(t *Tx) error { return t.applyShipment(b, items) }),
	)
	if got := roundTrips(pipeline{s.w.conn}) - before; got != 3 {
		t.Errorf("got %d round trips, want 3: prefetch what is read for each frame, as prefetchKnownSerials does", got)
	}
}

// After an outage, the node of a station's other camera may already have shipped a later run of each part.
func TestIntegrationSharedRoundTripsOfAnOvertakenBacklog(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	now := s.Now()
	frames := func(first uint64, run, view string, age time.Duration) []inspection.Entry {
		entries := newParts(first, 7) // seven good parts
		for i, e := range entries {
			e.Frame.Serial, e.Frame.RunID, e.Frame.View = fmt.Sprint("p", i), fmt.Sprint(run, i), view
			at := now.Add(-age)
			entries[i].At = inspection.CaptureTime{Earliest: at, Taken: at, Latest: at, Received: at}
		}
		return entries
	}
	noError(t, s.Commit(t.Context(), frames(1, "first", "top", time.Minute)))
	noError(t, s.Commit(t.Context(), frames(9, "second", "top", 0)))
	items, err := prepare(frames(17, "first", "bottom", time.Minute))
	noError(t, err)
	before := roundTrips(pipeline{s.w.conn})
	noError(t, s.w.transactFirst(t.Context(), func(t *Tx) { t.prefetchShipment(shipment{}, items) },
		func(t *Tx) error { return t.applyShipment(shipment{}, items) }))
	if got := roundTrips(pipeline{s.w.conn}) - before; got != 4 {
		t.Errorf("got %d round trips, want 4 for any number of frames", got)
	}
}

func TestIntegrationSharedRoundTripsOfFallbacks(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	frames := newParts(1, 7) // seven good parts
	noError(t, s.Commit(t.Context(), frames[:1]))
	var fallbacks, mixed []inspection.Entry
	for _, e := range frames {
		a := inspection.Announcement{Verdict: inspection.Review, Source: inspection.SourceFallback, At: time.Now()}
		fallbacks = append(fallbacks, inspection.Entry{Key: e.Key, Announcement: &a})
		mixed = append(mixed, e, fallbacks[len(fallbacks)-1])
	}
	before := roundTrips(pipeline{s.w.conn})
	noError(t, s.Commit(t.Context(), mixed[1:]))
	if got := roundTrips(pipeline{s.w.conn}) - before; got != 8 {
		t.Errorf("got %d round trips, want 8 for any number of frames: see prefetchAnnounced", got)
	}
	noError(t, s.Commit(t.Context(), append(fallbacks, fallbacks...)))
	for _, query := range []string{"SELECT n FROM parts WHERE verdict = 'REVIEW'", "SELECT n FROM announced"} {
		if got := queryStrings(t, s.queryPool.db, query); len(got) != len(frames) {
			t.Errorf("%s: got %d rows, want one for each of the %d frames", query, len(got), len(frames))
		}
	}
}

func TestIntegrationSharedRoundTripsOfClosingParts(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	noError(t, s.Commit(t.Context(), newParts(1, 40)))
	noError(t, s.w.transact(t.Context(), func(w *Tx) error {
		runs, err := selectRuns("parts p").All(w.ctx, w)
		noError(t, err)
		before := roundTrips(w.pipeline())
		err = w.closeRuns(runs)
		if got := roundTrips(w.pipeline()) - before; got != 1 {
			t.Errorf("got %d round trips for %d parts, want 1: see prefetchChanges", got, len(runs))
		}
		return err
	}))
}

func TestIntegrationSharedFrozenWriterLosesTheLock(t *testing.T) {
	db := pgtest.Database(t)
	ctx := t.Context()
	other := openOn(t, db)
	// Enable the timeout for idle transactions, as in production.
	db.URL = strings.Replace(db.URL, "&idle_in_transaction_session_timeout=0", "", 1)
	w := newWriter(postgres.Open(db, 1, time.Minute), other.cfg)
	defer func() { _ = w.close() }()
	err := w.transact(ctx, func(frozen *Tx) error {
		// The transaction `frozen` holds the write lock, so this commit blocks until PostgreSQL ends that transaction
		// for being idle.
		noError(t, other.Commit(ctx, newParts(1, 1)))
		_, err := frozen.Exec("DELETE FROM parts")
		return err
	})
	got := queryStrings(t, other.queryPool.db, "SELECT n FROM parts")
	if !errors.Is(err, inspection.ErrNotReady) || len(got) != 1 {
		t.Errorf("got %v and parts %v, want ErrNotReady and nothing written", err, got)
	}
}

func TestIntegrationSharedLockTimeout(t *testing.T) {
	db := pgtest.Database(t)
	ctx := t.Context()
	holder := openOn(t, db)
	db.URL += "&lock_timeout=50"
	s := openOn(t, db)
	noError(t, holder.w.transact(ctx, func(*Tx) error {
		if err := s.Commit(ctx, newParts(1, 1)); !errors.Is(err, inspection.ErrNotReady) {
			t.Errorf("got %v, want ErrNotReady", err)
		}
		return nil
	}))
	noError(t, s.Commit(ctx, newParts(1, 1)))
}

// PostgreSQL can partition a table only if every unique key includes the partition column. The large tables must
// satisfy this rule, and still refuse duplicate rows.
func TestIntegrationSharedKeysAllowPartitions(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	run := func(query string) error {
		return s.w.transact(ctx, func(t *Tx) error {
			_, err := t.Exec(query)
			return err
		})
	}
	for table, key := range map[string]string{
		"results":        "n",
		"parts":          "n",
		"judgements":     "n",
		"announced":      "result",
		"dispositions":   "result",
		"called_defects": "result",
	} {
		noError(t,
			run(fmt.Sprintf("CREATE TABLE split_%s (LIKE %[1]s INCLUDING ALL) PARTITION BY RANGE (%s)", table, key)))
	}
	noError(t, s.Commit(ctx, newParts(1, 2)))
	for key, repeat := range map[string]string{
		"frame_keys": `INSERT INTO results (n, revision, id, line, station, camera, session, seq, effective_verdict, effective_source,
			received, recorded, open) SELECT n + 9, n + 9, id, line, station, camera, session, seq, 'FAIL', '', 0, 0, 0 FROM results`,
	} {
		if err := run(repeat); !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), key) {
			t.Errorf("got %v, want %s to refuse the repeat", err, key)
		}
	}
}

// TestIntegrationSharedPlans checks that PostgreSQL uses the intended indexes, as TestListsScanAnIndex does for SQLite.
// It also checks an empty database, because a query plan made then may stay cached after the tables have grown.
func TestIntegrationSharedPlans(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	t.Run("new", func(t *testing.T) { checkPlans(t, s) })
	for first := uint64(1); first < 2000; first += 500 {
		noError(t, s.Commit(t.Context(), newParts(first, 500)))
		if first == 501 {
			noError(t, s.rotatePartition(t.Context(), 1))
		}
	}
	queryStrings(t, s.queryPool.db,
		"UPDATE results SET image_state = 'kept', image_ref = id, image_sha256 = id WHERE seq < 1990")
	t.Run("filled", func(t *testing.T) { checkPlans(t, s) })
	queryStrings(t, s.queryPool.db, "ANALYZE results, parts, judgements, called_defects")
	t.Run("analyzed", func(t *testing.T) { checkPlans(t, s) })
}

// sortsAll matches a query plan that sorts the whole output of a scan or a join. It does not match the cheap sort of a
// UNION whose branches each have a LIMIT.
var sortsAll = regexp.MustCompile(`Sort\n *Sort Key: .*\n(.*Presorted.*\n)? *->  (Append\n *->  )?(Index|Nested)`)

func checkPlans(t *testing.T, s *Store) {
	parents := strings.NewReplacer(
		queryStrings(t, s.queryPool.db, `SELECT unnest(ARRAY[inhrelid::regclass || ' on', inhparent::regclass || ' on'])
		FROM pg_inherits`)...) // The replacer renames each partition's index to its parent index.
	check := func(st Statement, indexes ...string) {
		t.Helper()
		var plan string
		noError(t, s.queryPool.Snapshot(t.Context(), func(q Querier) error {
			queryStrings(t, q, "PREPARE probe AS "+st.Text)
			plan = strings.Join(
				queryStrings(t, q, "EXPLAIN (COSTS OFF) EXECUTE probe('1'"+strings.Repeat(", '1'", len(st.Args)-1)+")"),
				"\n",
			)
			plan = parents.Replace(plan)
			queryStrings(t, q, "DEALLOCATE probe")
			return nil
		}))
		for _, index := range indexes {
			seeks := regexp.MustCompile(`using (` + index + `) on .*\n *Index Cond`)
			if !seeks.MatchString(plan) || sortsAll.MatchString(plan) || strings.Contains(plan, "Seq Scan") {
				t.Errorf("want a search of %s and no sort, got\n%s", index, plan)
			}
		}
	}
	groupQueries(t, s, func(st Statement, index string) { check(st, index) })
	fail := []inspection.Verdict{inspection.Fail}
	for _, c := range []struct {
		index string
		q     inspection.Query
	}{
		{"results_verdict", inspection.Query{}},
		{"results_verdict", inspection.Query{Verdicts: fail, From: time.Unix(1, 0), To: time.Unix(2, 0)}},
		{"results_verdict", inspection.Query{Simulated: inspection.SimulatedInclude}},
		{"results_serial", inspection.Query{Serial: "x", Verdicts: fail}},
		{"results_run", inspection.Query{RunID: "x"}},
		{"results_lot", inspection.Query{Lot: "x"}},
		{"results_work_order", inspection.Query{WorkOrder: "x"}},
		{"results_session", inspection.Query{Session: "x"}},
		{"results_camera", inspection.Query{Line: "l", Station: "s", Camera: "c"}},
		{"results_open", inspection.Query{Open: true}},
		{"called_defects_pkey", inspection.Query{DefectClass: "c"}},
	} {
		sel, err := newResultFilter(s.dialect(), c.q)
		noError(t, err)
		for _, after := range []*position{nil, {Received: 5, N: 7}} {
			st := sel.pageStatement(after, after != nil, 100)
			check(st, c.index)
		}
		st := sel.changesQuery(5).Statement
		check(st, "results_pkey", "results_changed")
	}
	for index, q := range map[string]trace.RunQuery{
		"parts_verdict":    {},
		"parts_serial":     {Serial: "x", Line: "l", Station: "s"},
		"parts_lot":        {Lot: "x"},
		"parts_work_order": {WorkOrder: "x"},
	} {
		sel, err := newRunFilter(s.dialect(), q)
		noError(t, err)
		st := sel.pageStatement(nil, false, 100)
		check(st, index, "results_pkey")
		for column, index := range map[string]string{"revision": "parts_changed", "event": "parts_event"} {
			st := sel.runChangesQuery(column, 5, 100).Statement
			check(st, "parts_pkey", index)
		}
	}
	const ownImages = "SELECT * FROM results WHERE image_node = $1 AND image_state = "
	d := s.dialect()
	frames, frameArgs := (&runRow{Run: trace.Run{Serial: "x"}}).framesClause(d)
	oneArg := []any{nil}
	for _, c := range []struct {
		index     string
		statement Statement
	}{
		{"parts_current", latestRunQuery(d, stationSerial{}).Statement},
		{"parts_run", namedRunQuery(d, stationSerial{}, "").Statement},
		{"results_serial", selectResults(frames+" ORDER BY r.received, r.n", frameArgs...).Statement},
		{"results_id", resultByID("").Statement},
		{"results_id", resultsByIDs(d, nil).Statement},
		{"results_pkey", Statement{"SELECT * FROM results WHERE n = $1", oneArg}},
		{"parts_current", runsOfSerialsQuery(d, nil).Statement},
		{"frame_keys_pkey", frameKeysQuery(d, nil).Statement},
		{"parts_pkey", runByNumber(0).Statement},
		{"results_pending", Statement{ownImages + "'pending' ORDER BY n LIMIT 5", oneArg}},
		{"results_kept", Statement{ownImages + "'kept' ORDER BY " + evictionRank + ", n LIMIT 5", oneArg}},
	} {
		check(c.statement, c.index)
	}
}

// This test runs the SQL statements that package storetest does not cover against PostgreSQL.
func TestIntegrationSharedOrdersAndRecords(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	now := time.Now()
	entries := newParts(1, 3)
	noError(t, errors.Join(s.Commit(ctx, entries), s.WatchClock(ctx)))
	_, err := s.AddJobOrder(ctx, inspection.JobOrder{Line: "l", Station: "s"})
	noError(t, err)
	acts, err1 := s.SaveSharedRecords(ctx,
		inspection.SharedRecord{Kind: "k", Name: "n", Count: 1, At: now, Body: []byte("1")},
		inspection.SharedRecord{Kind: "k", Name: "n", Count: 2, At: now, Body: []byte("2")})
	orders, err2 := s.JobOrdersOf(ctx, "l", "s", 5)
	_, err3 := s.ImageBefore(ctx, entries[0].Key)
	noError(t, errors.Join(err1, err2, err3))
	if got := fmt.Sprint(len(acts), len(orders)); got != "2 1" {
		t.Errorf("records, job orders: got %s, want 2 1", got)
	}
}

// A retest of a part that inherited a defect needs the part's whole history.
func TestIntegrationSharedRoundTripsOfRetests(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	retests := func(first uint64, verdict inspection.Verdict) []inspection.Entry {
		entries := newParts(first, 20)
		for i, e := range entries {
			e.Frame.Serial = fmt.Sprint("part-", i)
			e.Judgement.Verdict = verdict
		}
		return entries
	}
	noError(t, s.Commit(t.Context(), retests(1, inspection.Fail)))
	noError(t, s.Commit(t.Context(), retests(61, inspection.Pass)))
	items, err := prepare(retests(121, inspection.Pass))
	noError(t, err)
	before := roundTrips(pipeline{s.w.conn})
	noError(t, s.w.transactFirst(t.Context(), func(t *Tx) { t.prefetchShipment(shipment{}, items) },
		func(t *Tx) error { return t.applyShipment(shipment{}, items) }))
	if got := roundTrips(pipeline{s.w.conn}) - before; got != 3 {
		t.Errorf("got %d round trips, want 3: prefetch what is read for each retest, as prefetchHistory does", got)
	}
}

// A session keeps the plan that it made for a nearly empty table. That plan must not read the table once it has grown.
func TestIntegrationMergedUpdatesReadOnlyTheirRows(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	update := func(lot string) (rowsRead int64) {
		read := SelectValues[int64](`SELECT sum(seq_tup_read + idx_tup_fetch)::bigint FROM pg_stat_xact_user_tables
			WHERE relname LIKE 'parts%'`)
		noError(t, s.w.transact(t.Context(), func(tx *Tx) error {
			numbers, err := SelectValues[int64]("SELECT n FROM parts ORDER BY n LIMIT 2").All(tx.ctx, tx)
			noError(t, err)
			before, err := read.One(tx.ctx, tx)
			noError(t, err)
			for i := range 3 {
				set := []Column{{"lot", fmt.Sprint(lot, i)}, {"rework", nil}}
				noError(t, tx.updateExistingRow("parts", set, numbers[i%2]))
			}
			after, err := read.One(tx.ctx, tx)
			rowsRead = after - before
			return err
		}))
		return rowsRead
	}
	noError(t, s.Commit(t.Context(), newParts(1, 2)))
	queryStrings(t, s.queryPool.db, "ANALYZE parts")
	update("old")
	noError(t, s.Commit(t.Context(), newParts(3, 500)))
	if got := update("new"); got > 20 {
		t.Errorf("the update of 2 rows read %d rows", got)
	}
	lots := queryStrings(t, s.queryPool.db, "SELECT lot FROM parts ORDER BY n LIMIT 3")
	if got, want := strings.Join(lots, " "), "new2 new1 lot0"; got != want {
		t.Errorf("got the lots %s, want %s", got, want)
	}
}
