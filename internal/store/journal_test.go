package store_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// twoNodes starts two nodes that share db. Node a serves station A, and node b serves station B. At each station, a
// part with the serial "SN" has passed.
func twoNodes(t *testing.T, db postgres.Config) (a, b *journalNode) {
	t.Helper()
	a = startNode(t, db, "a")
	b = startNode(t, db, "b")
	for station, n := range map[string]*journalNode{"A": a, "B": b} {
		n.connect(station)
		n.measure(station, "SN", good)
		a.answers(station, "SN", yes)
	}
	return a, b
}

func execShared(t *testing.T, db postgres.Config, query string) {
	t.Helper()
	pool := postgres.Open(db, 1, time.Minute)
	_, err := pool.ExecContext(t.Context(), query)
	noError(t, errors.Join(err, pool.Close()))
}

func TestIntegrationJournalOfANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, pgtest.Database(t))
	b.link.Cut(true)
	e := entryAt("B", "SN", bad)
	b.commit(e)
	a.answers("B", "SN", "node b, which has camera L1/B/cam, has not reached the database")
	a.answers("A", "SN", yes)
	b.answers("A", "SN", "not ready")
	b.cameras.Connect(cameraOf("A"), "", nil)
	err := b.journal.Commit(t.Context(), []inspection.Entry{entryAt("A", "SN", bad)})
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("a camera that is registered elsewhere: got %v, want ErrNotReady", err)
	}

	// Node b dies with frames still in its journal, and its camera fails over to node a.
	b.kill()
	a.connect("B")
	a.answers("B", "SN", "node b may have later images")
	a.passesWhenMeasured("B", "NEW")
	b.start()
	a.answers("B", "SN", "FAIL")
	a.commit(e) // The camera resends the frame to node a, as if node b's answer had been lost.
	r, err := a.store.Get(t.Context(), e.Key.ID())
	noError(t, err)
	if diff := cmp.Diff([]inspection.Judgement{*e.Judgement}, r.Judgements); diff != "" {
		t.Errorf("the frame, through two journals (-want +got):\n%s", diff)
	}
	a.eventually("nothing is in doubt", func() error {
		if w := a.journal.Warnings(t.Context()); len(w) > 0 {
			return fmt.Errorf("%q", w)
		}
		return nil
	})
}

func TestIntegrationJournalFromABackupClearsNoDoubt(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, pgtest.Database(t))
	b.measure("B", "OTHER", good)
	b.stop()
	// Node b shut down cleanly, so none of its results can be missing, and its parts still pass.
	a.answers("B", "SN", yes)
	backup := t.TempDir()
	noError(t, os.CopyFS(backup, os.DirFS(b.dir)))
	b.start()
	b.connect("B")
	b.link.Cut(true)
	b.measure("B", "SN", bad)
	b.kill()
	b.dir = backup
	b.start()
	b.connect("B")
	a.answers("B", "SN", "must be measured again: its own copy of the results is lost")
	b.passesWhenMeasured("B", "SN")
	a.answers("B", "OTHER", "assay cluster forget b")
	if err := a.store.Forget(t.Context(), "c", "root"); !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("forget an unknown node: got %v, want ErrNotFound", err)
	}
	noError(t, a.store.Forget(t.Context(), "b", "root"))
	a.answers("B", "OTHER", yes)
	a.eventually("a running node is not forgotten", func() error {
		if err := a.store.Forget(t.Context(), "b", "root"); !errors.Is(err, inspection.ErrRefused) {
			return fmt.Errorf("got %w, want ErrRefused", err)
		}
		return nil
	})
	b.connect("B")
	b.link.Cut(true)
	b.measure("B", "LAST", good)
	a.answers("B", "OTHER", "has not reached")
	noError(t, a.store.Forget(t.Context(), "L1/B/cam", "root"))
	a.answers("B", "OTHER", yes)
}

func TestIntegrationJournalOfAForgottenNodeThatReturns(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, pgtest.Database(t))
	b.link.Cut(true)
	b.measure("B", "SN", bad)
	noError(t, a.store.Forget(t.Context(), "b", "root"))
	b.link.Cut(false)
	b.connect("C") // Registering a new camera proves that node b has a lease again.
	a.answers("B", "SN", "FAIL")
	b.passesWhenMeasured("B", "SN")
}

func TestIntegrationJournalKeepsTheImagesOfAnOutage(t *testing.T) {
	t.Parallel()
	a := startNode(t, pgtest.Database(t), "a")
	a.connect("A")
	im := storetest.OpenImages(t, a.store, images.Config{})
	a.link.Cut(true)
	e := entryAt("A", "SN", bad)
	data := storetest.ImageBytes(1, 1000)
	e.Image.Size = int64(len(data))
	e.Image.XXH128 = storetest.XXH128(data)
	a.commit(e)
	im.Keep(images.Pending{
		ID:       e.Key.ID(),
		Key:      e.Key,
		Received: e.Received,
		Verdict:  bad,
		Info:     e.Image,
		Data:     inspection.NewBuffer(nil, data),
	})
	noError(t, im.Close())
	a.kill()
	a.start()
	r, err := a.store.Get(t.Context(), e.Key.ID())
	if noError(t, err); r.Image.State != inspection.ImageKept || r.Image.SHA256 != storetest.SHA256(data) {
		t.Errorf("got image %+v, want it kept", r.Image)
	}
	storetest.OpenImages(t, a.store, images.Config{}).CheckFiles(t.Context(), time.Now().Add(time.Hour))
	if got := storetest.ImageFiles(t, a.dir); len(got) != 1 {
		t.Errorf("got files %q, want the image", got)
	}
}

func TestIntegrationJournalsShipToARestoredDatabase(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a, b := twoNodes(t, db)
	escape := a.measure("A", "ESCAPE", good)
	restore := backUp(t, server)
	b.measure("B", "SN", bad)
	a.measure("A", "LATER", good)
	a.answers("A", "LATER", yes)
	_, err := a.store.Dispose(t.Context(), escape,
		inspection.Disposition{ID: "1", Kind: inspection.JudgedBad, Operator: "op"})
	noError(t, err)
	_, err = a.store.AddJobOrder(t.Context(), inspection.JobOrder{Line: "L1", Station: "A", Lot: "LOT-2"})
	noError(t, err)
	b.kill()
	restore()
	a.answers("B", "SN", "no part passes until node b has sent")
	a.answers("A", "SN", "no part passes until node b has sent")
	b.start()
	a.answers("B", "SN", "FAIL")
	a.answers("A", "ESCAPE", "lost a disposition")
	a.answers("A", "LATER", yes)
	a.passesWhenMeasured("A", "ESCAPE")
	if orders, err := b.store.JobOrdersOf(t.Context(), "L1", "A", 5); err != nil || len(orders) != 1 {
		t.Errorf("got job orders %+v, %v; want the one that was lost", orders, err)
	}
}

func TestIntegrationJournalTooShortForARestoreHoldsAllParts(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	a := startNode(t, db, "a")
	a.measure("A", "SN", good)
	restore := backUp(t, server)
	a.measure("A", "SN", bad)
	a.measure("A", "LATER", good)
	noError(t, a.journal.TrimForTest(t.Context()))
	restore()
	a.answers("A", "SN", "restored from a backup")
	a.passesWhenMeasured("A", "SN")
}

func TestIntegrationJournalIsNotHeldUpByARefusedEntry(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := startNode(t, db, "a")
	a.measure("A", "SN", good)
	execShared(t, db, "ALTER TABLE results ADD CHECK (effective_verdict <> 'FAIL')")
	a.commit(entryAt("A", "SN", bad), entryAt("A", "NEXT", good))
	a.answers("A", "SN", "the database refused frame")
	a.answers("A", "NEXT", yes)
	if w := fmt.Sprint(a.journal.Warnings(t.Context())); !strings.Contains(w, `part "SN"`) {
		t.Errorf("got warnings %s, want the part named", w)
	}
	execShared(t, db, "UPDATE server SET oldest_version = 9999")
	a.answers("A", "NEXT", "upgrade this node")
}

func TestIntegrationJournalOfANodeThatMissedAChangeover(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, pgtest.Database(t))
	order := func(at *journalNode, recipe string) inspection.JobOrder {
		o, err := at.store.AddJobOrder(t.Context(), inspection.JobOrder{Line: "L1", Station: "B", Recipe: recipe})
		noError(t, err)
		storetest.WaitUntil(t, "the order is active", func() bool { return b.store.Now() > o.Since })
		return o
	}
	known := order(b, "board")
	measure := func(serial string) {
		e := entryAt("B", serial, good)
		e.Frame.Capture.Order = known.Since
		b.commit(e)
	}
	b.link.Cut(true)
	measure("BEFORE")
	order(a, "other")
	first := entryAt("B", "FIRST", good) // Send a frame as if node b had never seen any job order for the station.
	first.Frame.Capture.Order = inspection.BeforeOrders
	b.commit(first)
	if _, err := b.store.AddJobOrder(t.Context(), known); !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("an order at a node that is cut off: got %v, want ErrNotReady", err)
	}
	measure("AFTER")
	b.link.Cut(false)
	a.answers("B", "AFTER", "UNDETERMINED")
	a.answers("B", "FIRST", "UNDETERMINED")
	a.answers("B", "BEFORE", yes)
}

// Decisions on whether a part may pass must stay correct if the database server's clock jumps by an hour. The test
// simulates the jump by changing the stored clock offset.
func TestIntegrationJournalsOutliveStepsOfTheDatabasesClock(t *testing.T) {
	t.Parallel()
	for _, hours := range []int{-1, 1} {
		db := pgtest.Database(t)
		a, b := twoNodes(t, db)
		old := entryAt("A", "OLD", good)
		a.measure("A", "OLD", bad)
		b.link.Cut(true)
		execShared(t, db, fmt.Sprintf("UPDATE server SET clock_offset = clock_offset + %d", hours*3600e6))
		b.measure("B", "SN", bad)
		a.answers("B", "SN", "has not reached")
		old.Key.Session = "two"
		old.Frame.Key.Session = "two"
		a.commit(old)
		a.answers("A", "OLD", "FAIL")
		b.link.Cut(false)
		a.answers("B", "SN", "FAIL")
		a.passesWhenMeasured("A", "OLD")
		b.passesWhenMeasured("B", "SN")
	}
}

func TestIntegrationJournalShipsALateVerdictOnASecondCopy(t *testing.T) {
	t.Parallel()
	a := startNode(t, pgtest.Database(t), "a")
	first := entryAt("A", "SN", good)
	second := entryAt("A", "SN", bad)
	late := inspection.Entry{Key: second.Key, Judgement: second.Judgement}
	late.Judgement.Kind = inspection.JudgementLate
	second.Image.XXH128 = first.Image.XXH128
	second.Judgement = &inspection.Judgement{Source: inspection.SourceFallback, Reason: inspection.ReasonDeadline}
	a.commit(first, second, late)
	a.answers("A", "SN", "FAIL")
}

func requestAt(station, serial, id string) inspection.Entry {
	r := inspection.OpenRequest{
		ArmRequest: inspection.ArmRequest{Line: "L1", Station: station, Serial: serial, Number: 7},
		RunID:      inspection.ArmedRunPrefix + id,
		Lifetime:   time.Hour,
	}
	return inspection.Entry{Key: r.Key(), Request: &r}
}

func TestIntegrationARequestStopsItsSerialAtEveryNode(t *testing.T) {
	t.Parallel()
	a, b := twoNodes(t, pgtest.Database(t))
	b.passesWhenMeasured("B", "SN")
	request := requestAt("B", "SN", "1")
	b.commit(request)
	a.answers("B", "SN", "requested again")
	if last, err := a.store.IsLastRequest(t.Context(), request.Request.ArmRequest); err != nil || !last {
		t.Errorf("the other node knows the last request: %t, %v", last, err)
	}
	b.passesWhenMeasured("B", "SN")

	// While cut off from the database, node b may accept inspection requests only for its own station. That is safe,
	// because the other nodes then refuse that station's parts.
	b.link.Cut(true)
	overdue := requestAt("B", "SN", "2")
	overdue.Request.Lifetime = 0
	b.commit(overdue)
	a.answers("B", "SN", "has not reached the database")
	err := b.journal.Commit(t.Context(), []inspection.Entry{requestAt("A", "SN", "3")})
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("a station whose camera is registered elsewhere: got %v, want ErrNotReady", err)
	}
	b.kill()
	b.start()
	a.eventually("the request is closed", func() error {
		_, err := a.store.CloseRuns(t.Context())
		if got := a.ask("B", "SN"); !strings.Contains(got, "UNDETERMINED") {
			return errors.Join(err, errors.New(got))
		}
		return err
	})
}
