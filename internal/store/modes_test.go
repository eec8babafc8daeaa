package store_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func modeChange(station string, mode inspection.Mode) inspection.ModeChange {
	return inspection.ModeChange{Line: "L1", Station: station, Mode: mode, By: "Li", Reason: "a test"}
}

// sortedBy marks e as captured in setup or production mode, according to store s, and returns the entries that a node
// would commit. Outside production, these include an extra SetupJudgement.
func sortedBy(s *store.Store, e inspection.Entry) []inspection.Entry {
	e.Frame.SetModeAtCapture(s.ModeAt(e.Key.Line, e.Key.Station, e.Frame.Capture))
	e.Simulated = e.Frame.Simulated
	if e.Frame.Capture.ModeAtCapture == inspection.CapturedInProduction {
		return []inspection.Entry{e}
	}
	refusal := inspection.SetupJudgement(*e.Judgement, e.Frame.Capture.ModeAtCapture)
	return []inspection.Entry{e, {Key: e.Key, Judgement: &refusal, Simulated: e.Simulated}}
}

func TestOnlyAnUnusedStationIsCreated(t *testing.T) {
	ctx := t.Context()
	s := storetest.Open(t, t.TempDir())
	noError(t, s.Commit(ctx, []inspection.Entry{entryAt("USED", "SN1", good)}))
	create := func(station string) inspection.ModeChange {
		return inspection.ModeChange{Line: "L1", Station: station, Mode: inspection.ModeSetup, Created: true}
	}
	for i, step := range []struct {
		change inspection.ModeChange
		want   error
	}{
		{create("USED"), inspection.ErrExists},
		{modeChange("USED", inspection.ModeRemoved), nil},
		{create("NEW"), nil},
		{create("NEW"), inspection.ErrExists},
		{modeChange("NEW", inspection.ModeSetup), nil}, // The station is already in setup mode, so nothing changes.
		{modeChange("NEW", inspection.ModeRemoved), nil},
		{create("NEW"), nil},
	} {
		if err := s.ChangeMode(ctx, step.change); !errors.Is(err, step.want) {
			t.Errorf("step %d: got %v, want %v", i, err, step.want)
		}
	}
	audited, err := s.NumberForTest(ctx, "SELECT count(*) FROM audit_log WHERE action LIKE 'station.%'")
	if err != nil || audited != 4 || s.InSetup("L1", "USED") || !s.InSetup("L1", "NEW") {
		t.Errorf("got %d audit entries (%v) and the modes %+v, want 4 and only NEW in setup", audited, err, s.Modes())
	}
}

func TestGoingLiveMakesACheckWithChallengePartsDue(t *testing.T) {
	c := newChallengedStation(t, "after: [changeover]")
	c.passChallenge()
	station := storetest.Key(1).Station
	noError(t, c.s.ChangeMode(t.Context(), modeChange(station, inspection.ModeSetup)))
	// In production, passing the bad challenge part would stop the station. In setup mode it must not, because the
	// camera is still being adjusted.
	c.inspect("BAD", inspection.Pass)
	c.want(trace.PhaseGood, false)
	noError(t, c.s.ChangeMode(t.Context(), modeChange(station, inspection.ModeProduction)))
	c.want(trace.PhaseDue, false)
}

func TestSetupFramesAreDeleted(t *testing.T) { testSetupFramesAreDeleted(t, store.Config{}) }

func TestIntegrationSetupFramesAreDeleted(t *testing.T) {
	t.Parallel()
	testSetupFramesAreDeleted(t, store.Config{Node: "a", Shared: pgtest.Database(t)})
}

func testSetupFramesAreDeleted(t *testing.T, cfg store.Config) {
	ctx := t.Context()
	var ahead atomic.Int64
	cfg.Dir = t.TempDir()
	cfg.Now = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	s, err := store.Open(ctx, cfg, slog.New(slog.DiscardHandler), nil)
	noError(t, err)
	defer s.Close()
	noError(t, s.Commit(ctx, []inspection.Entry{entryAt("B", "PRODUCT", bad)}))
	created := inspection.ModeChange{Line: "L1", Station: "A", Mode: inspection.ModeSetup, Created: true}
	noError(t, s.ChangeMode(ctx, created))

	var entries []inspection.Entry
	var written []images.StateChange
	for range inspection.SetupFramesKept + 2 {
		e := entryAt("A", "", bad)
		entries = append(entries, sortedBy(s, e)...)
		written = append(written, images.StateChange{
			ID:     e.Key.ID(),
			From:   inspection.ImagePending,
			To:     inspection.ImageKept,
			Ref:    "file",
			SHA256: "digest",
		})
	}
	lostKey := entryAt("A", "", bad).Key
	lostKey.Session = "lost"
	lost := inspection.Gap{Key: lostKey, First: 1, Last: 5, Reason: "MISSING", At: time.Now(), Simulated: true}
	lost.Key.Seq = 0
	lost.Setup = s.Mode("L1", "A").Since
	entries = append(entries, inspection.Entry{Key: lost.KeyOf(1), Gap: &lost, Simulated: true})
	noError(t, s.Commit(ctx, entries))
	noError(t, s.ImageIndex().ChangeStates(ctx, written))

	sweep := func(wantDiscarded, wantListed int) {
		t.Helper()
		discarded := 0
		noError(t, s.SweepSetupFrames(ctx, func(_ context.Context, files []images.File) error {
			discarded += len(files)
			return nil
		}))
		listed, err := s.SetupFrames(ctx, "L1", "A", 1000)
		if err != nil || discarded != wantDiscarded || len(listed) != wantListed ||
			wantListed > 0 && listed[0].ID != written[len(written)-1].ID {
			t.Fatalf("got %d images discarded and %d listed (%v), want %d, and the last %d",
				discarded, len(listed), err, wantDiscarded, wantListed)
		}
	}
	sweep(2, inspection.SetupFramesKept)
	ahead.Store(int64(inspection.SetupFrameAge + time.Hour))
	sweep(inspection.SetupFramesKept, 0)
	for query, want := range map[string]int64{
		"count(*) FROM results":                           1,
		"count(*) FROM judgements":                        1,
		"count(DISTINCT result) FROM called_defects":      1,
		"count(*) FROM gaps":                              0,
		"count(*) FROM setup_frames":                      0,
		"CAST(sum(results) AS BIGINT) FROM result_counts": 1,
		"count(*) FROM stats_parts WHERE station <> 'B'":  0,
	} {
		if got, err := s.NumberForTest(ctx, "SELECT "+query); err != nil || got != want {
			t.Errorf("%s: got %d (%v), want %d", query, got, err, want)
		}
	}
}

func TestSweepLeavesTheFramesOfParts(t *testing.T) {
	ctx := t.Context()
	var ahead atomic.Int64
	now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	s, err := store.Open(ctx, store.Config{Dir: t.TempDir(), Now: now}, slog.New(slog.DiscardHandler), nil)
	noError(t, err)
	defer s.Close()
	created := inspection.ModeChange{Line: "L1", Station: "A", Mode: inspection.ModeSetup, Created: true}
	noError(t, s.ChangeMode(ctx, created))
	reportLost := func(e inspection.Entry, setup inspection.Instant) {
		g := inspection.Gap{Key: e.Key, First: e.Key.Seq, Last: e.Key.Seq, Reason: "MISSING", At: time.Now()}
		g.Key.Seq = 0
		g.Serial = e.Frame.Serial
		g.Setup = setup
		g.Simulated = setup != 0
		noError(t, s.Commit(ctx, []inspection.Entry{{Key: e.Key, Gap: &g, Simulated: g.Simulated}}))
	}
	since := s.Mode("L1", "A").Since
	aimed, product := entryAt("A", "AIMED", bad), entryAt("A", "PRODUCT", bad)
	// This report does not say that `aimed` was taken in setup mode, so the store creates a production part for it.
	reportLost(aimed, 0)
	reportLost(product, since)
	product.Frame.SetModeAtCapture(inspection.CapturedAtSwitch, since)
	noError(t, s.Commit(ctx, append(sortedBy(s, aimed), product)))

	ahead.Store(int64(inspection.SetupFrameAge + time.Hour))
	noError(t, s.SweepSetupFrames(ctx, func(context.Context, []images.File) error { return nil }))
	if n, err := s.NumberForTest(ctx, "SELECT count(*) FROM results WHERE part <> 0"); err != nil || n != 2 {
		t.Errorf("got %d frames of parts (%v), want 2", n, err)
	}
}

func TestIntegrationCutOffNodeMissesASwitch(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	db := pgtest.Database(t)
	a, b := startNode(t, db, "a"), startNode(t, db, "b")
	a.connect("A")
	a.passesWhenMeasured("A", "BEFORE")
	// missed makes node a miss a mode change, by cutting it off while node b makes the change. It then sends a frame to
	// node a, and returns the stored result.
	missed := func(mode inspection.Mode, serial string, v inspection.Verdict) (r inspection.Result) {
		t.Helper()
		a.link.Cut(true)
		b.eventually("the switch", func() error { return b.store.ChangeMode(ctx, modeChange("A", mode)) })
		b.eventually("node a is named", func() error {
			if nodes, err := b.store.CutOffNodes(ctx, "L1", "A"); len(nodes) != 1 {
				return fmt.Errorf("got %q (%w)", nodes, err)
			}
			return nil
		})
		entries := sortedBy(a.store, entryAt("A", serial, v))
		a.commit(entries...)
		a.link.Cut(false)
		b.eventually("the frame is shipped", func() (err error) {
			r, err = b.store.Get(ctx, entries[0].Key.ID())
			return err
		})
		return r
	}

	if r := missed(inspection.ModeSetup, "AIMED", inspection.Fail); !r.Frame.Simulated || r.Effective.Verdict == good {
		t.Errorf("taken in setup mode: got simulated %v and %+v, want no product", r.Frame.Simulated, r.Effective)
	}
	if !a.store.InSetup("L1", "A") {
		t.Error("node a has shipped a frame, and does not know the mode")
	}
	a.answers("A", "BEFORE", "setup mode")
	if r := missed(inspection.ModeProduction, "LIVE", good); r.Frame.Simulated || r.Effective.Verdict == good {
		t.Errorf("taken in production: got simulated %v and %+v, want a product that has not passed",
			r.Frame.Simulated, r.Effective)
	}
	b.answers("A", "LIVE", "UNDETERMINED")
	b.answers("A", "AIMED", "not found")
	a.passesWhenMeasured("A", "AFTER")

	if r := missed(inspection.ModeSetup, "TOLD-PASS", good); r.Frame.Simulated || r.Effective.Verdict == good {
		t.Errorf("its camera heard PASS: got simulated %v and %+v, want a product that has not passed",
			r.Frame.Simulated, r.Effective)
	}
	noError(t, b.store.ChangeMode(ctx, modeChange("A", inspection.ModeProduction)))
	b.answers("A", "TOLD-PASS", "UNDETERMINED")
}

func TestIntegrationAMissedCommandSurvivesARestoreWhicheverNodeShipsFirst(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	server, db := pgtest.Server(t)
	a, b := twoNodes(t, db)
	restore := backUp(t, server)
	var order inspection.JobOrder
	b.eventually("the changeover", func() (err error) {
		order, err = b.store.AddJobOrder(ctx, inspection.JobOrder{Line: "L1", Station: "A", Recipe: "another"})
		return err
	})
	a.eventually("the order applies", func() error {
		if a.store.Now() <= order.Since.Add(time.Second) {
			return inspection.ErrNotReady
		}
		return nil
	})
	missed := entryAt("A", "MISSED", good)
	missed.Frame.Capture.Order = 1 // Pretend that the frame was judged under an outdated job order.
	a.commit(missed)
	a.passesWhenMeasured("A", "LATER")
	a.answers("A", "MISSED", "UNDETERMINED")

	b.kill()
	restore()
	a.answers("A", "LATER", "until node b has sent")
	a.eventually("node a has shipped first", func() error {
		_, err := a.store.Get(ctx, missed.Key.ID())
		return err
	})
	b.start()
	a.answers("A", "LATER", yes)
	a.answers("A", "MISSED", "UNDETERMINED")
}
