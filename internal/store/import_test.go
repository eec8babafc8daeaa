package store_test

import (
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/datadir/datadirtest"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/quality/containment"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/report/alarm"
	"github.com/assay-vision/assay/internal/report/alarm/monitor"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// importInto imports the SQLite store in the directory `from` into PostgreSQL. It returns the new store of node "a",
// whose data directory is `to`.
func importInto(t *testing.T, db postgres.Config, from, to string) *store.Store {
	t.Helper()
	_, err := store.Import(t.Context(), store.Config{Dir: to, Node: "a", Shared: db}, from)
	noError(t, err)
	if !datadir.IsShared(to) {
		t.Error("after the import, the directory can still be opened without record.url")
	}
	s, err := storetest.TryOpenShared(t, db, "a", to)
	noError(t, err)
	return s
}

// fillEveryTable returns a SQLite data directory that has rows in every table. To fill some of the tables, it restores
// the store from a backup once.
func fillEveryTable(t *testing.T) string {
	ctx := t.Context()
	lost := t.TempDir()
	s := storetest.Open(t, lost)
	record(t, s, storetest.RunEntry(1, "BEFORE", "1", good))
	dir := t.TempDir()
	noError(t, datadirtest.Copy(ctx, lost, dir))
	s = storetest.Open(t, dir)
	noError(t, s.FreeParts(ctx, trace.RestoreWaiver{All: true, By: "root", Reason: "checked"}))

	fail := storetest.RunEntry(2, "odd\x00\xff", "1", bad)
	showing("OTHER")(&fail)
	unread := storetest.RunEntry(3, "", "2", good)
	gap := inspection.Gap{Key: storetest.Key(0), First: 10, Last: 19, Reason: "buffer_full"}
	announcement := inspection.Announcement{Verdict: bad, Source: inspection.SourceModel}
	record(t, s, fail, unread, requestAt("S1", "BEFORE", "1"),
		inspection.Entry{Key: gap.Key, Gap: &gap},
		inspection.Entry{Key: fail.Key, Announcement: &announcement},
	)
	var many []inspection.Entry // Add enough frames that the import needs more than one batch.
	for seq := range uint64(510) {
		many = append(many, storetest.Entry(100+seq, good))
	}
	record(t, s, append(many, crate(700, "banana"))...)
	decide(t, s, 2, inspection.JudgedBad)

	succeeds := func(_ any, err error) {
		t.Helper()
		noError(t, err)
	}
	succeeds(s.AddRevisions(ctx, storetest.RecipeChange(0, "\x01\x02")))
	succeeds(s.SetSerial(ctx, unread.Key.ID(), "BOUND"))
	succeeds(s.AddJobOrder(ctx, inspection.JobOrder{Line: "L1", Station: "S1", Lot: "lot"}))
	succeeds(s.SaveSharedRecords(ctx, inspection.SharedRecord{Kind: "key", Name: "empty", Count: 1, Body: []byte{}}))
	scope := inspection.ContainmentScope{Lot: "lot-1", To: time.Now()}
	noError(t, containments(s).CreateContainment(ctx, containment.Containment{ID: "c", Scope: scope}))
	page, err := containments(s).NextInScope(ctx, "c")
	noError(t, err)
	listed := []containment.Listing{{Result: &page.Results[0], Judgement: fail.Judgement}}
	noError(t, containments(s).ListInScope(ctx, page, listed))
	replays := replay.SQLStore{Store: s}
	consumers := delivery.SQLStore{Store: s}
	testSets := testset.SQLStore{Store: s, Keeper: &testset.Keeper{}}
	noError(t, replays.CreateReplay(ctx, replay.Replay{ID: "r", Started: time.Now()}, "a", time.Second))
	noError(t, replays.AddReplayImages(ctx, "r", 0, []replay.ReplayImage{{State: replay.ImageOpen}}, ""))
	draft := draft.New([]draft.Recipe{{Name: "board", Digest: "digest"}}, nil)
	draft.Author = "ann"
	succeeds(drafts(s).SaveDraft(ctx, draft))
	succeeds(consumers.Consumer(ctx, "mes"))
	succeeds(testSets.PutTestImage(ctx, []byte("image"), time.Hour))
	succeeds(testSets.AddTestResults(ctx, testset.Change{Set: "board"}, []inspection.ResultID{fail.Key.ID()}))
	noError(t, s.ExecForTest(ctx, "INSERT INTO test_drops VALUES ('board', 'good', 1)"))
	noError(t, s.ExecForTest(ctx, "INSERT INTO setup_failures VALUES ('A', 'L1', 'S1', 1 << 60)"))
	succeeds(consumers.ReserveFile(ctx, "mes", "lot", "digest", 1))
	raised := alarm.Alarm{ID: "alarm", RaisedAt: time.Now()}
	succeeds(monitor.SQLStore{Store: s}.SaveAlarmState(ctx, monitor.Checkpoint{Scope: "lines"}, []alarm.Alarm{raised}))
	_, _, err = s.Claim(ctx, inspection.Claim{Result: fail.Key.ID(), Operator: "Li"})
	noError(t, err)
	noError(t, consumers.AddDeadLetter(ctx, delivery.RefusedPart{Consumer: "mes", Part: fail.Key.ID()}))
	noError(t, s.SaveClockOffsets(ctx, map[inspection.CameraName]time.Duration{fail.Key.CameraName(): time.Second}))
	noError(t, s.SaveSeen(ctx, map[inspection.FrameKey]time.Time{fail.Key: time.Now()}))
	s.ObserveAnswer(inspection.Job{Frame: *fail.Frame, Received: time.Now()}, inspection.Answer{})
	observeLight(s, 11, darkerLight)
	noError(t, s.FlushAnswerTimes(ctx))
	noError(t, s.ExecForTest(ctx,
		"INSERT INTO challenge_states VALUES ('L9', 'S1', 'board', '{}')",
		"INSERT INTO station_modes VALUES ('L9', 'S1', 1, 'setup', 1, 2, 'Li', '')",
		"INSERT INTO setup_frames VALUES (1000000, 'L9', 'S1', 'top', 2, 0)",
		"INSERT INTO check_marks VALUES ('L9', 'S1', 'board', 'wrong', '', 2, 2, 2, 2, 3, 2, 'detail', 'run')",
		"INSERT INTO suspect_ranges VALUES ('id', 'L9', 'S1', 'board', 'failure', 1, 2, 3, 4, '', 1)",
		"INSERT INTO challenge_events VALUES (1, 'L9', 'S1', 'board', 'good', '', '', 'detail', 2, NULL, NULL)",
		"INSERT INTO serial_segments VALUES (1, 'L1', 0, 'BEFORE')",
		"INSERT INTO studies VALUES ('id', 1, 'L9', 'S1', '{}')",
		"INSERT INTO clock_steps VALUES (1, 2)",
		"INSERT INTO collect_requests VALUES ('board', 1, 'Li')",
		"INSERT INTO unfinished_products VALUES ('lid', 1, 'name: lid', '{}', '[]', '', 'Li', 2)",
		"INSERT INTO tried_settings VALUES ('board', 'top', 'gain=1')",
		"INSERT INTO age_checkpoints VALUES ('', 1, 2, 3)",
		"INSERT INTO bucket_images VALUES ('id', 1, 2, 'object', 1)",
		"UPDATE bucket_cursor SET revision = 1",
		"INSERT INTO unobserved_periods VALUES ('L1', 'S1', 'top', 's', 1, 2, 3, NULL, 'frozen', '', 'board', '', 1)",
		"INSERT INTO consumer_leases VALUES ('mes', 'a', 'b', 1, 2)",
	))
	noError(t, s.Close())
	return dir
}

// dump returns the rows of a query as sorted text.
func dump(t *testing.T, db *sql.DB, query string) (lines []string) {
	t.Helper()
	rows, err := db.QueryContext(t.Context(), query)
	noError(t, err)
	defer rows.Close()
	for rows.Next() {
		names, err := rows.Columns()
		noError(t, err)
		values := make([]any, len(names))
		for i := range values {
			values[i] = new(sql.NullString)
		}
		noError(t, rows.Scan(values...))
		var fields []string
		for _, v := range values {
			field := "NULL"
			if text := v.(*sql.NullString); text.Valid {
				field = text.String
			}
			fields = append(fields, field)
		}
		lines = append(lines, strings.Join(fields, "|"))
	}
	noError(t, rows.Err())
	slices.Sort(lines)
	return lines
}

// Importing a SQLite store into PostgreSQL must copy every table. If you add a table, this test fails until
// fillEveryTable inserts a row into it and Import copies it.
func TestIntegrationImportCopiesEveryTable(t *testing.T) {
	dir := fillEveryTable(t)
	cfg := store.Config{Dir: t.TempDir(), Node: "a", Shared: pgtest.Database(t)}
	_, err := store.Import(t.Context(), cfg, dir)
	noError(t, err)

	target := postgres.Open(cfg.Shared, 1, time.Minute)
	defer target.Close()
	withDB(t, dir, func(source *sql.DB) {
		// Skip the bookkeeping tables. These include database_file, which identifies the database itself and so must
		// not be copied, and the sessions, which end with the move.
		const tables = `SELECT name FROM sqlite_schema
			WHERE type = 'table' AND name NOT IN ('sqlite_sequence', 'schema_versions', 'database_file', 'sessions')`
		for _, table := range dump(t, source, tables) {
			columns := dump(t, source, "SELECT name FROM pragma_table_info('"+table+"')")
			from := table
			if table == "epochs" { // Ignore the newest row of this table, which the import itself adds.
				from += " WHERE start < (SELECT max(start) FROM epochs)"
			}
			got := dump(t, target, "SELECT "+strings.Join(columns, ", ")+" FROM "+from)

			for i, c := range columns {
				if c == "image_node" ||
					c == "node" && !slices.Contains([]string{"alarms", "audit_log", "judgements"}, table) {
					columns[i] = "'a'"
				}
			}
			want := dump(t, source, "SELECT "+strings.Join(columns, ", ")+" FROM "+table)

			if len(want) == 0 {
				t.Errorf("table %s is empty in the source: give it a row in fillEveryTable", table)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("table %s (-source +imported):\n%s", table, diff)
			}
		}
	})

	s, err := storetest.TryOpenShared(t, cfg.Shared, "a", cfg.Dir)
	noError(t, err)
	// The part must still be refused, because its inspection request has not been answered.
	storetest.WantPassage(t, s, false, "BEFORE")
	r, err := s.Get(t.Context(), storetest.Key(15).ID())
	if err != nil || r.Effective.Reason != inspection.ReasonSourceGap {
		t.Errorf("a frame inside the gap: got %+v, %v; want SOURCE_GAP", r.Effective, err)
	}
	decideFrame(t, s, 2, inspection.Escape, "") // A new disposition must be numbered after the imported ones.
	wantNumber(t, s, 2, "max(n) FROM dispositions")
}

func TestIntegrationImportKeepsTheOrderOfRunsWhateverTheClocksShow(t *testing.T) {
	for _, skew := range []time.Duration{-24 * time.Hour, 0, 24 * time.Hour} {
		cfg := store.Config{Dir: t.TempDir(), Now: func() time.Time { return time.Now().Add(skew) }}
		old, err := store.Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		noError(t, err)
		// Part "LATE" has two frames. This PASS frame is captured first, but is not recorded until after the import.
		// The other frame is UNDETERMINED.
		early := storetest.RunEntry(1, "LATE", "0", good)
		early.Key.Session = "other"
		early.Frame.Key = early.Key
		record(t, old, storetest.RunEntry(2, "GOOD", "1", good), storetest.RunEntry(3, "BAD", "1", bad),
			storetest.RunEntry(4, "LATE", "1", notJudged))
		noError(t, old.Close())

		s := importInto(t, pgtest.Database(t), cfg.Dir, t.TempDir())
		storetest.WantPassage(t, s, true, "GOOD")
		storetest.WantPassage(t, s, false, "BAD")

		early.Frame.Capture = inspection.Capture{Received: time.Now(), Age: time.Since(early.Frame.Capture.Received)}
		record(t, s, early)
		storetest.Repair(t, s, "BAD")
		record(t, s, storetest.TakenNow(storetest.RunEntry(5, "BAD", "2", good), s),
			storetest.RunEntry(6, "GOOD", "2", bad))
		storetest.WantPassage(t, s, true, "BAD")
		storetest.WantPassage(t, s, false, "GOOD", "LATE")
	}
}

func TestIntegrationImportBringsTheImages(t *testing.T) {
	for _, inPlace := range []bool{false, true} {
		from := t.TempDir()
		old := storetest.Open(t, from)
		im := storetest.OpenImages(t, old, images.Config{})
		im.Keep(storetest.CommitWithImage(t, old, 1, bad, 1000, nil))
		noError(t, errors.Join(im.Close(), old.Close()))

		to := from
		if !inPlace {
			to = t.TempDir()
		}
		s := importInto(t, pgtest.Database(t), from, to)
		got := storetest.ImageState(t, s, 1)
		if got != inspection.ImageKept || len(storetest.ImageFiles(t, from)) != 1 {
			t.Errorf("in place %v: the image is %s, and the source has %v", inPlace, got, storetest.ImageFiles(t, from))
		}
		storetest.CheckKeptImages(t, s, storetest.OpenImages(t, s, images.Config{}))
	}
}

func TestIntegrationImportHoldsThePartsOfAnOutdatedSource(t *testing.T) {
	dir := t.TempDir()
	old := storetest.Open(t, dir)
	record(t, old, storetest.RunEntry(1, "A", "1", good))
	backup := t.TempDir()
	noError(t, errors.Join(old.Close(), datadirtest.Copy(t.Context(), dir, backup)))
	// This first import makes the SQLite data in dir obsolete. A second import of dir should then be treated like
	// restoring a backup.
	noError(t, importInto(t, pgtest.Database(t), dir, dir).Close())

	for _, source := range []string{backup, dir} {
		s := importInto(t, pgtest.Database(t), source, t.TempDir())
		wantRefusal(t, s, "A", interlock.RefusalRestored)
		record(t, s, storetest.TakenNow(storetest.RunEntry(2, "A", "2", good), s))
		wantRefusal(t, s, "A", "")
	}
}

func TestIntegrationImportNeedsAStoppedSourceAndAnEmptyTarget(t *testing.T) {
	ctx := t.Context()
	dir := t.TempDir()
	old := storetest.Open(t, dir)
	record(t, old, storetest.RunEntry(1, "A", "1", good))
	cfg := store.Config{Dir: t.TempDir(), Node: "a", Shared: pgtest.Database(t)}
	if _, err := store.Import(ctx, cfg, dir); !strings.Contains(fmt.Sprint(err), "stop that node") {
		t.Errorf("from a running node: got %v, want it refused", err)
	}

	// Add a table that makes the import fail after all other tables have been copied.
	noError(t, old.ExecForTest(ctx, "CREATE TABLE unknown (n INTEGER)"))
	noError(t, old.Close())
	if _, err := store.Import(ctx, cfg, dir); !strings.Contains(fmt.Sprint(err), "copy table unknown") {
		t.Errorf("a table that the target lacks: got %v, want an error", err)
	}
	withDB(t, dir, func(db *sql.DB) {
		_, err := db.ExecContext(ctx, "DROP TABLE unknown")
		noError(t, err)
	})
	_, err := store.Import(ctx, cfg, dir)
	noError(t, err)

	used := pgtest.Database(t)
	storetest.OpenShared(t, used, "b")
	for _, db := range []postgres.Config{cfg.Shared, used} {
		cfg.Shared = db
		if _, err := store.Import(ctx, cfg, dir); !errors.Is(err, inspection.ErrRefused) {
			t.Errorf("into a database that is not empty: got %v, want ErrRefused", err)
		}
	}
}

func decide(t *testing.T, s *store.Store, seq uint64, kind inspection.DispositionKind) {
	t.Helper()
	_, err := s.Dispose(
		t.Context(),
		storetest.Key(seq).ID(),
		inspection.Disposition{ID: "d", Kind: kind, Operator: "ann"},
	)
	noError(t, err)
}
