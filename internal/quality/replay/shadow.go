package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// maxUnstored limits the outcomes that a node buffers while the database is unreachable. Further frames are counted as
// skipped.
const maxUnstored = 5000

// shadow is a worker that tests an edited recipe on copies of this node's production frames. There is one shadow for
// each live replay (ADR 0177).
type shadow struct {
	Replay
	stop   context.CancelFunc
	frames chan *inspection.Result // frames queues the frames to judge. Each frame has its own copy of the image.
	// skipped counts the frames that were left out since the last write to the database.
	skipped atomic.Int64

	mu       sync.Mutex
	stopped  bool
	unstored []ReplayImage
}

func (s *shadow) enqueue(f *inspection.Result) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped {
		return false
	}
	select {
	case s.frames <- f:
		return true
	default:
		return false
	}
}

// followLive starts and stops shadow workers so that each running live replay has one. A live replay inspects frames as
// they arrive, instead of stored ones. followLive returns the remaining, non-live replays.
func (r *runner) followLive(ctx context.Context, running []RunningReplay) []RunningReplay {
	for id, s := range r.shadows {
		if !slices.ContainsFunc(running, func(p RunningReplay) bool { return p.ID == id }) {
			s.stop()
			delete(r.shadows, id)
		}
	}
	for _, p := range running {
		if !p.Live() || r.shadows[p.ID] != nil {
			continue
		}
		own, stop := context.WithCancel(ctx)
		s := &shadow{Replay: p.Replay, stop: stop, frames: make(chan *inspection.Result, maxShadowFrames)}
		r.shadows[p.ID] = s
		r.work.Go(func() { r.runShadow(own, s) })
	}
	if all := slices.Collect(maps.Values(r.shadows)); len(all) > 0 {
		r.deps.Tap.shadows.Store(&all)
	} else {
		r.deps.Tap.shadows.Store(nil)
	}
	return slices.DeleteFunc(running, func(p RunningReplay) bool { return p.Live() })
}

// runShadow judges a live replay's frames and stores the outcomes until ctx ends. Frames that are still queued at that
// point are counted as skipped.
func (r *runner) runShadow(ctx context.Context, s *shadow) {
	t := &task{id: s.ID, request: s.Request}
	defer t.unload()
	var judges sync.WaitGroup
	judges.Go(func() {
		with := r.loadShadow(ctx, s, t)
		for i := 0; with != nil && i < 2*max(r.deps.Threads, 1); i++ {
			judges.Go(func() { r.judgeLive(ctx, s, with) })
		}
	})
	for full := ""; syncutil.Sleep(ctx, r.limits.storeLive); {
		if full == "" {
			full, _ = r.storeLive(ctx, s) // on error, retry in the next iteration
		}
		if full != "" || !r.deps.Store.WallClock().Before(s.Filter.To) {
			// Ignore the error. Either another node has written the report, or the next iteration will retry.
			_ = r.writeReport(ctx, s.Replay, full)
			r.changed.Notify()
		}
	}
	judges.Wait()
	s.mu.Lock()
	s.stopped = true
	close(s.frames)
	s.mu.Unlock()
	for f := range s.frames {
		f.Frame.Image.Data.Release()
		s.skipped.Add(1)
	}
	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	if _, err := r.storeLive(last, s); err != nil {
		r.deps.Log.Warn("the last frames of a live replay are not in its report", "replay", s.ID, "error", err)
	}
}

// loadShadow loads the draft recipe and the active recipe, retrying until it succeeds. It returns nil if ctx ends
// first. A failure to fetch the model does not end the replay: this node's frames count as skipped, and the other nodes
// carry on.
func (r *runner) loadShadow(ctx context.Context, s *shadow, t *task) *sides {
	for noted := false; ; noted = true {
		with, err := r.load(ctx, t)
		switch {
		case err == nil && noted:
			_ = r.deps.Store.NoteReplay(ctx, t.id, "")
			return with
		case err == nil || ctx.Err() != nil:
			return with
		// The draft keeps crashing nodes. End the replay early, with a report on the frames judged so far.
		case errors.Is(err, errDeadly):
			_ = r.writeReport(ctx, s.Replay, "it ended early, because "+err.Error())
			r.changed.Notify()
			syncutil.Sleep(ctx, r.limits.firstPause)
			continue
		}
		err = fmt.Errorf("node %s cannot load it: %w", r.deps.Node, err)
		if !errors.Is(err, inspection.ErrNotReady) {
			r.fail(ctx, t.id, err)
		} else if !noted {
			_ = r.deps.Store.NoteReplay(ctx, t.id, err.Error())
		}
		syncutil.Sleep(ctx, r.limits.firstPause)
	}
}

func (r *runner) judgeLive(ctx context.Context, s *shadow, with *sides) {
	for {
		select {
		case <-ctx.Done():
			return
		case f := <-s.frames:
			im := r.settleLive(ctx, s, with, f)
			f.Frame.Image.Data.Release()
			s.mu.Lock()
			if im.State == ImageOpen || len(s.unstored) >= maxUnstored {
				s.skipped.Add(1)
			} else {
				s.unstored = append(s.unstored, im)
			}
			s.mu.Unlock()
		}
	}
}

// settleLive inspects the production frame f again with the draft recipe under test. If the verdict or a class
// differs, it stores a copy of the image, because the original may be discarded. If ctx ends first, the result
// has the state ImageOpen.
func (r *runner) settleLive(ctx context.Context, s *shadow, with *sides, f *inspection.Result) ReplayImage {
	image := f.Frame.Image
	// Use the full image's metadata, because the recorded result may describe only a compact copy.
	f.Image = image.Info()
	f.Image.State = inspection.ImagePending
	im := imageOfResult(*f, s.Baseline)
	im.Image.State = inspection.ImageEvicted
	// No operator has labelled this frame yet. LaterTruth adds the label when the report is computed.
	im.Truth = inspection.TruthUndecided
	err := inspection.CatchPanic(func() error { return r.compareImage(ctx, with, &im, image) })
	switch {
	case err != nil && ctx.Err() == nil:
		im.State = ImageUnjudged
		im.Problem = err.Error()
	case im.State == ImageChanged:
		keep := s.Filter.To.Sub(r.deps.Store.WallClock()) + keepFor
		digest, err := r.deps.Store.testImages().PutTestImage(ctx, image.Data.Bytes(), keep)
		if err != nil && ctx.Err() != nil {
			im.State = ImageOpen
			break
		}
		if err != nil {
			im.Problem = "its image could not be kept: " + err.Error()
			break
		}
		im.Image.SHA256 = digest
		im.Image.State = inspection.ImageKept
	}
	return im
}

// storeLive flushes a live replay's buffered outcomes, and its count of skipped frames, to the database. The result
// `full` names the size limit that the replay has reached, if any.
func (r *runner) storeLive(ctx context.Context, s *shadow) (full string, _ error) {
	s.mu.Lock()
	images := s.unstored // safe to use unlocked, because the workers only append
	s.mu.Unlock()
	for skipped := s.skipped.Load(); len(images) > 0 || skipped > 0; skipped = 0 {
		page := images[:min(len(images), pageSize)]
		total, keptBytes, err := r.deps.Store.AddLiveImages(ctx, s.ID, page, int(skipped))
		if err != nil {
			return full, err
		}
		images = images[len(page):]
		s.skipped.Add(-skipped)
		s.mu.Lock()
		s.unstored = s.unstored[len(page):]
		s.mu.Unlock()
		switch {
		case total >= r.limits.liveImages:
			full = fmt.Sprintf("it ended early, at %d frames: give a smaller share to cover more time", total)
		case keptBytes >= maxLiveBytes:
			full = fmt.Sprintf("it ended early, because the images of its changed results take %d MiB", keptBytes>>20)
		}
	}
	return full, nil
}
