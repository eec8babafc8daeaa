package store_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func (n *journalNode) position() postgres.Position {
	id, err := n.store.DatabaseID(n.t.Context())
	noError(n.t, err)
	monotonic, _ := n.store.Fence().Latest(id)
	return postgres.Position{Database: id, FencingToken: monotonic}
}

func (n *journalNode) warns(want string) {
	n.t.Helper()
	n.eventually("node "+n.name+" warns of "+want, func() error {
		if got := fmt.Sprint(n.journal.Warnings(n.t.Context())); !strings.Contains(got, want) {
			return errors.New(got)
		}
		return nil
	})
}

func TestIntegrationAnOldPrimaryIsFencedUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	old, db := pgtest.Server(t)
	password, err := os.ReadFile(db.PasswordFile)
	noError(t, err)
	noError(
		t,
		old.Exec(ctx, "postgres", fmt.Sprintf("CREATE USER plain PASSWORD '%s'; GRANT ALL ON SCHEMA public TO plain",
			strings.TrimSpace(string(password)))),
	)
	db.URL = strings.Replace(db.URL, "assay@", "plain@", 1) // Connect as a user who is not a superuser.
	b := startNode(t, db, "b")
	b.connect("B")
	b.measure("B", "SN", good)

	promoted, err := old.StartReplica(ctx)
	noError(t, err)
	t.Cleanup(func() { _ = promoted.Close() })
	noError(t, promoted.Promote(ctx))
	at := func(hosts string) postgres.Config {
		return postgres.Config{URL: strings.Replace(db.URL, old.Addr(), hosts, 1), PasswordFile: db.PasswordFile}
	}
	both := at(old.Addr() + "," + promoted.Addr())
	a := startNode(t, at(promoted.Addr()), "a")
	gossip := a.position()
	if gossip.TimelineID != 2 {
		t.Fatalf("got %+v after a promotion, want timeline 2", gossip)
	}

	// Node b writes to the old primary, unaware of the failover. Raise then tells b of the new primary, as gossip from
	// another node would.
	b.measure("B", "SN", bad)
	b.store.Fence().Raise(gossip)
	if got := b.ask("B", "SN"); !strings.Contains(got, "not ready") {
		t.Errorf("the interlock on the old primary: got %q, want no answer", got)
	}
	b.warns("it is on timeline 1, and a failover has begun timeline 2")
	err = b.journal.Commit(ctx, []inspection.Entry{entryAt("B", "LATER", bad)})
	if !errors.Is(err, inspection.ErrNotReady) {
		t.Errorf("a camera that only the old primary may have registered: got %v, want ErrNotReady", err)
	}
	b.kill()
	if _, err := storetest.TryOpenShared(t, db, "b", b.dir); !errors.Is(err, postgres.ErrFenced) {
		t.Errorf("a restart without gossip: got %v, want ErrFenced", err)
	}
	b.link.Database = both
	b.start()
	a.answers("B", "SN", "FAIL")
	a.eventually("a node that has heard of nothing compares the hosts", func() error {
		s, err := storetest.TryOpenShared(t, both, "c", t.TempDir())
		noError(t, err)
		if got, _ := s.Fence().Latest(gossip.Database); got != gossip.FencingToken {
			return errors.Join(fmt.Errorf("got %+v", got), s.Close())
		}
		return s.Close()
	})

	if marks, err := a.store.RestoreMarks(ctx); err != nil || marks.RestoredSince(store.RestoreMarks{}) {
		t.Errorf("got the marks %+v (%v) after a failover, want no sign of a restore", marks, err)
	}

	// Use the old primary to simulate a restored backup.
	accept := store.Config{Dir: t.TempDir(), Shared: both}
	if _, err := store.Accept(ctx, accept, true); !errors.Is(err, inspection.ErrRefused) {
		t.Errorf("accept with two writable hosts: got %v, want ErrRefused", err)
	}
	b.measure("B", "NEW", bad)
	a.kill()
	noError(t, promoted.Kill())
	b.warns("assayd record accept")
	_, err = store.Accept(ctx, accept, true)
	noError(t, err)
	b.answers("B", "NEW", "FAIL")
	b.store.Fence().Raise(gossip)
	if err := b.store.Fence().Check(gossip); !errors.Is(err, postgres.ErrFenced) {
		t.Errorf("the promoted server after the acceptance: got %v, want ErrFenced", err)
	}
	a.link.Database = both
	a.start()
	a.answers("B", "NEW", "FAIL")
	checkAMoveIsNoRestore(t, a, accept)
}

// checkAMoveIsNoRestore calls store.Accept on a database that was restored earlier, as an admin would after moving it
// to another server. The store must still report exactly one restore.
func checkAMoveIsNoRestore(t *testing.T, a *journalNode, accept store.Config) {
	t.Helper()
	ctx := t.Context()
	restored, err := a.store.RestoreMarks(ctx)
	noError(t, err)
	_, err = store.Accept(ctx, accept, false)
	noError(t, err)
	var moved store.RestoreMarks
	a.eventually("node a has connected again", func() (err error) {
		moved, err = a.store.RestoreMarks(ctx)
		return err
	})
	if restored.Accepted == 0 || moved != restored {
		t.Errorf("got the marks %+v after a restore and %+v after a move, want one restore in both", restored, moved)
	}
}

func TestIntegrationNodesBehindPgBouncer(t *testing.T) {
	t.Parallel()
	server, db := pgtest.Server(t)
	behind := func(mode string) postgres.Config {
		pooler, err := server.StartPooler(t.Context(), mode)
		noError(t, err)
		t.Cleanup(pooler.Close)
		return postgres.Config{
			URL:          strings.Replace(db.URL, server.Addr(), pooler.Addr(), 1),
			PasswordFile: db.PasswordFile,
		}
	}
	_, err := storetest.TryOpenShared(t, behind("transaction"), "a", t.TempDir())
	if !strings.Contains(fmt.Sprint(err), "pool_mode = session") {
		t.Errorf("in transaction mode: got %v, want the remedy", err)
	}
	a, _ := twoNodes(t, behind("session"))
	const query = "SELECT count(*) WHERE current_setting('plan_cache_mode') = 'force_generic_plan'"
	if n, err := a.store.NumberForTest(t.Context(), query); err != nil || n != 1 {
		t.Errorf("got %d, %v; want the store's settings in the session", n, err)
	}
}
