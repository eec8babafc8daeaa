// Package pgtest gives tests PostgreSQL databases. It needs no TestMain and leaves no goroutine. Under -short it
// skips the test.
package pgtest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/store/postgres"
)

// noTimeouts lifts the time limits that a test on a busy machine would exceed. A later parameter overrides them.
const noTimeouts = "&idle_in_transaction_session_timeout=0&lock_timeout=0&tcp_user_timeout=0&connect_timeout=120"

var (
	settings = []string{"fsync=off", "max_connections=300", "autovacuum=off"}
	shared   = sync.OnceValues(func() (*pgserver.Server, error) {
		return pgserver.Start(context.Background(), settings...)
	})
	schemas atomic.Int64
)

// Database returns an empty database for the store. It is a schema on a server that all tests of the process share,
// so advisory locks and notification channels are shared too.
func Database(t testing.TB) postgres.Config {
	t.Helper()
	skipIfShort(t)
	s, err := shared()
	if err != nil {
		t.Fatal(err)
	}
	name := fmt.Sprint("test", schemas.Add(1))
	if err := s.Exec(t.Context(), "postgres", "CREATE SCHEMA "+name); err != nil {
		t.Fatal(err)
	}
	return postgres.Config{URL: s.URL("postgres") + noTimeouts + "&search_path=" + name, PasswordFile: s.PasswordFile()}
}

// Server returns a server that the test may kill, and its empty database. It is closed with the test.
func Server(t testing.TB) (*pgserver.Server, postgres.Config) {
	t.Helper()
	skipIfShort(t)
	s, err := pgserver.Start(t.Context(), settings...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close PostgreSQL: %v", err)
		}
	})
	return s, postgres.Config{URL: s.URL("postgres") + noTimeouts, PasswordFile: s.PasswordFile()}
}

func skipIfShort(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs PostgreSQL")
	}
}
