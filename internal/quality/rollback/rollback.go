// Package rollback tests a rollback on the confirmed defects. Checker does so before the rollback takes effect, but
// only for seconds, because the way back must stay open. Watcher replays all of them afterwards, and raises an alarm if
// the restored version passes one. See ADR 0074.
//
// The package stores nothing of its own. Every node derives the work from the plant's revisions, and the IDs of the
// replay and of the alarm follow from the rollback. So the work is done once, whichever nodes run or restart meanwhile.
package rollback

import (
	"context"
	"crypto/sha256"
	"fmt"
	"iter"
	"log/slog"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/catalog"
	"github.com/assay-vision/assay/internal/quality/replay"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/store"
)

const (
	// watchFor is how long a rollback is tested again if further defects are confirmed. Some defects are usually still
	// in the review queue at the time of the rollback.
	watchFor = 7 * 24 * time.Hour
	// minPause is the shortest pause between two looks at a rollback. The pause grows with the rollback's age.
	minPause = 5 * time.Second
	// attempts is how many replays may stay incomplete before the alarm says that the rollback could not be tested.
	attempts = 3
)

// Replays judges stored images again. See the implementation, replay.Service, for the errors.
type Replays interface {
	StartOnce(ctx context.Context, id string, req replay.Request) error
	Wait(ctx context.Context, id string) (replay.Replay, error)
	Images(ctx context.Context, id string, states ...replay.ImageState) iter.Seq2[replay.ReplayImage, error]
}

// TestSets reads test sets. It is implemented by testset.Service.
type TestSets interface {
	Items(ctx context.Context, name string, replaces ...string) (testset.Set, []inspection.TestItem, error)
}

// Watcher tests the rollbacks that are in force.
type Watcher struct {
	// Rollbacks is catalog.Catalog.Rollbacks.
	Rollbacks func(after time.Time) []catalog.Rollback
	// Changed returns a channel that is closed at the next change of the plant's configuration.
	Changed  func() <-chan struct{}
	TestSets TestSets
	Replays  Replays
	Store    *store.Store
	Log      *slog.Logger
}

// Feature returns the watcher's background work.
func (w Watcher) Feature() api.Feature { return api.Feature{Mount: func(*api.Host) {}, Run: w.run} }

func (w Watcher) run(ctx context.Context) {
	due := map[string]time.Time{} // when each rollback is tested next, by its identity
	for failing := false; ctx.Err() == nil; {
		changed := w.Changed()
		pause, err := w.round(ctx, due)
		if err != nil && !failing && ctx.Err() == nil {
			w.Log.Warn("a rollback is not tested on the confirmed defects yet", "error", err)
		}
		failing = err != nil
		select {
		case <-changed:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
}

// round tests the rollbacks that are due, and returns the pause until the next one is.
func (w Watcher) round(ctx context.Context, due map[string]time.Time) (pause time.Duration, failure error) {
	pause = watchFor
	for _, r := range w.Rollbacks(w.Store.WallClock().Add(-watchFor)) {
		id := identity(r)
		if !time.Now().Before(due[id]) {
			next := w.Store.WallClock().Sub(r.Change.At)
			switch alarmed, err := w.test(ctx, r); {
			case err != nil:
				failure = fmt.Errorf("recipe %s: %w", r.Effect.Draft.Recipe.Name, err)
				next = 0
			case alarmed:
				next = watchFor
			}
			due[id] = time.Now().Add(max(next, minPause))
		}
		pause = min(pause, time.Until(due[id]))
	}
	return pause, failure
}

func identity(r catalog.Rollback) string {
	return fmt.Sprintf("%q %s %d", r.Effect.Draft.Recipe.Name, r.Change.Key(), r.Change.Since)
}

// test replays the recipe's confirmed defects, unless that has been done, and reports whether the rollback has an alarm.
func (w Watcher) test(ctx context.Context, r catalog.Rollback) (alarmed bool, _ error) {
	req := replay.RequestFor("", r.Effect)
	set, items, err := w.TestSets.Items(ctx, req.Recipe(), req.Replaces...)
	if err != nil || set.Defective() == 0 {
		return false, err
	}
	req.TestSet = set.Name
	req.Only = inspection.TruthDefective
	req.Purpose = replay.ForRollback
	req.By = "node " + w.Store.DB().NodeName
	var done replay.Replay
	for attempt := 1; attempt <= attempts; attempt++ {
		if attempt == attempts { // The replaced version may have been rolled back because it cannot run.
			req.Baseline = replay.Side{}
		}
		digest := sha256.Sum256(fmt.Append(nil, identity(r), set.DefectDigest, attempt))
		id := fmt.Sprintf("r-%x", digest[:5])
		if err := w.Replays.StartOnce(ctx, id, req); err != nil {
			return false, err
		}
		if done, err = w.Replays.Wait(ctx, id); err != nil || done.State == replay.Cancelled {
			return false, err
		}
		passed, err := w.countPassed(ctx, r, id, items)
		switch {
		case err != nil:
			return false, err
		case done.State == replay.Done && passed > 0:
			return true, w.raise(ctx, r, id, passed)
		case done.State == replay.Done && done.Report.Unjudged == 0:
			return false, nil
		}
	}
	return true, w.raise(ctx, r, done.ID, 0)
}

// countPassed counts the defects that the restored version passes, if they were confirmed between its first release and
// the rollback, or if the replaced version stops them. Any other defect was known when the version was released, or is
// an escape that has nothing to do with the rollback.
func (w Watcher) countPassed(
	ctx context.Context,
	r catalog.Rollback,
	id string,
	items []inspection.TestItem,
) (passed int, _ error) {
	confirmedSince := map[string]bool{}
	for _, it := range items {
		confirmedSince[it.ID] = it.At.After(r.FirstReleased) && it.At.Before(r.Change.At)
	}
	for im, err := range w.Replays.Images(ctx, id, replay.ImageSame, replay.ImageChanged) {
		if err != nil {
			return 0, err
		}
		passes := im.Draft != nil && im.Draft.Verdict == inspection.Pass
		if passes && (confirmedSince[im.Item] || im.Baseline != nil && im.Lost()) {
			passed++
		}
	}
	return passed, nil
}
