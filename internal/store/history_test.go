package store

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
)

// This test marks a PostgreSQL database as restored while the store is open, as can happen after a failover. Cursors
// that point to lost changes must become invalid. Parts inspected before the restore must be refused until a user
// unblocks them.
func TestIntegrationAHistoryBeginsInARunningSharedDatabase(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	e := passEntry(sessionKey(1, 1))
	e.Frame.Serial = "SN1"
	check(s.Commit(ctx, []inspection.Entry{e}))
	before, err := s.watchStart(ctx, "")
	check(err)
	check(
		s.w.transact(ctx,
			func(t *Tx) error { return errors.Join(t.beginHistory(), t.recordRestore("test", time.Now())) }),
	)
	for c, want := range map[changeCursor]error{before: nil, {before.revision + 1, before.history}: inspection.ErrInvalid} {
		_, err := s.RunsAfter(ctx, trace.RunChanges{After: c.String()}, trace.RunQuery{})
		if !errors.Is(err, want) {
			t.Errorf("cursor %s: got %v, want %v", c, err, want)
		}
	}
	for _, held := range []bool{true, false} {
		p, err := s.InterlockFacts(ctx, interlock.Question{Line: "l", Station: "s", Serial: "SN1"})
		if err != nil || p.Restored.Refuses() != held || (len(s.RestoreWarnings(ctx)) > 0) != held {
			t.Errorf("got %+v, %v and %q; want held: %v", p, err, s.RestoreWarnings(ctx), held)
		}
		check(s.FreeParts(ctx, trace.RestoreWaiver{All: true, By: "root", Reason: "r"}))
	}
}

func TestIntegrationRetentionRunsOnASharedDatabase(t *testing.T) {
	s := openOn(t, pgtest.Database(t))
	im, err := images.New(
		t.Context(),
		images.Config{Retention: images.Retention{Days: 1}.Fixed},
		s.ImageIndex(),
		slog.New(slog.DiscardHandler),
		prometheus.NewRegistry(),
	)
	if err != nil {
		t.Fatal(err)
	}
	defer im.Close()
	_, err = s.readImages(t.Context(), expired, images.RankPass, 0, 0, 10, 0)
	if err := errors.Join(err, im.Retain(t.Context())); err != nil {
		t.Error(err)
	}
}
