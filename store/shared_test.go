package store_test

import (
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/store"
	"github.com/assay-vision/assay/store/pgtest"
	"github.com/assay-vision/assay/store/postgres"
	"github.com/assay-vision/assay/store/storetest"
)

func tryShared(t *testing.T, db postgres.Config, node, dir string) (*store.Store, error) {
	cfg := store.Config{Dir: dir, Node: node, Shared: db}
	s, err := store.Open(t.Context(), cfg, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	if err == nil {
		t.Cleanup(func() { noError(t, s.Close()) })
	}
	return s, err
}

// openShared opens a node's store on a shared database. It is closed with the test.
func openShared(t *testing.T, db postgres.Config, node string) *store.Store {
	t.Helper()
	s, err := tryShared(t, db, node, t.TempDir())
	noError(t, err)
	return s
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestSuitePostgres(t *testing.T) {
	storetest.Run(t, func(t *testing.T) storetest.Store { return openShared(t, pgtest.Database(t), "a") })
}
