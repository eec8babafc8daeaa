package replay

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
)

// Catalog looks up and loads drafts and recipe revisions. See the implementation, catalog.Catalog, for the errors.
type Catalog interface {
	Recipes() []inspection.RecipeStatus
	WithoutGoldenDefect() []inspection.ModelRef
	Draft(ctx context.Context, id string) (draft.Draft, error)
	Effects(ctx context.Context, d draft.Draft) ([]draft.Effect, error)
	ResolveActive(ctx context.Context, recipe string) (draft.ResolvedRecipe, error)
	Load(
		ctx context.Context,
		draftID string,
		r inspection.RecipeRef,
		m inspection.ModelRef,
	) (_ draft.ResolvedRecipe, unload func(), _ error)
}

// TestSets reads test sets and their images. testset.Service implements it.
type TestSets interface {
	Items(ctx context.Context, name string, replaces ...string) (testset.Set, []inspection.TestItem, error)
	Image(ctx context.Context, info inspection.ImageInfo) (inspection.Image, error)
}

// Deps contains the dependencies of a Service.
type Deps struct {
	Node     string
	Store    SQLStore
	Catalog  Catalog
	TestSets TestSets
	// ResultImage reads a result's image from whichever node or bucket stores it. It returns inspection.ErrNotFound if
	// the image no longer exists.
	ResultImage func(ctx context.Context, id inspection.ResultID) (inspection.Image, error)
	// LocalImage is like ResultImage, but asks no other node. It returns inspection.ErrNotReady for an image that only
	// another node has.
	LocalImage func(ctx context.Context, id inspection.ResultID) (inspection.Image, error)
	Engine     inspection.Inspector // the local engine, not the cluster's router
	Variants   Variants
	Threads    int // the number of engine threads
	Models     *models.Repository
	// Tap supplies copies of this node's incoming frames, so that a change can be tested on them. It may be nil.
	Tap *Tap
	Log *slog.Logger
}

// limits contains the timeouts and limits that tests override.
type limits struct {
	lease time.Duration // the lease TTL, after which another node takes over the work
	poll  time.Duration // the database polling interval while a replay is running
	// firstPause is the delay before an image's first retry. The delay doubles with each further retry.
	firstPause time.Duration
	// loadWait is how long a replay may stall because its model cannot be fetched. The replay then fails.
	loadWait   time.Duration
	storeLive  time.Duration // the interval between writes of a live replay's outcomes
	liveImages int           // the number of images at which a live replay ends
}

const (
	// keepFor is how long a finished replay is kept, unless Keep has exempted it from deletion.
	keepFor = 30 * 24 * time.Hour
	// pageSize is the number of images added per transaction. It is small, because frame commits may have to wait for
	// the transaction.
	pageSize = 200
	// cleanupTimeout bounds a write that must be tried although its context has ended.
	cleanupTimeout = 5 * time.Second
)

// Service starts replays, and does this node's share of them. Its methods are safe for concurrent use.
type Service struct {
	deps      Deps
	limits    limits
	awayNodes func(context.Context) (map[string]time.Time, error)

	changed syncutil.Broadcast // notified when this node writes to a replay
	// starting contains the IDs of the replays that this node is still setting up, by storing their lists of images.
	starting sync.Map
	// proven is the set of tools that are known to have found a real defect. Its keys come from proofKey.
	proven sync.Map

	scoring  sync.Mutex // scoring keeps two open pages from starting the same automatic test.
	scorings *lru.Cache // the []ReplayImage of finished automatic tests, by replay ID
}

// New returns a service. This node takes part in replays while Work runs.
func New(deps Deps) *Service {
	if deps.Tap == nil {
		deps.Tap = new(Tap)
	}
	scorings, _ := lru.New(cachedScorings) // fails only for a size below 1
	return &Service{deps: deps, scorings: scorings, awayNodes: deps.Store.AwayNodes, limits: limits{
		lease:      15 * time.Second,
		poll:       250 * time.Millisecond,
		firstPause: time.Second,
		loadWait:   30 * time.Second,
		storeLive:  time.Second,
		liveImages: maxLiveImages,
	}}
}

// RequestFor returns a request to compare an edited recipe with the active recipe. The caller must still choose the
// images and set the author.
func RequestFor(draftID string, t draft.Effect) Request {
	return Request{
		DraftID:  draftID,
		Draft:    Side{Recipe: t.Draft.Recipe.Ref(), Model: t.Draft.Model},
		Baseline: Side{Recipe: t.Active.Recipe.Ref(), Model: t.Active.Model},
		Replaces: t.Replaces,
	}
}

// Requests returns a replay request for each recipe that a draft changes, or only for the named recipe if one is given.
// The error wraps inspection.ErrInvalid if that leaves no request.
//
// With an empty draftID, it returns one request that compares the named recipe's active revision with itself.
func (s *Service) Requests(ctx context.Context, draftID, recipe string) ([]Request, error) {
	if draftID == "" {
		active, err := s.deps.Catalog.ResolveActive(ctx, recipe)
		if err != nil {
			return nil, err
		}
		return []Request{RequestFor("", draft.Effect{Draft: active, Active: active})}, nil
	}
	d, err := s.deps.Catalog.Draft(ctx, draftID)
	if err != nil {
		return nil, err
	}
	trials, err := s.deps.Catalog.Effects(ctx, d)
	if err != nil {
		return nil, err
	}
	var all []Request
	for _, t := range trials {
		if recipe == "" || recipe == t.Draft.Recipe.Name {
			all = append(all, RequestFor(d.ID, t))
		}
	}
	switch {
	case len(all) > 0:
		return all, nil
	case recipe != "":
		return nil, fmt.Errorf("%w: draft %s (%s) does not affect recipe %q: choose images of a recipe "+
			"that it changes", inspection.ErrInvalid, d.ID, d.Label(), recipe)
	}
	return nil, fmt.Errorf("%w: draft %s (%s) does not affect any recipe: add a recipe that uses it to the draft",
		inspection.ErrInvalid, d.ID, d.Label())
}

// Start creates a replay, which all nodes then work on. For a test set, it queues the images before returning. For a
// filter, it leaves the search for matching frames to the background. The error wraps inspection.ErrInvalid, or
// ErrNotFound for an unknown test set.
func (s *Service) Start(ctx context.Context, req Request) (Replay, error) {
	return s.start(ctx, NewID(), req)
}

// StartOnce is like Start, but gives the replay an ID. It does nothing if that replay exists, so several nodes may call
// it for the same work.
func (s *Service) StartOnce(ctx context.Context, id string, req Request) error {
	if _, err := s.Get(ctx, id); !errors.Is(err, inspection.ErrNotFound) {
		return err
	}
	_, err := s.start(ctx, id, req)
	if _, unknown := s.Get(ctx, id); unknown == nil { // Another node may have been quicker.
		return nil
	}
	return err
}

func (s *Service) start(ctx context.Context, id string, req Request) (Replay, error) {
	r, items, err := s.newReplay(ctx, req)
	if err != nil {
		return r, err
	}
	r.ID = id
	s.starting.Store(r.ID, true)
	defer s.changed.Notify()
	defer s.starting.Delete(r.ID)
	if err := s.deps.Store.CreateReplay(ctx, r, s.deps.Node, s.limits.lease); err != nil {
		return r, err
	}
	if r.Filter == nil {
		if err := s.addItems(ctx, r, items); err != nil {
			s.fail(ctx, r.ID, fmt.Errorf("its images could not be added: %w", err))
			return r, err
		}
		r.Total = len(items)
		r.Listed = true
	}
	s.deps.Log.Info("replay has started", "replay", r.ID, "recipe", r.Recipe(), "draft", r.DraftID, "on", r.Source())
	return r, nil
}

// NewID returns a random id for a replay.
func NewID() string {
	var id [5]byte
	_, _ = rand.Read(id[:]) // never fails
	return fmt.Sprintf("r-%x", id)
}

// FollowUp starts a replay that judges further frames with the same draft recipe as the replay `first`. It makes no
// comparison with the active recipe. If a replay with the given ID already exists, FollowUp does nothing.
func (s *Service) FollowUp(ctx context.Context, id string, first Replay, frames []inspection.Result) error {
	r := Replay{ID: id, State: Running, Started: s.deps.Store.WallClock()}
	r.DraftID = first.DraftID
	r.Draft = first.Draft
	r.By = first.By
	r.Purpose = ForContainment
	images := make([]ReplayImage, len(frames))
	for i, f := range frames {
		images[i] = imageOfResult(f, r.Baseline)
		images[i].Truth = inspection.TruthUndecided
	}
	s.starting.Store(id, true)
	defer s.changed.Notify()
	defer s.starting.Delete(id)
	if err := s.deps.Store.CreateReplay(ctx, r, s.deps.Node, s.limits.lease); err != nil {
		if _, unknown := s.Get(ctx, id); unknown == nil {
			return nil
		}
		return err
	}
	return s.deps.Store.AddReplayImages(ctx, id, 0, images, "")
}

// newReplay validates a request and determines which images to replay.
func (s *Service) newReplay(
	ctx context.Context,
	req Request,
) (r Replay, items []inspection.TestItem, _ error) {
	r = Replay{
		Request: req,
		State:   Running,
		Started: s.deps.Store.WallClock(),
	}
	r.Items = nil
	switch {
	case req.Draft.Key() == "" || req.Draft.Model.Digest == "":
		return r, nil, fmt.Errorf("%w: recipe %q has no model to replay: push one first",
			inspection.ErrInvalid, r.Recipe())
	case req.Live():
		var err error
		r.Filter, err = liveFilter(r)
		return r, nil, err
	case req.TestSet != "" && req.Filter != nil, len(req.Items) > 0 && (req.TestSet != "" || req.Filter != nil):
		return r, nil, fmt.Errorf("%w: a replay has one source: give a test set or a filter", inspection.ErrInvalid)
	case req.Filter != nil:
		var err error
		r.Filter, err = fixFilter(*req.Filter, r)
		return r, nil, err
	case req.TestSet == "":
		return r, req.Items, nil
	case inspection.TestSetRecipe(req.TestSet) != r.Recipe():
		return r, nil, fmt.Errorf("%w: test set %.80q does not belong to recipe %q: see 'assay collection list'",
			inspection.ErrInvalid, req.TestSet, r.Recipe())
	}
	set, items, err := s.deps.TestSets.Items(ctx, req.TestSet, req.Replaces...)
	r.SetDigest = set.Digest
	r.DefectDigest = set.DefectDigest
	items = slices.DeleteFunc(slices.Clone(items), func(it inspection.TestItem) bool {
		return req.Only != "" && it.Kind.Truth() != req.Only
	})
	return r, items, err
}

// Get returns a replay with its progress. The error wraps inspection.ErrNotFound.
func (s *Service) Get(ctx context.Context, id string) (Replay, error) {
	return s.deps.Store.Replay(ctx, id)
}

// List returns one page of replays, the newest first.
func (s *Service) List(ctx context.Context, q Query) ([]Replay, error) {
	return s.deps.Store.Replays(ctx, q)
}

// Wait waits for a replay to end and returns it. Use Replay.Err to check whether it succeeded.
func (s *Service) Wait(ctx context.Context, id string) (Replay, error) {
	for {
		await := s.watch()
		r, err := s.Get(ctx, id)
		if err != nil || r.State != Running {
			return r, err
		}
		if await(ctx, s.limits.lease); ctx.Err() != nil {
			return r, context.Cause(ctx)
		}
	}
}

// Run starts a replay, waits for it and returns it with its report. The error comes from Start or from Replay.Err. If
// ctx ends first, the replay is cancelled.
func (s *Service) Run(ctx context.Context, req Request) (Replay, error) {
	started, err := s.Start(ctx, req)
	if err != nil {
		return started, err
	}
	r, err := s.Wait(ctx, started.ID)
	if err != nil {
		s.end(ctx, Replay{ID: started.ID, State: Cancelled, Detail: "its caller gave up"})
		return started, fmt.Errorf("wait for replay %s: %w", started.ID, err)
	}
	return r, r.Err()
}

// Cancel ends a replay and keeps the outcomes so far. It writes a report only for a live replay (a replay of incoming
// frames). Cancel is idempotent. The error wraps inspection.ErrNotFound, or ErrRefused if the replay has already
// finished or failed.
func (s *Service) Cancel(ctx context.Context, id, by string) (Replay, error) {
	defer s.changed.Notify()
	if r, err := s.Get(ctx, id); err == nil && r.Live() {
		return s.stopLive(ctx, r, by)
	}
	err := s.deps.Store.EndReplay(ctx, Replay{ID: id, State: Cancelled, Detail: "by " + by})
	if err != nil && !errors.Is(err, inspection.ErrStale) {
		return Replay{}, err
	}
	r, err := s.Get(ctx, id)
	if err == nil && r.State != Cancelled {
		err = fmt.Errorf("%w: replay %s has ended already: see 'assay replay show %[2]s'", inspection.ErrRefused, id)
	}
	return r, err
}

// Keep exempts a replay from deletion, for example because a release refers to it. The error wraps
// inspection.ErrNotFound.
func (s *Service) Keep(ctx context.Context, id string) error { return s.deps.Store.KeepReplay(ctx, id) }

// ImagePage returns up to limit images of a replay whose numbers are greater than `after`. If states are given, it
// returns only images in those states.
func (s *Service) ImagePage(
	ctx context.Context,
	id string,
	after, limit int,
	states ...ImageState,
) ([]ReplayImage, error) {
	return s.deps.Store.ReplayImages(ctx, id, after, limit, states...)
}

// Images iterates over a replay's images, optionally filtered by state. It stops after the first error.
func (s *Service) Images(
	ctx context.Context,
	id string,
	states ...ImageState,
) iter.Seq2[ReplayImage, error] {
	return func(yield func(ReplayImage, error) bool) {
		for after := 0; ; {
			page, err := s.ImagePage(ctx, id, after, pageSize, states...)
			if err != nil {
				yield(ReplayImage{}, err)
				return
			}
			for _, im := range page {
				if !yield(im, nil) {
					return
				}
				after = im.N
			}
			if len(page) < pageSize {
				return
			}
		}
	}
}

// fail ends a replay with a reason.
func (s *Service) fail(ctx context.Context, id string, why error) {
	s.end(ctx, Replay{ID: id, State: Failed, Detail: why.Error()})
}

// end stores a replay's final state, even if ctx has been cancelled. An error is only logged: the replay then still
// counts as running, and is ended later.
func (s *Service) end(ctx context.Context, r Replay) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	switch err := s.deps.Store.EndReplay(ctx, r); {
	case err == nil:
		s.deps.Log.Info("replay has ended", "replay", r.ID, "state", r.State, "detail", r.Detail)
		s.changed.Notify()
	case !errors.Is(err, inspection.ErrStale):
		s.deps.Log.Warn("the end of a replay could not be stored", "replay", r.ID, "error", err)
	}
}

// watch returns a function that blocks, for at most d, until a replay has changed since the call to watch. The function
// sees every change made by this node. Of other nodes' changes, it sees only the start and end of a replay. It does no
// I/O.
func (s *Service) watch() func(ctx context.Context, d time.Duration) {
	local := s.changed.Next()
	version := s.deps.Store.Version(store.TopicReplays)
	return func(ctx context.Context, d time.Duration) {
		timeout := time.After(d)
		for {
			pulse := s.deps.Store.NextPoll()
			if s.deps.Store.Version(store.TopicReplays) != version {
				return
			}
			select {
			case <-pulse:
				continue
			case <-local:
			case <-timeout:
			case <-ctx.Done():
			}
			return
		}
	}
}

// renewing keeps a lease alive by calling `renew` periodically, until the returned function is called. Losing the lease
// is harmless and is ignored, because every write is a compare-and-swap.
func (s *Service) renewing(ctx context.Context, renew func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		for syncutil.Sleep(ctx, s.limits.lease/3) {
			_ = renew(ctx)
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}
