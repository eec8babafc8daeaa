package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// maxClaims is how many batches of images a node processes at once. Several batches keep the engine busy while one
	// batch's outcomes are being stored.
	maxClaims = 3
	// claimTime is how long a node should take to judge each batch of images that it claims. Each batch costs two
	// database commits, so shorter batches are wasteful. Longer ones would keep other nodes and urgent replays waiting.
	claimTime    = time.Second
	firstClaim   = 4
	largestClaim = 128
	// unloadAfter is how long a node keeps a replay's recipes in memory while it has no images to work on.
	unloadAfter = 10 * time.Second
	// cleanEvery is how often old replays are deleted. As a safety net, an idle node also polls for running replays at
	// this interval.
	cleanEvery = time.Hour
	// retryAfter is the pause after the database has failed, or a model could not be fetched.
	retryAfter = time.Second
)

// runner performs this node's share of the replay work. The fields `tasks`, `shadows` and `recovered` may be used only
// by the goroutine that runs Work.
type runner struct {
	*Service
	work  sync.WaitGroup
	tasks map[string]*task // keyed by replay ID
	// shadows contains a worker for each replay of incoming frames, keyed by replay ID.
	shadows map[string]*shadow
	// recovered is true once this node has given back the images that it had leased before its restart.
	recovered bool

	memory *semaphore.Weighted // bytes of images in flight
	claims atomic.Int32        // the number of image batches in progress
	// suspect is true while this node works on an image that may have crashed a node before.
	suspect atomic.Bool
}

// task is one running replay on this node.
type task struct {
	id      string
	request Request

	leading   atomic.Bool
	claims    atomic.Int32 // the number of image batches in progress
	claimSize atomic.Int32
	sides     atomic.Pointer[sides] // sides contains the two recipes being compared, or nil if they are not loaded.
	rejection atomic.Pointer[rejection]

	// The following fields track failed attempts to load the recipe under test. They need no lock: until loading
	// succeeds, only one batch runs at a time. The runner reads the fields only between batches.
	retryAt time.Time
	// waitedSince is when this node began waiting for the model to load. waitedAt is not a time, but the replay's count
	// of finished images then. The wait restarts if that count changes.
	waitedSince time.Time
	waitedAt    int
	lastFault   string

	lastClaim time.Time // lastClaim is when the last batch started. Only the runner's goroutine uses it.
}

// Work performs this node's share of all replays, and deletes old replays, until ctx ends. Before returning, it
// releases its claims on unfinished images and unloads the drafts under test. Call it only once.
func (s *Service) Work(ctx context.Context) {
	r := &runner{Service: s, tasks: map[string]*task{}, memory: semaphore.NewWeighted(maxBytesInFlight)}
	r.shadows = map[string]*shadow{}
	defer s.deps.Tap.shadows.Store(nil)
	r.work.Go(func() { s.deleteOld(ctx) })
	for failing := false; ctx.Err() == nil; {
		await := s.watch()
		err := r.dispatch(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			s.deps.Log.Warn("this node takes no part in replays for now", "error", err)
		}
		switch failing = err != nil; {
		case failing:
			syncutil.Sleep(ctx, retryAfter)
		case len(r.tasks) > 0:
			await(ctx, s.limits.poll)
		default:
			await(ctx, cleanEvery)
		}
	}
	r.work.Wait()
	for _, t := range r.tasks {
		t.unload()
	}
}

func (s *Service) deleteOld(ctx context.Context) {
	for wait := time.Minute; syncutil.Sleep(ctx, wait); wait = cleanEvery {
		err := s.deps.Store.DeleteReplays(ctx, s.deps.Store.WallClock().Add(-keepFor))
		if err != nil && ctx.Err() == nil {
			s.deps.Log.Warn("old replays could not be deleted", "error", err)
		}
	}
}

// dispatch starts as much work as the limits allow, without waiting for it to finish.
func (r *runner) dispatch(ctx context.Context) error {
	running, err := r.running(ctx)
	if err != nil {
		return err
	}
	running = r.followLive(ctx, running)
	for id, t := range r.tasks {
		ended := !slices.ContainsFunc(running, func(p RunningReplay) bool { return p.ID == id })
		if t.claims.Load() == 0 && (ended || time.Since(t.lastClaim) > unloadAfter) {
			if t.unload(); ended {
				delete(r.tasks, id)
			}
		}
	}
	for _, p := range running {
		t := r.tasks[p.ID]
		if t == nil {
			t = &task{id: p.ID, request: p.Request}
			t.claimSize.Store(firstClaim)
			r.tasks[p.ID] = t
		}
		r.startLeading(ctx, t, p)
		for more := p.Claimable && !r.leavesToOthers(ctx, t, p); more && r.mayClaim(t); {
			if more, err = r.claim(ctx, t, p.Done); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *runner) running(ctx context.Context) ([]RunningReplay, error) {
	running, err := r.deps.Store.RunningReplays(ctx)
	if err != nil || r.recovered {
		return running, err
	}
	for _, p := range running {
		if err := r.deps.Store.AbandonReplayClaims(ctx, p.ID, r.deps.Node); err != nil {
			return nil, err
		}
	}
	r.recovered = true
	return running, nil
}

func (r *runner) mayClaim(t *task) bool {
	if r.claims.Load() >= maxClaims || r.suspect.Load() {
		return false
	}
	return t.sides.Load() != nil || t.claims.Load() == 0 && time.Now().After(t.retryAt)
}

// claim leases a batch of images and starts judging them. It reports whether any images were available.
//
// The lease is taken before the recipe is loaded, for two reasons. A node that gets no images need not load the recipe,
// and a crash during loading leaves an abandoned lease as evidence.
func (r *runner) claim(ctx context.Context, t *task, done int) (bool, error) {
	c, err := r.deps.Store.ClaimReplayImages(ctx, t.id, r.deps.Node, int(t.claimSize.Load()), r.limits.lease)
	if err != nil || len(c.Images) == 0 {
		return false, err
	}
	suspect := c.Images[0].Abandoned > 0
	r.suspect.Store(suspect)
	r.claims.Add(1)
	t.claims.Add(1)
	t.lastClaim = time.Now()
	r.work.Go(func() {
		r.process(ctx, t, c, done)
		if suspect {
			r.suspect.Store(false)
		}
		t.claims.Add(-1)
		r.claims.Add(-1)
		r.changed.Notify()
	})
	return true, nil
}

// process judges a leased batch of images, and stores the outcomes. The argument `done` is the number of images that
// the replay has finished so far.
func (r *runner) process(ctx context.Context, t *task, c ReplayClaim, done int) {
	renewed := c
	renewed.Images = slices.Clone(c.Images) // copy, because judging modifies c.Images concurrently
	stop := r.renewing(ctx, func(ctx context.Context) error {
		return r.deps.Store.RenewReplayClaim(ctx, renewed, r.limits.lease)
	})
	defer stop()
	var waitsFor string
	if c.Images[0].Abandoned >= maxAbandoned {
		r.giveUp(ctx, t, &c.Images[0])
	} else if with, err := r.load(ctx, t); err != nil {
		waitsFor = r.loadFailed(ctx, t, done, err)
	} else {
		start := time.Now()
		waitsFor = r.judgeAll(ctx, with, c.Images)
		fits := float64(len(c.Images)) * claimTime.Seconds() / time.Since(start).Seconds()
		t.claimSize.Store(int32(max(1, min(fits, 2*float64(t.claimSize.Load()), largestClaim))))
	}
	for {
		// Finish the claim even if ctx is cancelled by a shutdown. Otherwise the claim would expire, and its images
		// would be suspected of having crashed the node.
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
		err := r.deps.Store.FinishReplayClaim(last, c, waitsFor)
		cancel()
		if err == nil || !syncutil.Sleep(ctx, retryAfter) {
			return
		}
	}
}

// giveUp skips an image on which nodes have crashed repeatedly. If this happens to a second image, the recipe under
// test is probably at fault, so the whole replay fails.
func (r *runner) giveUp(ctx context.Context, t *task, im *ClaimedImage) {
	im.State = ImageUnjudged
	im.Problem = fmt.Sprintf("%d times a node died or hung while it had this image", im.Abandoned)
	r.deps.Log.Error("a replay gives up an image", "replay", t.id, "image", im.Name(), "reason", im.Problem)
	if before, _ := r.deps.Store.AbandonedReplayImages(ctx, t.id, maxAbandoned); before > 0 {
		r.fail(ctx, t.id, fmt.Errorf("nodes die or hang on several images, such as %s: see the nodes' logs", im.Name()))
	}
}

// loadFailed is called when the recipe under test cannot be loaded. It schedules a retry and returns a status message.
// It fails the replay if the same error occurs twice in a row, or after limits.loadWait without progress. ErrNotReady
// may repeat, because the model may still become available.
func (r *runner) loadFailed(ctx context.Context, t *task, done int, err error) string {
	if ctx.Err() != nil {
		return ""
	}
	if errors.Is(err, errGraphRejected) {
		t.rejection.Store(&rejection{err: err, at: time.Now(), done: done})
		return err.Error()
	}
	err = fmt.Errorf("node %s cannot load it: %w", r.deps.Node, err)
	if t.waitedSince.IsZero() || t.waitedAt != done {
		t.waitedSince = time.Now()
		t.waitedAt = done
	}
	t.retryAt = time.Now().Add(r.limits.firstPause)
	lasting := err.Error() == t.lastFault && !errors.Is(err, inspection.ErrNotReady)
	if lasting || time.Since(t.waitedSince) > r.limits.loadWait {
		r.fail(ctx, t.id, err)
	}
	t.lastFault = err.Error()
	return t.lastFault
}

// startLeading starts the work that only one node may do for a replay: listing the images at the beginning, or writing
// the report at the end. It does nothing if another node has the lease for that work.
func (r *runner) startLeading(ctx context.Context, t *task, p RunningReplay) {
	_, starting := r.starting.Load(p.ID)
	needed := !p.Listed || p.Done == p.Total
	if !needed || starting || p.Leader != "" && p.Leader != r.deps.Node || !t.leading.CompareAndSwap(false, true) {
		return
	}
	r.work.Go(func() {
		err := r.lead(ctx, p)
		if err != nil && !errors.Is(err, inspection.ErrStale) && ctx.Err() == nil {
			r.deps.Log.Warn("a replay is delayed", "replay", p.ID, "error", err)
			syncutil.Sleep(ctx, retryAfter)
		}
		t.leading.Store(false)
		if err == nil {
			r.changed.Notify()
		}
	})
}

func (r *runner) lead(ctx context.Context, p RunningReplay) error {
	now, err := r.Get(ctx, p.ID)
	// Stop if p is outdated, because Service.Start has finished listing the images meanwhile.
	if err != nil || now.Listed != p.Listed {
		return err
	}
	if err := r.deps.Store.LeadReplay(ctx, p.ID, r.deps.Node, r.limits.lease); err != nil {
		return err
	}
	stop := r.keepLeading(ctx, p.ID)
	defer stop()
	switch {
	case p.Listed:
		return r.writeReport(ctx, p.Replay, "")
	case p.Filter != nil:
		return r.listFrames(ctx, p)
	}
	r.fail(ctx, p.ID, errors.New("its node stopped while it added the images: start it again"))
	return nil
}
