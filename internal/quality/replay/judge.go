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
	// maxBytesInFlight limits the total size of the encoded images that a node replays at once. An image above this
	// limit is processed alone.
	maxBytesInFlight = 256 << 20
	// A replay keeps up to max(imagesPerThread * threads, leastImages) images in flight, so that every inference thread
	// can fill its batches.
	imagesPerThread = 8
	leastImages     = 32
	// maxAbandoned is the number of node crashes after which the image being judged is blamed and skipped. Fewer would
	// prove little: the first crash may be caused by another image in the batch, and the second may be a coincidence.
	maxAbandoned = 3
	// maxWaits is how many times a replay retries an image. It is low (31 s of backoff in total), because a user may be
	// waiting for the result.
	maxWaits = 5
	// awayWaits is the number of retries for an image that is stored on an unreachable node. The retries take 7 s in
	// all, which is enough for a brief outage.
	awayWaits = 3
	// Batched images do not show the latency that production would see, so each node runs some images alone and times
	// them. It times the first 16 images (firstTimed), and then one in every 200 (timedEvery).
	firstTimed = 16
	timedEvery = 200
	// maxTimings limits the attempts to measure how long an image takes to judge. Another attempt is made only if the
	// last one exceeded the recipe's time limit.
	maxTimings = 3
)

var errAway = errors.New("which is away: start that node")

// errOutdated means that neither the draft nor the active recipe can judge a test image. Such an image is treated as
// missing, so that it does not block every future draft.
var errOutdated = errors.New("the active revision cannot judge it either")

// sides contains the two loaded recipes that a replay compares: the draft, and the active revision (the baseline).
type sides struct {
	// draft is the edited recipe, and baseline is the active recipe. baseline is zero if no recipe is active, or if
	// loading failed with baselineErr.
	draft, baseline draft.ResolvedRecipe
	baselineErr     error
	// variant is the draft's only graph, or zero. If it has a band, float is the draft with the float graph instead.
	variant       Variant
	float         draft.ResolvedRecipe
	ofFilter      bool
	forCollection bool
	learned       LearnedImages
	unload        []func()
	turns         atomic.Int64 // turns counts the images so far, in order to select a sample for timing.
}

// load returns the two sides that a replay compares: the draft and the active recipe. It loads them on first use.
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
		// Do not defer leave. It removes the crash marker written by r.enter, which has to survive a panic.
		leave()
		return nil, err
	}
	if t.request.Live() {
		// r.enter stored a marker that reveals if the recipe crashes the node. A live replay leaves no other trace of a
		// crash, so keep the marker until the recipe is unloaded.
		s.unload = append(s.unload, leave)
	} else {
		leave()
	}
	t.sides.Store(s)
	// Wake the scheduler: now that loading is complete, it can run this replay's batches in parallel.
	r.changed.Notify()
	return s, nil
}

// loadSides loads the edited recipe and the active recipe for comparison. A broken active recipe is not an error,
// because the edit may be meant to repair it.
func (r *runner) loadSides(ctx context.Context, t *task) (*sides, error) {
	req := t.request
	draft, unloadDraft, err := r.deps.Catalog.Load(ctx, req.DraftID, req.Draft.Recipe, req.Draft.Model)
	if err != nil {
		return nil, err
	}
	s := &sides{draft: draft, ofFilter: req.Filter != nil, unload: []func(){unloadDraft}}
	if s.forCollection = req.Purpose == ForCollection; s.forCollection {
		s.turns.Store(firstTimed) // Nobody reads the latencies of an automatic test.
	}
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
	s.learned, err = LearnedBy(r.deps.Models, s.draft.Model, s.baseline.Model)
	if err == nil && req.Draft.Variant.Name != "" {
		err = r.useVariant(ctx, s, req.Draft.Variant)
	}
	if err != nil {
		s.free()
		return nil, err
	}
	return s, nil
}

// toStore returns the judgement of an image as the replay keeps it. A collection's test keeps all defects, because the
// page also shows the verdict that a station would give.
func (s *sides) toStore(j inspection.Judgement, im *ReplayImage) *inspection.Judgement {
	if im.Item != "" && !s.forCollection {
		j = im.WithoutOtherCalls(j)
	}
	return stored(j, s.ofFilter)
}

func (s *sides) free() {
	for _, unload := range s.unload {
		unload()
	}
}

// unload frees the two recipes that the replay compares. It must not be called while any of the replay's images is
// being judged.
func (t *task) unload() {
	if s := t.sides.Swap(nil); s != nil {
		s.free()
	}
}

// judgeAll judges a batch of images and updates them in place. If any image has to be retried later, the result says
// why.
func (r *runner) judgeAll(ctx context.Context, with *sides, images []ClaimedImage) (waitsFor string) {
	// Each image counts as at least `share` bytes, so that the semaphore that limits memory also limits the number of
	// images in flight.
	share := int64(maxBytesInFlight / max(leastImages, imagesPerThread*r.deps.Threads))
	// Ignore the error. Without this list, images on unreachable nodes are just retried for longer.
	away, _ := r.awayNodes(ctx)
	var wg sync.WaitGroup
	for i := range images {
		im := &images[i]
		weight := min(max(im.Image.Size, share), maxBytesInFlight)
		im.Batched = im.Abandoned == 0
		// Run some images outside a batch, to measure how long a single image takes. Reduced images are unsuitable,
		// because they are already preprocessed and would look too fast.
		if im.Image.Format != inspection.FormatReduced {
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

// settle judges an image and sets its final state. After a transient error, it instead sets im.Pause so that the image
// is retried.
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
	default: // Back off and retry. A node, the object store or the engine may have failed temporarily.
		im.Pause = r.limits.firstPause << im.Waits
	}
}

// compare inspects an image with both the edited recipe and the active recipe. If the active recipe already inspected
// the image in production, that result is reused.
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
	// If the draft recipe exceeded its time budget, retry and keep the fastest times. Otherwise a single unlucky
	// measurement could block the draft's release.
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

// faster returns the judgement that took less time. The arguments must be both nil or both non-nil.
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
	draft, err := r.inspectDraft(ctx, with, im, image)
	if errors.Is(err, inspection.ErrReduced) && im.Item != "" && with.baseline.Recipe != nil {
		if _, now := r.inspect(ctx, with.baseline, im, image, nil); errors.Is(now, inspection.ErrReduced) {
			return fmt.Errorf("%w; %w", err, errOutdated)
		}
	}
	if err != nil {
		return err
	}
	im.Draft = with.toStore(draft, im)
	switch {
	case im.Recorded:
	case with.baselineErr != nil:
		im.Problem = "the active revision cannot judge: " + with.baselineErr.Error()
	case with.baseline.Same(with.draft):
		im.Baseline = im.Draft
	case with.baseline.Recipe != nil:
		baseline, err := r.inspect(ctx, with.baseline, im, image, nil)
		if errors.Is(err, inspection.ErrReduced) {
			im.Problem = "the active revision cannot judge: " + err.Error()
			break
		}
		if err != nil {
			return err
		}
		im.Baseline = with.toStore(baseline, im)
	}
	im.State = ImageSame
	if im.changesVerdict() || len(im.ClassChanges()) > 0 {
		im.State = ImageChanged
	}
	im.Learned = with.learned.has(im, image)
	id := cmp.Or(im.Item, string(im.Result))
	im.Fitted = with.draft.Recipe.WasFittedTo(id) || with.baseline.Recipe.WasFittedTo(id)
	// Never allow more time than the recipe's budget. The frame's own budget can be as long as an hour if it was sent
	// from a folder.
	im.Budget = min(cmp.Or(im.Budget, with.draft.Recipe.Budget), with.draft.Recipe.Budget)
	im.Node = r.deps.Node
	return nil
}

// read loads an image. It prefers the copy in the test set, and falls back to the image stored with the inspection
// result. It returns inspection.ErrNotFound if the image no longer exists.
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
	// Do not ask the node that is away. It cannot look the image up without the database, so every request would wait
	// for its timeout. The S3 bucket may have a copy, unless that node never finished writing the image.
	if info.State != inspection.ImagePending {
		if image, err := s.deps.LocalImage(ctx, im.Result); !errors.Is(err, inspection.ErrNotReady) {
			return image, err
		}
	}
	return inspection.Image{}, fmt.Errorf("the image is on node %s, %w", info.Node, errAway)
}

// inspect judges an image as production would, but without a deadline. An unusable image is not an error: it gets the
// verdict UNDETERMINED. Errors are returned only for failures that are worth retrying. trial may be nil.
func (s *Service) inspect(
	ctx context.Context,
	with draft.ResolvedRecipe,
	im *ReplayImage,
	image inspection.Image,
	trial *inspection.Trial,
) (j inspection.Judgement, err error) {
	job := inspection.Job{
		Frame:    im.frame(with.Recipe.Name, image),
		Recipe:   with.Recipe,
		Model:    with.Model,
		Priority: inspection.PriorityBulk,
		Repeated: im.Repeated && !with.Recipe.Image.AllowRepeated,
		Trial:    trial,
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
	}
	return j, err
}
