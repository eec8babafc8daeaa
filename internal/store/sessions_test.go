package store

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/datadir"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

func TestIntegrationSessionsEndWithTheGeneration(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	want := func(when string, count int) []access.LoginSession {
		t.Helper()
		found, err := s.Sessions(ctx, "a", "b", "unknown")
		if err != nil || len(found) != count {
			t.Fatalf("%s: got %+v, %v; want %d sessions", when, found, err, count)
		}
		return found
	}
	at := time.UnixMicro(1234567)
	for _, digest := range []string{"a", "b"} {
		must(s.AddSession(ctx, access.LoginSession{Digest: digest, Account: "anna", AccountAt: at}))
	}
	want("after two logins", 2)

	_, err := s.leases.ExecContext(ctx, "UPDATE sessions SET used = used - $1", time.Hour.Microseconds())
	must(err)
	must(s.UpdateSessions(ctx, map[string]time.Duration{"a": 20 * time.Minute, "unknown": 0}, []string{"b"}))
	got := want("after a logout", 1)[0]
	if got.Account != "anna" || !got.AccountAt.Equal(at) || got.Idle < 19*time.Minute || got.Idle >= time.Hour {
		t.Errorf("got %+v, want anna's, used 20 minutes ago", got)
	}

	_, err = s.leases.ExecContext(ctx, "UPDATE server SET incarnation = 'that of a backup'")
	must(err)
	want("after a restore", 0)
	must(s.UpdateSessions(ctx, map[string]time.Duration{"a": 0}, nil))
	want("in the next generation", 0)
}

func TestSessionsOfASingleNodeOutlastARestartButNoRestore(t *testing.T) {
	ctx := t.Context()
	dir := t.TempDir()
	session := func(when string, want int, work func(*Store)) {
		t.Helper()
		s, err := Open(ctx, Config{Dir: dir, Node: "a"}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
		noError(t, err)
		defer s.Close()
		if found, err := s.Sessions(ctx, "a", "b", "unknown"); err != nil || len(found) != want {
			t.Fatalf("%s: got %+v, %v; want %d sessions", when, found, err, want)
		}
		work(s)
	}
	session("at first", 0, func(s *Store) {
		for _, digest := range []string{"a", "b"} {
			noError(t, s.AddSession(ctx, access.LoginSession{Digest: digest, Account: "anna", AccountAt: time.Now()}))
		}
		noError(t, s.UpdateSessions(ctx, map[string]time.Duration{"a": 0}, []string{"b"}))
	})
	session("after a logout and a restart", 1, func(*Store) {})

	database := filepath.Join(dir, datadir.DatabaseFile)
	noError(t, datadir.CopyDatabase(ctx, database, database+".backup"))
	noError(t, os.Rename(database+".backup", database))
	session("after a restore", 0, func(*Store) {})
}
