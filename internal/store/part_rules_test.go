package store_test

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

// Commit and the interlock must read the PartRules from the database, because the node's own copy may be stale just
// after a reconnect. The test keeps that copy stale by not passing the new rules to SetPartRules.
func TestIntegrationInterlockAndCommitUseTheDatabasesPartRules(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := store.Open(ctx, store.Config{
		Dir:    t.TempDir(),
		Node:   "a",
		Shared: pgtest.Database(t),
		ParsePartRules: func(r inspection.ConfigRevision) (store.PartRules, error) {
			return store.PartRules{Revision: r.Number, NoRead: []string{string(r.Body)}}, nil
		},
	}, slog.New(slog.DiscardHandler), prometheus.NewRegistry())
	must(err)
	defer s.Close()
	listNoRead := func(base int, text string) {
		_, err := s.AddRevisions(ctx, inspection.ConfigChange{
			Kind:   inspection.RevisionSettings,
			Name:   "parts",
			Base:   base,
			Digest: text,
			Body:   []byte(text),
			Author: "anna",
			Reason: "test",
		})
		must(err)
	}
	first := storetest.RunEntry(1, "KEIN CODE", "1", inspection.Pass)
	at := first.Key
	must(s.Commit(ctx, []inspection.Entry{first}))
	_, err = interlocktest.DecidingRun(ctx, s, at.Line, at.Station, "KEIN CODE")
	must(err)

	listNoRead(0, "KEIN CODE")
	_, err = interlocktest.DecidingRun(ctx, s, at.Line, at.Station, "KEIN CODE")
	if !errors.Is(err, inspection.ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}

	listNoRead(1, "LEER")
	s.SetPartRules(store.PartRules{}) // Give the node outdated rules.
	must(s.Commit(ctx, []inspection.Entry{storetest.RunEntry(2, "LEER", "2", inspection.Pass)}))
	facts, err := s.InterlockFacts(ctx, interlock.Question{Line: at.Line, Station: at.Station, RunID: "2"})
	must(err)
	if facts.Run.Serial != "" {
		t.Errorf("got the serial %q, want none", facts.Run.Serial)
	}
}
