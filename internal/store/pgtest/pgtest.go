// Package pgtest gives tests PostgreSQL databases. It needs no TestMain and leaves no goroutine. Under -short it
// skips the test.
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

// noTimeouts lifts the time limits that a test on a busy machine would exceed. A later parameter overrides them.
const noTimeouts = "&idle_in_transaction_session_timeout=0&lock_timeout=0&tcp_user_timeout=0&connect_timeout=120"

var (
	settings = []string{"fsync=off", "max_connections=300", "autovacuum=off"}
	shared   = sync.OnceValues(func() (*pgserver.Server, error) {
		return pgserver.Start(context.Background(), settings...)
	})
	databases atomic.Int64
)

// Database returns a database that has the store's schema and no data. It is a copy of a template, which takes a
// fraction of the time of a migration. It is on a server that all tests of the process share, and is dropped with the
// test.
func Database(t testing.TB) postgres.Config {
	t.Helper()
	needPostgreSQL(t)
	if err := createTemplate(); err != nil {
		t.Fatal(err)
	}
	return copyOf(t, migratedTemplate, newIdentity)
}

// EmptyDatabase is Database without any table, for the tests of migrations.
func EmptyDatabase(t testing.TB) postgres.Config {
	t.Helper()
	needPostgreSQL(t)
	return copyOf(t, "template0", "")
}

// copyOf copies a template on the shared server, and runs SQL in the copy.
func copyOf(t testing.TB, template, prepare string) postgres.Config {
	t.Helper()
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
	run("postgres", "CREATE DATABASE "+name+" TEMPLATE "+template)
	t.Cleanup(func() { run("postgres", "DROP DATABASE "+name+" WITH (FORCE)") })
	run(name, prepare)
	return configOf(s, name)
}

func configOf(s *pgserver.Server, database string) postgres.Config {
	return postgres.Config{URL: s.URL(database) + noTimeouts, PasswordFile: s.PasswordFile()}
}

// Server returns a server that the test may kill, and its empty database. It is closed with the test.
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
