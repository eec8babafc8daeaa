package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/plant/draft"
)

const (
	// maxBytesInFlight bounds the encoded images that replays hold on one node. A larger image goes alone.
	maxBytesInFlight = 256 << 20
	// The engine gets so many images at a time, so that each thread finds a full batch.
	imagesPerThread = 8
	leastImages     = 32
	// maxAbandoned is how many claims of an image may be lost with their nodes. The first of them had other images
	// too, and the second may have ended by chance.
	maxAbandoned = 3
	// maxWaits is how often an image is put off. The pauses add up to 31 s, because a command may be waiting.
	maxWaits = 5
	// awayWaits replaces it while the node with the image is away. Those 7 s outlast a lapse of its lease.
	awayWaits = 3
	// The time of a full batch says nothing about a line. So each node judges its first images alone, and then a few.
	firstTimed = 16
	timedEvery = 200
	// maxTimings is how often a test item is timed while the draft exceeds its budget.
	maxTimings = 3
)

var errAway = errors.New("which is away: start that node")

// errOutdated is for a test item that neither side can judge. It counts as missing, or it would block every release.
var errOutdated = errors.New("the active revision cannot judge it either")

// sides are the two sides of a replay, loaded on this node.
type sides struct {
	draft, baseline draft.ResolvedRecipe // baseline is zero if there is none, or with baselineErr
	baselineErr     error
	ofFilter        bool
	learned         LearnedImages
	unload          []func()
	turns           atomic.Int64 // images so far
}

// load returns the sides of a task.
func (r *runner) load(ctx context.Context, t *task) (*sides, error) {
	if loaded := t.sides.Load(); loaded != nil {
		return loaded, nil
	}
	leave, err := r.enter(ctx, t.id)
	if err != nil {
		return nil, err
	}
	s, err := r.loadSides(ctx, t)
	if err != nil {
		leave() // not deferred: a panic is a death
		return nil, err
	}
	if t.request.Live() {
		s.unload = append(s.unload, leave) // its frames have no claims that would show a death
	} else {
		leave()
	}
	t.sides.Store(s)
	r.changed.Notify() // there may be more claims now
	return s, nil
}

// loadSides loads the sides of a task. A baseline that cannot be loaded is no error: the draft may be its repair.
func (r *runner) loadSides(ctx context.Context, t *task) (*sides, error) {
	req := t.request
	draft, unloadDraft, err := r.deps.Catalog.Load(ctx, req.DraftID, req.Draft.Recipe, req.Draft.Model)
	if err != nil {
		return nil, err
	}
	s := &sides{draft: draft, ofFilter: req.Filter != nil, unload: []func(){unloadDraft}}
	if req.Baseline.Key() != "" {
		baseline, unloadBaseline, err := r.deps.Catalog.Load(ctx, "", req.Baseline.Recipe, req.Baseline.Model)
		switch {
		case err == nil:
			s.baseline = baseline
			s.unload = append(s.unload, unloadBaseline)
		case errors.Is(err, inspection.ErrNotReady) || ctx.Err() != nil:
			unloadDraft()
			return nil, err
		default:
			s.baselineErr = err
		}
	}
	if s.learned, err = LearnedBy(r.deps.Models, s.draft.Model, s.baseline.Model); err != nil {
		s.free()
		return nil, err
	}
	return s, nil
}

func (s *sides) free() {
	for _, unload := range s.unload {
		unload()
	}
}

// unload frees the task's sides. It must have no claim.
func (t *task) unload() {
	if s := t.sides.Swap(nil); s != nil {
		s.free()
	}
}

// judgeAll gives the images of a claim their outcomes. It returns why one of them was put off, or "".
func (r *runner) judgeAll(ctx context.Context, with *sides, images []ClaimedImage) (waitsFor string) {
	// One semaphore bounds bytes and images: no image counts for less than its share.
	share := int64(maxBytesInFlight / max(leastImages, imagesPerThread*r.deps.Threads))
	away, _ := r.awayNodes(ctx) // without it, an image only waits longer
	var wg sync.WaitGroup
	for i := range images {
		im := &images[i]
		weight := min(max(im.Image.Size, share), maxBytesInFlight)
		im.Batched = im.Abandoned == 0
		if im.Image.Format != inspection.FormatReduced { // that is not decoded or located, so it would seem fast
			turn := with.turns.Add(1)
			im.Batched = im.Batched && turn > firstTimed && turn%timedEvery != 0
		}
		if !im.Batched {
			weight = maxBytesInFlight
		}
		if r.memory.Acquire(ctx, weight) != nil {
			break
		}
		wg.Go(func() {
			defer r.memory.Release(weight)
			r.settle(ctx, with, im, away)
		})
	}
	wg.Wait()
	for _, im := range images {
		if im.Pause > 0 {
			return fmt.Sprintf("image %s is tried again: %s", im.Name(), im.Problem)
		}
	}
	return ""
}

// settle gives an image its outcome, or leaves it open with a pause.
func (r *runner) settle(ctx context.Context, with *sides, im *ClaimedImage, away map[string]time.Time) {
	judged := im.ReplayImage
	err := inspection.CatchPanic(func() error { return r.compare(ctx, with, &judged, away) })
	if err == nil {
		im.ReplayImage = judged
		return
	}
	im.Problem = err.Error()
	switch {
	case ctx.Err() != nil:
	case errors.Is(err, inspection.ErrNotFound), errors.Is(err, errOutdated):
		im.State = ImageMissing
	case im.Waits >= awayWaits && errors.Is(err, errAway):
		im.State = ImageUnjudged
		im.Away = true
	case im.Waits >= maxWaits || inspection.PanicStack(err) != "" || errors.Is(err, inspection.ErrReduced):
		im.State = ImageUnjudged
	default: // its node or the bucket is away, or the engine is in trouble
		im.Pause = r.limits.firstPause << im.Waits
	}
}

// compare judges an image with the draft, and with the baseline unless the line has done so.
func (r *runner) compare(
	ctx context.Context,
	with *sides,
	im *ReplayImage,
	away map[string]time.Time,
) error {
	image, err := r.read(ctx, im, away)
	if err != nil {
		return err
	}
	defer image.Data.Release()
	if err := r.compareImage(ctx, with, im, image); err != nil || im.Batched || im.Item == "" {
		return err
	}
	// The gate objects to a slow draft, and a set may have one image. Other work only ever adds time, so each side's
	// fastest run counts.
	for n := 1; n < maxTimings && workOf(im.Draft) > with.draft.Recipe.Budget; n++ {
		again := *im
		if err := r.compareImage(ctx, with, &again, image); err != nil {
			return err
		}
		im.Draft = faster(im.Draft, again.Draft)
		im.Baseline = faster(im.Baseline, again.Baseline)
	}
	return nil
}

// faster returns the judgement that took less time. Both or neither are nil.
func faster(a, b *inspection.Judgement) *inspection.Judgement {
	if a != nil && workOf(b) < workOf(a) {
		return b
	}
	return a
}

func (r *runner) compareImage(
	ctx context.Context,
	with *sides,
	im *ReplayImage,
	image inspection.Image,
) error {
	draft, err := r.inspect(ctx, with.draft, im, image)
	if errors.Is(err, inspection.ErrReduced) && im.Item != "" && with.baseline.Recipe != nil {
		if _, now := r.inspect(ctx, with.baseline, im, image); errors.Is(now, inspection.ErrReduced) {
			return fmt.Errorf("%w; %w", err, errOutdated)
		}
	}
	if err != nil {
		return err
	}
	im.Draft = stored(draft, with.ofFilter)
	switch {
	case im.Recorded:
	case with.baselineErr != nil:
		im.Problem = "the active revision cannot judge: " + with.baselineErr.Error()
	case with.baseline.Same(with.draft):
		im.Baseline = im.Draft
	case with.baseline.Recipe != nil:
		baseline, err := r.inspect(ctx, with.baseline, im, image)
		if errors.Is(err, inspection.ErrReduced) {
			im.Problem = "the active revision cannot judge: " + err.Error()
			break
		}
		if err != nil {
			return err
		}
		im.Baseline = stored(baseline, with.ofFilter)
	}
	im.State = ImageSame
	if im.Problem != "" || im.Baseline != nil && im.Baseline.Verdict != draft.Verdict {
		im.State = ImageChanged
	}
	im.Learned = with.learned.has(im, image)
	// A frame that was sent from a folder may have had an hour.
	im.Budget = min(cmp.Or(im.Budget, with.draft.Recipe.Budget), with.draft.Recipe.Budget)
	im.Node = r.deps.Node
	return nil
}

// read returns an image from the test sets' copy, or else from its result. inspection.ErrNotFound: it is gone.
func (s *Service) read(
	ctx context.Context,
	im *ReplayImage,
	away map[string]time.Time,
) (inspection.Image, error) {
	if im.Result == "" || im.Item != "" && im.Image.State == inspection.ImageKept {
		image, err := s.deps.TestSets.Image(ctx, im.Image)
		if im.Result == "" || !errors.Is(err, inspection.ErrNotFound) {
			return image, err
		}
	}
	if len(away) == 0 {
		return s.deps.ResultImage(ctx, im.Result)
	}
	info, err := s.deps.Store.ImageIndex().Image(ctx, im.Result)
	if _, isAway := away[info.Node]; err != nil || !isAway {
		return s.deps.ResultImage(ctx, im.Result)
	}
	// The bucket may have it. But nobody is writing a pending image, so waiting for that would be in vain.
	if info.State != inspection.ImagePending {
		if image, err := s.deps.ResultImage(ctx, im.Result); !errors.Is(err, inspection.ErrNotReady) {
			return image, err
		}
	}
	return inspection.Image{}, fmt.Errorf("the image is on node %s, %w", info.Node, errAway)
}

// inspect judges as the line would with unlimited time. So an image that is at fault gets UNDETERMINED, and an error
// means that another attempt may succeed.
func (s *Service) inspect(
	ctx context.Context,
	with draft.ResolvedRecipe,
	im *ReplayImage,
	image inspection.Image,
) (j inspection.Judgement, err error) {
	job := inspection.Job{
		Frame: inspection.Frame{
			Key:       inspection.FrameKey{Line: im.Line, Station: im.Station, Camera: im.Camera},
			View:      im.View,
			Reference: im.Reference,
			Serial:    im.Stated.Serial,
			Lot:       im.Stated.Lot,
			Recipe:    with.Recipe.Name,
			Simulated: true, // it says nothing about the line's lighting of today
			Image:     image,

			Sensor:      im.Sensor,
			Calibration: im.Calibration,
			LocalTime:   im.LocalTime,
		},
		Recipe:   with.Recipe,
		Model:    with.Model,
		Class:    inspection.ClassBulk,
		Repeated: im.Repeated && with.Recipe.Image.RefuseRepeated,
	}
	if im.Item != "" {
		job.Recipe = matchingOnlyStated(*with.Recipe)
	}
	if err = image.Validate(); err == nil {
		j, err = s.deps.Engine.Inspect(ctx, job)
	}
	switch {
	case err != nil && inspection.ReasonFor(err).DecidedByRule():
		return inspection.ErrorJudgement(job, err, s.deps.Node, s.deps.Store.WallClock()), nil
	case err == nil && j.Source == inspection.SourceFallback:
		return j, fmt.Errorf("not all regions were judged: %s", j.Detail)
	case err == nil && im.Item != "":
		discountOtherCalls(&j, im)
	}
	return j, err
}
