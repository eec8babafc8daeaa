package pipeline

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/interlock"
)

// Store records frames and looks up their results for the coordinator.
type Store interface {
	// Commit writes all entries in order, atomically, and returns when they are durable. It must not retain the slice.
	// It must be idempotent for each frame key, because the caller may retry a commit that reported an error but
	// succeeded. It returns ErrDiskFull if nothing can be written until space is freed. Its error wraps
	// ErrJournaled if the entries will be recorded although they could not be acknowledged.
	Commit(ctx context.Context, entries []inspection.Entry) error
	// Lookup returns the recorded result of a frame, or inspection.ErrNotFound if the frame has not been judged. The
	// Result is useful even with ErrNotFound. It then contains any fallback verdicts and dispositions stored for the
	// frame.
	Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error)
	// Resend reports whether the same image is already recorded for the frame's part and view.
	Resend(ctx context.Context, f *inspection.Frame, xxh128 string) inspection.Resend
	// Veto returns the reason, if any, why the part shown in a recorded frame must not pass. The argument `committed`
	// is true if the caller has just committed the frame.
	Veto(ctx context.Context, key inspection.FrameKey, committed bool) (interlock.Veto, error)
	// ImageBefore returns the last image that was recorded for key's camera before the frame with that key.
	ImageBefore(ctx context.Context, key inspection.FrameKey) (inspection.RecordedImage, error)
	// IdentifiesPart reports whether the frame's serial stands for one part. It must not block.
	IdentifiesPart(f *inspection.Frame) bool
}

// Challenges provides the state of challenges. Its methods are called for every frame and must not block.
type Challenges interface {
	IsChallengePart(serial string) bool
	// Stopped returns why the frame's station may not pass parts, for example after a failed challenge. It returns ""
	// if the station is not stopped.
	Stopped(f *inspection.Frame) string
}

// PendingImage is an image that is waiting to be stored. Its result has already been recorded, with the image state
// ImagePending.
type PendingImage struct {
	ID        inspection.ResultID
	Key       inspection.FrameKey
	Received  time.Time // Received is the wall-clock time at which the frame arrived, as recorded in its result.
	Verdict   inspection.Verdict
	SpotCheck bool
	HasDefect bool // HasDefect is true if the frame has a defect that awaits review.
	Late      bool // Late is true if the frame was not judged because the node had no time for it.
	Simulated bool
	Info      inspection.ImageInfo
	Data      *inspection.Buffer
}

// Images stores the images that the coordinator decided to keep. Keep must not block. To use the image bytes after
// returning, Keep must call p.Data.Ref.
type Images interface {
	Keep(p PendingImage)
}

// abortGrace is how long Close waits for cancelled work to stop. It applies twice: first to inference, and then to
// writes to the store.
const abortGrace = time.Second

// Coordinator coordinates each frame from receipt to its recorded answer. It is safe for concurrent use.
type Coordinator struct {
	cfg       Config
	inspector inspection.Inspector
	store     Store
	images    Images
	log       *slog.Logger
	metrics   *metrics

	committer *groupCommitter
	latency   *commitLatency
	announced *announcementCache
	retention *imageRetention
	pending   pendingFrames
	sampler   inspection.SpotChecker
	timers    sync.Pool // timers contains stopped *time.Timer values for reuse.

	// inspectorCtx is passed to the inspector. It is cancelled at shutdown, when the in-flight frames have finished or time
	// has run out.
	inspectorCtx context.Context
	storeCtx     context.Context // storeCtx is passed to the store. Close cancels it after inspectorCtx.
	abort        [2]context.CancelFunc
	work         sync.WaitGroup // counts in-flight frames, which must finish before the committer closes

	mu     sync.Mutex
	frames map[inspection.FrameKey]*inFlightFrame
	slots  int // slots is the number of frames that count towards the limit cfg.InFlight.
	// slotsByLine divides `slots` by production line. It has no zero entries.
	slotsByLine map[string]int
	closed      bool
}

// New returns a coordinator that judges frames with inspector and records them in store. The inspector's Inspect method must
// return when its ctx ends. If log or reg is nil, logs or metrics are discarded.
func New(
	cfg Config,
	inspector inspection.Inspector,
	store Store,
	images Images,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Coordinator, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if inspector == nil || store == nil || images == nil {
		return nil, fmt.Errorf("%w: pipeline.New needs an inspector, a store and images", inspection.ErrInvalid)
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	c := &Coordinator{
		cfg:       cfg,
		inspector: inspector,
		store:     store,
		images:    images,
		log:       log,
		metrics:   newMetrics(reg),
		latency:   newCommitLatency(cfg.CommitReserve),
		announced: newAnnouncementCache(cfg.Unrecorded),
		retention: newImageRetention(cfg.KeepSimulated),
		pending:   pendingFrames{bySerial: map[stationSerial][]pendingFrame{}},
		frames:    map[inspection.FrameKey]*inFlightFrame{},

		slotsByLine: map[string]int{},
	}
	c.inspectorCtx, c.abort[0] = context.WithCancel(context.Background())
	c.storeCtx, c.abort[1] = context.WithCancel(context.Background())
	c.committer = newGroupCommitter(c.storeCtx, cfg, store, c.latency, log, c.metrics)
	return c, nil
}

// Announce durably records a fallback verdict that a camera gave to the production line because no node answered. The
// argument `simulated` says whether the frame is simulated. It cannot be looked up, because the frame may not have
// arrived yet.
func (c *Coordinator) Announce(
	ctx context.Context,
	key inspection.FrameKey,
	a inspection.Announcement,
	simulated bool,
) error {
	if err := key.Validate(); err != nil {
		return fmt.Errorf("record announcement of %s: %w", key, err)
	}
	if !a.Verdict.FallbackVerdict() {
		return fmt.Errorf("%w: announcement of %s says %s: a camera may announce FAIL, REVIEW or UNDETERMINED",
			inspection.ErrInvalid, key, a.Verdict)
	}
	return c.commitEntry(ctx, "announcement", inspection.Entry{
		Key:          key,
		Announcement: &a,
		Simulated:    simulated,
	})
}

// RecordGap durably records frames that the camera discarded or never sent.
func (c *Coordinator) RecordGap(ctx context.Context, gap inspection.Gap) error {
	key := gap.KeyOf(gap.First)
	if err := gap.Validate(); err != nil {
		return fmt.Errorf("record drop of %s: %w", key, err)
	}
	return c.commitEntry(ctx, "drop", inspection.Entry{
		Key:       key,
		Gap:       &gap,
		Simulated: gap.Simulated,
	})
}

// RecordUnobserved durably records an unobserved period of a belt, or that such a period has grown.
func (c *Coordinator) RecordUnobserved(ctx context.Context, p inspection.UnobservedPeriod) error {
	if err := p.Validate(); err != nil {
		return fmt.Errorf("record unobserved period of %s: %w", p.Key, err)
	}
	return c.commitEntry(ctx, "unobserved period", inspection.Entry{Key: p.Key, Unobserved: &p})
}

// commitEntry commits one entry that is no frame, and waits for the outcome. The argument `what` names the
// entry in error messages.
func (c *Coordinator) commitEntry(ctx context.Context, what string, e inspection.Entry) error {
	w, err := c.committer.submit([]inspection.Entry{e}, time.Time{})
	if err != nil {
		return fmt.Errorf("record %s of %s: %w", what, e.Key, err)
	}
	select {
	case <-w.done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if w.err != nil {
		return fmt.Errorf("record %s of %s: %w", what, e.Key, w.err)
	}
	return nil
}

// Close stops accepting frames, and waits until all in-flight frames are judged and recorded. If ctx is done first,
// Close cancels the inspector, allows a moment for recording, and then cancels the store. In that case it returns the
// context's error. Close may be called more than once.
func (c *Coordinator) Close(ctx context.Context) error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	drained := make(chan struct{})
	go func() {
		c.work.Wait()
		c.committer.close()
		close(drained)
	}()
	select {
	case <-drained:
		c.abort[0]()
		c.abort[1]()
		return nil
	case <-ctx.Done():
	}
	for _, abort := range c.abort {
		abort()
		select {
		case <-drained:
		case <-time.After(abortGrace):
		}
	}
	c.log.Error("stopped with frames in flight; cameras will resend those that were not recorded")
	return fmt.Errorf("finish in-flight frames: %w", context.Cause(ctx))
}

// DiskRefused reports whether the disk has refused a commit since the last successful one, and if so, when it last did.
func (c *Coordinator) DiskRefused() (at time.Time, refused bool) {
	if at := c.committer.diskRefused.Load(); at != nil {
		return *at, true
	}
	return time.Time{}, false
}
