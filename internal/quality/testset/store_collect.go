package testset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
)

const (
	maxCollected = 1000
	// collectEvery is how often the noted frames are added. A node that has noted no frame sends no statement.
	collectEvery = 250 * time.Millisecond
	// commitWait is how long a noted frame may take to reach the database. A later frame then takes its place.
	commitWait = time.Minute
)

// collector is a node's part in "Collect the next N parts" (ADR 0136). The node keeps frames whole while it knows of a
// request. Only the database counts the frames, so the nodes of a cluster together add exactly N.
type collector struct {
	syncing sync.Mutex // syncing allows one call of Service.syncCollector at a time.

	mu        sync.Mutex
	remaining map[string]int          // a copy of the table collect_requests, by recipe
	noted     map[string][]notedFrame // the frames that were kept whole but are not added yet, by recipe
}

type notedFrame struct {
	id inspection.ResultID
	at time.Time
}

type collectRequest struct {
	recipe, by string
	remaining  int
}

func selectCollectRequests(where string, args ...any) store.Query[collectRequest] {
	return store.SelectRows(func(r *collectRequest) []store.Column {
		return []store.Column{{"recipe", &r.recipe}, {"author", &r.by}, {"remaining", &r.remaining}}
	}, "collect_requests WHERE "+where, args...)
}

// Collects reports whether a frame's whole image is wanted for its recipe's collection. If so, the frame is added after
// its commit. Collects implements pipeline.Config.Collects, and does no I/O.
func (k *Keeper) Collects(f *inspection.Frame) bool {
	c := &k.collector
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.noted[f.Recipe]) >= c.remaining[f.Recipe] {
		return false
	}
	if c.noted == nil {
		c.noted = map[string][]notedFrame{}
	}
	c.noted[f.Recipe] = append(c.noted[f.Recipe], notedFrame{f.Key.ID(), time.Now()})
	return true
}

func (c *collector) notedFrames() map[string][]notedFrame {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.noted)
}

// CollectNext asks all nodes to add the next n production frames of the recipe c.Set to its own set. The request
// replaces an earlier one, so 0 stops collecting. It returns ErrInvalid unless n is from 0 to 1000.
func (s *Service) CollectNext(ctx context.Context, c Change, n int) error {
	if n < 0 || n > maxCollected {
		return fmt.Errorf("%w: %d parts cannot be collected: give 1 to %d, or 0 to stop",
			inspection.ErrInvalid, n, maxCollected)
	}
	if err := s.store.setCollectRequest(ctx, c, n); err != nil {
		return err
	}
	return s.syncCollector(ctx)
}

func (s SQLStore) setCollectRequest(ctx context.Context, c Change, n int) error {
	return s.DB().Transact(ctx, func(t *store.Tx) error {
		values := []store.Column{{"remaining", n}, {"author", c.By}}
		if err := t.Upsert("collect_requests", []store.Column{{"recipe", c.Set}}, values); err != nil {
			return err
		}
		e := testSetEntry("testset.collect", c, nil)
		e.Detail = fmt.Sprintf("the next %d frames", n)
		return t.Audit(e)
	})
}

// ToCollect returns how many frames of a recipe are still to be collected.
func (s *Service) ToCollect(ctx context.Context, recipe string) (int, error) {
	r, err := store.ReadFirst(ctx, s.store.DB().Queries, selectCollectRequests("recipe = $1", recipe))
	return r.remaining, err
}

// CollectResults is like AddResults, but takes at most 100 results, and also adds those without a label.
func (s *Service) CollectResults(ctx context.Context, c Change, ids []inspection.ResultID) error {
	if len(ids) > resultsPerTransaction {
		return fmt.Errorf("%w: %d results: give at most %d", inspection.ErrInvalid, len(ids), resultsPerTransaction)
	}
	err := s.store.DB().Transact(ctx, func(t *store.Tx) error {
		recorded, err := readTruth(t, ids)
		var items []inspection.TestItem
		for _, id := range ids {
			if recorded[id].ID == "" {
				return cmp.Or(err, fmt.Errorf("result %s: %w", id, inspection.ErrNotFound))
			}
			items = append(items, recorded[id])
		}
		return pinTestItems(t, c, items, &Addition{})
	})
	if err != nil {
		return err
	}
	return s.CopyImagesOf(ctx, ids)
}

// collectFrames follows the requests of all nodes, and adds the frames that this node has noted, until ctx ends.
func (s *Service) collectFrames(ctx context.Context, log *slog.Logger) {
	known := "unread"
	syncutil.Repeat(ctx, collectEvery, log, "frames cannot be collected", func(ctx context.Context) error {
		version := s.store.Version(store.TopicCollectRequests)
		isUnreachable := s.store.DB().Shared && version == ""
		if isUnreachable || version == known && len(s.store.collector.notedFrames()) == 0 {
			return nil
		}
		err := s.syncCollector(ctx)
		if err == nil {
			known = version
		}
		return err
	})
}

// syncCollector adds the noted frames that have reached the database, and reads the requests again.
func (s *Service) syncCollector(ctx context.Context) (failure error) {
	c := &s.store.collector
	c.syncing.Lock()
	defer c.syncing.Unlock()
	recorded := map[inspection.ResultID]inspection.TestItem{}
	for name, frames := range c.notedFrames() {
		found, err := s.store.addCollected(ctx, name, frames[:min(len(frames), resultsPerTransaction)])
		if err == nil {
			maps.Copy(recorded, found)
		} else if errors.Is(err, inspection.ErrRefused) { // The set is full, so the request ends.
			err = errors.Join(err, s.store.setCollectRequest(ctx, Change{Set: name, Reason: err.Error()}, 0))
		}
		failure = errors.Join(failure, err)
	}
	requests, err := store.ReadAll(ctx, s.store.DB().Node, selectCollectRequests("remaining > 0"))
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := map[string][]notedFrame{}
	c.remaining = map[string]int{}
	for _, r := range requests {
		c.remaining[r.recipe] = r.remaining
		for _, f := range c.noted[r.recipe] {
			if recorded[f.id].ID == "" && time.Since(f.at) < commitWait {
				waiting[r.recipe] = append(waiting[r.recipe], f)
			}
		}
	}
	c.noted = waiting
	return failure
}

// addCollected adds as many of the frames as the request for the named recipe still asks for. It returns all of the
// frames that the database has.
func (s SQLStore) addCollected(
	ctx context.Context,
	name string,
	frames []notedFrame,
) (recorded map[inspection.ResultID]inspection.TestItem, err error) {
	var ids []inspection.ResultID
	for _, f := range frames {
		if !slices.Contains(ids, f.id) { // A frame is noted twice if its first commit has failed.
			ids = append(ids, f.id)
		}
	}
	err = s.DB().Transact(ctx, func(t *store.Tx) error {
		requests, err := selectCollectRequests("recipe = $1", name).All(t.Context(), t)
		if err != nil || len(requests) == 0 {
			return err
		}
		recorded, err = readTruth(t, ids)
		var items []inspection.TestItem
		for _, id := range ids {
			if it, found := recorded[id]; found && len(items) < requests[0].remaining {
				items = append(items, it)
			}
		}
		if len(items) == 0 {
			return err
		}
		c := Change{Set: name, By: requests[0].by, Reason: "collected from the line"}
		if err := pinTestItems(t, c, items, &Addition{}); err != nil {
			return err
		}
		left := []store.Column{{"remaining", requests[0].remaining - len(items)}}
		return t.Update("collect_requests", left, store.Column{"recipe", name})
	})
	return recorded, err
}
