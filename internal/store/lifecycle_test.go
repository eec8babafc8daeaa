package store_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func TestIntegrationALateCommandDoesNotOverruleALaterOne(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	ctx := t.Context()
	a := storetest.OpenShared(t, db, "a")
	b := storetest.OpenShared(t, db, "b")
	// overtaken makes two commands commit out of order. Node b receives its command first, but node a's later command
	// commits first. It returns the error of node b's command.
	overtaken := func(atB, atA func(*store.Store) error) error {
		waits, resume := b.StallWritesForTest()
		done := make(chan error)
		go func() { done <- atB(b) }()
		storetest.WaitUntil(t, "the command waits", waits)
		received := b.CaptureTime(inspection.Capture{Received: time.Now()}).Latest
		storetest.WaitUntil(t, "it is surely later at the other node", func() bool {
			return a.CaptureTime(inspection.Capture{Received: time.Now()}).Earliest > received
		})
		err := atA(a)
		resume()
		late := <-done
		noError(t, err)
		return late
	}
	order := func(station, lot string) func(*store.Store) error {
		return func(s *store.Store) error {
			_, err := s.AddJobOrder(ctx, inspection.JobOrder{Line: "L1", Station: station, Lot: lot})
			return err
		}
	}
	if err := overtaken(order("A", "OLD"), order("A", "NEW")); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("the late job order: got %v, want ErrStale", err)
	}
	if orders, err := b.JobOrdersOf(ctx, "L1", "A", 5); err != nil || len(orders) != 1 || orders[0].Lot != "NEW" {
		t.Errorf("got orders %+v, %v; want only the later one", orders, err)
	}
	noError(t, overtaken(order("B", "OLD"), order("A", "NEWER")))

	e := storetest.Entry(1, inspection.Review)
	record(t, a, e)
	dispose := func(id string, kind inspection.DispositionKind) func(*store.Store) error {
		return func(s *store.Store) error {
			_, err := s.Dispose(ctx, e.Key.ID(), inspection.Disposition{ID: id, Kind: kind, Operator: "Li"})
			return err
		}
	}
	err := overtaken(dispose("1", inspection.JudgedGood), dispose("2", inspection.JudgedBad))
	if !errors.Is(err, inspection.ErrStale) {
		t.Errorf("a late judged_good: got %v, want ErrStale", err)
	}
	// A disposition that was overtaken by an identical disposition is not stale.
	noError(t, overtaken(dispose("3", inspection.JudgedGood), dispose("3", inspection.JudgedGood)))
	noError(t, overtaken(dispose("4", inspection.JudgedBad), dispose("5", inspection.JudgedGood)))
}

// lastWarning is a log that keeps only its latest warning, with the warning's attributes.
type lastWarning struct {
	slog.Handler
	text atomic.Value
}

func (*lastWarning) Enabled(_ context.Context, l slog.Level) bool { return l == slog.LevelWarn }

func (w *lastWarning) Handle(_ context.Context, r slog.Record) error {
	w.text.Store(fmt.Sprint(r.Message, slices.Collect(r.Attrs)))
	return nil
}

func (w *lastWarning) await(t *testing.T, text string) {
	t.Helper()
	storetest.WaitUntil(t, "the log says: "+text, func() bool {
		return strings.Contains(fmt.Sprint(w.text.Load()), text)
	})
}

func TestIntegrationAnUpgradeWaitsForOldNodesAndForABackup(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	ctx := t.Context()
	old := startNode(t, db, "old")
	old.measure("A", "SN", good)
	pool := postgres.Open(db, 1, time.Minute)
	defer pool.Close()
	dump, err := pool.Conn(ctx)
	noError(t, err)
	defer dump.Close()
	// Lock the tables as pg_dump does.
	for _, statement := range []string{"BEGIN", "LOCK TABLE results, parts IN ACCESS SHARE MODE"} {
		_, err := dump.ExecContext(ctx, statement)
		noError(t, err)
	}

	const migration = "ALTER TABLE results ADD COLUMN later BIGINT; ALTER TABLE parts ADD COLUMN later BIGINT;"
	var log lastWarning
	upgraded := make(chan error, 1)
	go func() { upgraded <- store.UpgradeForTest(ctx, db, slog.New(&log), migration) }()
	log.await(t, "still running: old")
	old.stop()
	old.start()
	old.passesWhenMeasured("A", "DURING")
	old.stop()
	log.await(t, "waits for a table")
	_, err = dump.ExecContext(ctx, "COMMIT")
	noError(t, errors.Join(err, <-upgraded))

	_, err = storetest.TryOpenShared(t, db, "b", t.TempDir())
	if !strings.Contains(fmt.Sprint(err), "upgrade this node") {
		t.Errorf("a start on an incompatible schema: got %v, want it refused", err)
	}
}

// The migration cannot see a node that is cut off, so that node must notice the upgrade when it reconnects.
func TestIntegrationAnOldNodeThatMissedTheUpgradePassesNoPart(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	old := startNode(t, db, "old")
	old.passesWhenMeasured("A", "BEFORE")
	execShared(t, db, "UPDATE server SET oldest_version = 9999")
	old.answers("A", "NEVER-MEASURED", "upgrade this node")
}

func TestIntegrationOnlyItsOwnStationsWaitForAStoppedNode(t *testing.T) {
	t.Parallel()
	// Each case simulates lost commits by editing the journals table. Node a's position is reset to 0, and the SQL
	// assignments in rowOfB roll back node b's row.
	for name, c := range map[string]struct {
		returns  bool // `returns` means that node b restarts after its clean shutdown, and then crashes.
		rowOfB   string
		othersGo bool
	}{
		"it stopped before": {false, "starts = starts", true},
		"its stop is lost":  {false, "last_process = ''", true},
		"its return is lost": {true, `starts = 1,
			last_process = '{"starts": 1, "stopped": true, "stations": ["L1/B"]}'`, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := pgtest.Database(t)
			a, b := twoNodes(t, db)
			b.stop()
			if c.returns {
				b.start()
				b.kill()
			}
			a.awaitHeartbeat()
			execShared(t, db, `DO $$ BEGIN PERFORM FROM revision_counter FOR UPDATE;
				UPDATE journals SET `+c.rowOfB+` WHERE node = 'b';
				UPDATE journals SET position = 0 WHERE node = 'a';
				UPDATE server SET incarnation = ''; END $$`)
			a.warns("until node b has sent")
			// Backdate the data loss, so that the test need not wait for the grace periods.
			execShared(t, db, "UPDATE server SET since = 1, data_loss = 2")
			a.answers("B", "SN", "until node b has sent")
			if !c.othersGo {
				a.answers("A", "SN", "no part passes until node b has sent")
				return
			}
			a.eventually("the other station goes on", func() error {
				got, count := a.ask(
					"A",
					"SN",
				), a.journal.StationsInDoubtForTest(
					t.Context(),
				)
				if got != yes || count != 1 {
					return fmt.Errorf("got %q and %d stations in doubt, want 1", got, count)
				}
				return nil
			})
			a.answers("B", "SN", "no part of L1/B passes")
		})
	}
}

func TestIntegrationACameraIsRegisteredBeforeItsFirstFrameIsConfirmed(t *testing.T) {
	t.Parallel()
	a := startNode(t, pgtest.Database(t), "a")
	for i := range 5 {
		station := fmt.Sprint("S", i)
		a.cameras.Connect(cameraOf(station), "", nil).ClaimView("top")
		a.measure(station, "SN", good)
		query := "SELECT count(*) FROM registrations WHERE station = '" + station + "'"
		if n, err := a.store.NumberForTest(t.Context(), query); err != nil || n != 1 {
			t.Errorf("station %s: got %d registrations, %v; want 1", station, n, err)
		}
	}
}
