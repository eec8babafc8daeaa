package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/report/delivery"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil/poll"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openShared(t *testing.T, db postgres.Config, node string) delivery.SQLStore {
	t.Helper()
	s, err := store.Open(
		t.Context(),
		store.Config{Dir: t.TempDir(), Node: node, Shared: db},
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	must(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return delivery.SQLStore{Store: s}
}

// waitForAttempts waits until a part has been sent to the receiver at least the given number of times.
func (m *mes) waitForAttempts(serial string, times int) {
	m.t.Helper()
	poll.UntilTrue(m.t, fmt.Sprintf("the receiver has got %s %d times", serial, times), func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return m.tries[serial] >= times
	})
}

func TestIntegrationConsumerFailsOverToAnotherNode(t *testing.T) {
	db := pgtest.Database(t)
	a := openShared(t, db, "a")
	b := openShared(t, db, "b")
	viaA := newMES(t)
	viaB := newMES(t)
	startOutbox(t, a, viaA, trace.RunQuery{})
	record(t, b, "1", inspection.Pass)
	viaA.waitForAttempts("1", 1)
	standby, _ := startOutbox(t, b, viaB, trace.RunQuery{})
	record(t, b, "2", inspection.Fail)
	waitForAcks(t, standby)
	viaB.waitForExactly()
	must(t, standby.Redeliver(t.Context(), "mes", time.Unix(1, 0)))
	viaA.waitForAttempts("2", 2)

	// Make deliveries from node a fail, while node b can still reach the receiver.
	viaA.setAnswer(func(string) int { return http.StatusBadGateway })
	record(t, a, "3", inspection.Fail)
	viaB.waitForAttempts("3", 1)
}

func TestIntegrationHungLeaseHolderIsReplacedAndFenced(t *testing.T) {
	db := pgtest.Database(t)
	a := openShared(t, db, "a")
	b := openShared(t, db, "b")
	m := newMES(t)
	at, lease, err := a.AcquireConsumer(t.Context(), "mes", time.Second)
	if err != nil || !lease.Acquired {
		t.Fatalf("got %+v, %v; want the lease", lease, err)
	}
	startOutbox(t, b, m, trace.RunQuery{})
	record(t, b, "1", inspection.Fail)
	m.waitForAttempts("1", 1)
	if err := a.RenewConsumer(t.Context(), at, &lease, time.Second); !errors.Is(err, inspection.ErrStale) {
		t.Errorf("got %v, want ErrStale", err)
	}
}

// A node's pools share their idle sessions, so a busy node renews a lease in another session than it took it in.
func TestIntegrationLeaseIsRenewedWhileAReaderHasItsSession(t *testing.T) {
	a := openShared(t, pgtest.Database(t), "a")
	at, lease, err := a.AcquireConsumer(t.Context(), "mes", time.Hour)
	must(t, err)
	must(t, a.DB().Search(t.Context(), func(ctx context.Context, q store.Querier) error {
		if _, err := store.SelectValues[int]("SELECT 1").One(ctx, q); err != nil {
			return err
		}
		return a.RenewConsumer(ctx, at, &lease, time.Hour)
	}))
}

// A restore rewinds the database, so new parts can get revision numbers that the consumer's cursor has already passed.
// They must still be delivered.
func TestIntegrationConsumerSkipsNoPartAfterDatabaseRestore(t *testing.T) {
	server, db := pgtest.Server(t)
	a := openShared(t, db, "a")
	m := newMES(t)
	startOutbox(t, a, m, trace.RunQuery{})
	record(t, a, "kept", inspection.Pass)
	m.waitForAttempts("kept", 1)
	backup := server.DataDir() + ".backup"
	must(t, server.Command(t.Context(), "pg_basebackup", "-D", backup, "--checkpoint=fast", "--no-sync").Run())
	for i := range 5 {
		record(t, a, fmt.Sprint("lost-", i), inspection.Pass)
	}
	m.waitForAttempts("lost-4", 1)
	must(
		t,
		errors.Join(
			server.Kill(),
			os.RemoveAll(server.DataDir()),
			os.Rename(backup, server.DataDir()),
			server.Restart(t.Context()),
		),
	)
	record(t, openShared(t, db, "b"), "new", inspection.Fail)
	m.waitForAttempts("new", 1)
}

func TestIntegrationNodesShareConsumers(t *testing.T) {
	db := pgtest.Database(t)
	a := openShared(t, db, "a")
	b := openShared(t, db, "b")
	ctx := t.Context()
	c, err := b.Consumer(ctx, "mes")
	must(t, err)
	must(t, b.SaveConsumer(ctx, c))
	_, lease, err := b.AcquireConsumer(ctx, "mes", time.Hour)
	must(t, err)
	c.FailingSince = time.Now()
	must(t, b.RenewConsumer(ctx, c, &lease, time.Hour))
	key := record(t, b, "SN1", inspection.Pass)
	must(
		t,
		b.AddDeadLetter(ctx, delivery.RefusedPart{Consumer: "mes", Part: key.ID(), Error: "\xff", At: time.Now()}),
	)

	failing, errFailing := a.FailingConsumers(ctx)
	refused, _, errRefused := a.DeadLetters(ctx, "mes")
	events, errEvents := a.EventsAfter(ctx, c.Cursor)
	_, errCursor := a.CursorAt(ctx, time.Now())
	must(t, errors.Join(errFailing, errRefused, errEvents, errCursor))
	if got := fmt.Sprint(failing, refused, events); got != "[mes] 1 1" {
		t.Errorf("failing consumers, dead letters, events: got %s, want [mes] 1 1", got)
	}
}
