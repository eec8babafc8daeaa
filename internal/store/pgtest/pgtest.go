// Package pgtest provides PostgreSQL databases for tests. It needs no TestMain and leaks no goroutines. With -short, a
// test that asks for a database is skipped.
package pgtest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/sim/pgserver"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// noTimeouts contains URL parameters that relax PostgreSQL's timeouts, so that tests pass on a busy machine. A test can
// append its own values to override them.
const noTimeouts = "&idle_in_transaction_session_timeout=0&lock_timeout=0&tcp_user_timeout=0&connect_timeout=120"

var (
	settings = []string{"fsync=off", "max_connections=300", "autovacuum=off"}
	shared   = sync.OnceValues(func() (*pgserver.Server, error) {
		return pgserver.Start(context.Background(), settings...)
	})
	databases atomic.Int64
)

// Database returns a new database with the store's schema and no data, which is dropped when the test ends. All tests
// of a process share one server. The database is copied from a template, because that is much faster than running the
// migrations.
func Database(t testing.TB) postgres.Config {
	t.Helper()
	needPostgreSQL(t)
	if err := createTemplate(); err != nil {
		t.Fatal(err)
	}
	s, err := shared()
	if err != nil {
		t.Fatal(err)
	}
	run := func(database, sql string) {
		if err := s.Exec(context.Background(), database, sql); err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
	}
	name := fmt.Sprint("test", databases.Add(1))
	run("postgres", "CREATE DATABASE "+name+" TEMPLATE "+migratedTemplate)
	t.Cleanup(func() { run("postgres", "DROP DATABASE "+name+" WITH (FORCE)") })
	run(name, newIdentity)
	return configOf(s, name)
}

func configOf(s *pgserver.Server, database string) postgres.Config {
	return postgres.Config{URL: s.URL(database) + noTimeouts, PasswordFile: s.PasswordFile()}
}

// Server starts a private PostgreSQL server, which the test may kill. It also returns the configuration of an empty
// database there. The server is closed when the test ends.
func Server(t testing.TB) (*pgserver.Server, postgres.Config) {
	t.Helper()
	needPostgreSQL(t)
	s, err := pgserver.Start(t.Context(), settings...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close PostgreSQL: %v", err)
		}
	})
	return s, configOf(s, "postgres")
}

func needPostgreSQL(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs PostgreSQL")
	}
	_, missing := pgserver.FindPrograms()
	testenv.Need(t, missing)
}
