package store_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/interlock/interlocktest"
	"github.com/assay-vision/assay/internal/postgres"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/images"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/store/storetest"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestIntegrationSuite(t *testing.T) {
	storetest.Run(t, func(t *testing.T) storetest.Store { return storetest.OpenShared(t, pgtest.Database(t), "a") })
}

func record(t *testing.T, s *store.Store, entries ...inspection.Entry) {
	t.Helper()
	noError(t, s.Commit(t.Context(), entries))
}

// Four nodes start at the same time on an empty database, and then write conflicting data concurrently. They all store
// the same recipe and frames of the same part. Some frames are stored by every node.
func TestIntegrationSharedWriters(t *testing.T) {
	const nodes, rounds = 4, 10
	db := pgtest.Database(t)
	ctx := t.Context()
	var stores [nodes]*store.Store
	var g errgroup.Group
	for i := range stores {
		g.Go(func() (err error) {
			stores[i], err = storetest.TryOpenShared(t, db, fmt.Sprint("n", i), t.TempDir())
			return err
		})
	}
	noError(t, g.Wait())
	const frames = (nodes + 1) * rounds
	// The watcher never writes, so it can learn of new results only through notifications of the other nodes' commits.
	watcher := storetest.OpenShared(t, db, "watcher")
	g.Go(func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
		defer cancel()
		seen := map[inspection.ResultID]bool{}
		err := watcher.Watch(ctx, "0", inspection.Query{}, func(r inspection.Result, _ string) error {
			if seen[r.ID] = true; len(seen) == frames {
				cancel()
			}
			return nil
		})
		if len(seen) == frames {
			return nil
		}
		return fmt.Errorf("the watch saw %d of %d results: %w", len(seen), frames, err)
	})
	g.Go(func() error {
		page, err := watcher.RunsAfter(ctx, trace.RunChanges{After: "0", Wait: 2 * time.Minute},
			trace.RunQuery{})
		if len(page.Runs) != 1 {
			t.Errorf("long poll: got %d parts, want 1", len(page.Runs))
		}
		return err
	})
	for i, s := range stores {
		g.Go(func() error {
			if got, err := s.AddRevisions(ctx, storetest.RecipeChange(0, "image")); err != nil || got[0].Number != 1 {
				t.Errorf("one recipe from all nodes: got %+v, %v; want revision 1", got, err)
			}
			for seq := uint64(1); seq <= rounds; seq++ {
				verdict := inspection.Pass
				if i == 2 && seq == 3 {
					verdict = inspection.Fail
				}
				own := storetest.Entry(uint64(i+1)*rounds+seq, verdict)
				same := storetest.Entry(seq, inspection.Pass)
				own.Frame.Serial = "ONE"
				same.Frame.Serial = "ONE"
				same.Judgement.Node = fmt.Sprint("n", i)
				own.Image.XXH128, same.Image.XXH128 = fmt.Sprintf("%032x", own.Key.Seq), fmt.Sprintf("%032x", seq)
				// Give both frames the same timestamp, to test that paging handles ties.
				own.Received = same.Received
				if err := s.Commit(ctx, []inspection.Entry{own, same}); err != nil {
					return err
				}
			}
			return nil
		})
	}
	noError(t, g.Wait())
	run, err := interlocktest.DecidingRun(ctx, watcher, "L1", "S1", "ONE")
	if err != nil || run.Frames() != frames || run.Verdict != inspection.Fail {
		t.Errorf("got a part of %d frames, %v, %v; want %d and FAIL", run.Frames(), run.Verdict, err, frames)
	}
	if r, err := watcher.Get(ctx, storetest.Key(1).ID()); err != nil || len(r.Judgements) != nodes {
		t.Errorf("a frame that all recorded: got %d judgements, %v; want %d", len(r.Judgements), err, nodes)
	}
	st, err := storetest.OpenImages(t, watcher, images.Config{}).Stats(ctx)
	if err != nil || st.Results[inspection.Pass] != frames-1 || st.Results[inspection.Fail] != 1 {
		t.Errorf("got counts %v, %v; want %d PASS and 1 FAIL", st.Results, err, frames-1)
	}
	listed := 0
	q := inspection.Query{Limit: 3}
	for i := 0; i == 0 || q.Cursor != "" && i < frames; i++ {
		page, err := stores[i%nodes].List(ctx, q)
		noError(t, err)
		listed = listed + len(page.Results)
		q.Cursor = page.Next
	}
	if listed != frames {
		t.Errorf("each page from another node: got %d results, want %d", listed, frames)
	}
}

func TestIntegrationSharedLookupSeesOtherNodes(t *testing.T) {
	db := pgtest.Database(t)
	a := storetest.OpenShared(t, db, "a")
	b := storetest.OpenShared(t, db, "b")
	if _, err := a.Lookup(t.Context(), storetest.Key(1)); !errors.Is(err, inspection.ErrNotFound) {
		t.Fatalf("got %v, want ErrNotFound", err)
	}
	record(t, b, storetest.Entry(1, inspection.Fail))
	_, err := a.Lookup(t.Context(), storetest.Key(1))
	noError(t, err)
}

func TestIntegrationSharedDatabaseRestarts(t *testing.T) {
	server, db := pgtest.Server(t)
	s := storetest.OpenShared(t, db, "a")
	ctx := t.Context()
	use := func(seq uint64) (write, read error) {
		write = s.Commit(ctx, []inspection.Entry{storetest.Entry(seq, inspection.Pass)})
		_, read = interlocktest.DecidingRun(ctx, s, "L1", "S1", "SN0001")
		return write, read
	}
	noError(t, errors.Join(use(1)))
	noError(t, server.Restart(ctx))
	// The store must recover although the restart has broken its pooled connections.
	noError(t, errors.Join(use(2)))
	noError(t, server.Kill())
	write, read := use(3)
	_, start := storetest.TryOpenShared(t, db, "b", t.TempDir())
	for _, err := range []error{write, read, start} {
		if !errors.Is(err, inspection.ErrNotReady) {
			t.Errorf("without the server: got %v, want ErrNotReady", err)
		}
	}
	noError(t, server.Restart(ctx))
	noError(t, errors.Join(use(3)))

	noError(
		t,
		server.Exec(ctx, "postgres", "INSERT INTO schema_versions (version_id, is_applied) VALUES (9999, true); "+
			"UPDATE server SET oldest_version = 9999"),
	)
	_, err := storetest.TryOpenShared(t, db, "b", t.TempDir())
	if !strings.Contains(fmt.Sprint(err), "upgrade this node") {
		t.Errorf("a newer schema: got %v, want it refused", err)
	}
}

func TestIntegrationSharedDirectoryDoesNotFallBackToSQLite(t *testing.T) {
	dir := t.TempDir()
	s, err := storetest.TryOpenShared(t, pgtest.Database(t), "a", dir)
	noError(t, err)
	noError(t, s.Close())
	_, err = storetest.TryOpenShared(t, postgres.Config{}, "a", dir)
	if !strings.Contains(fmt.Sprint(err), "record.url is empty") {
		t.Errorf("got %v, want it refused", err)
	}
}

// Prefetching should not cause a lost update. Two frames in one commit update the same run, one finding it by run ID
// and the other by serial number. If the second frame used its stale prefetched row, it would overwrite the first
// frame's FAIL.
func TestIntegrationSharedPrefetchDoesNotHideAFail(t *testing.T) {
	s := storetest.OpenShared(t, pgtest.Database(t), "a")
	frame := func(seq uint64, run string, v inspection.Verdict) inspection.Entry {
		e := storetest.Entry(seq, v)
		e.Frame.Serial = "ONE"
		e.Frame.RunID = run
		return e
	}
	record(t, s, frame(1, "r", inspection.Pass))
	record(t, s, frame(2, "r", inspection.Fail), frame(3, "", inspection.Pass))
	if r, err := s.GetRun(t.Context(), storetest.Key(2).ID()); err != nil || r.Verdict != inspection.Fail {
		t.Errorf("got %v, %v; want FAIL", r.Verdict, err)
	}
}
