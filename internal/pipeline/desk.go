package pipeline

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
)

// Store is what the desk needs of the store.
type Store interface {
	// Commit writes all entries in order, atomically, and returns when they are durable. It must be idempotent per key,
	// because a commit that was reported as failed may have succeeded. ErrDiskFull means that nothing can be recorded
	// until space is freed. It must not retain the slice.
	Commit(ctx context.Context, entries []inspection.Entry) error
	// Lookup returns the recorded result of a key. If the frame has yet to be judged, it returns inspection.ErrNotFound
	// together with the key's earlier announcements and dispositions.
	Lookup(ctx context.Context, key inspection.FrameKey) (inspection.Result, error)
	// Resend reports whether the record has this image for the frame's part and view.
	Resend(ctx context.Context, f *inspection.Frame, xxh128 string) inspection.Resend
	frozen.Store
}

// PendingImage is an image that is to be kept, after its result was recorded with ImagePending.
type PendingImage struct {
	ID        inspection.ResultID
	Key       inspection.FrameKey
	Received  time.Time // wall clock, as in the result
	Verdict   inspection.Verdict
	Simulated bool
	Info      inspection.ImageInfo
	Data      *inspection.Buffer
}

// Images stores the images that the desk decided to keep. Keep must not block, and must take a reference if it uses the
// bytes after it returns.
type Images interface {
	Keep(p PendingImage)
}

// abortGrace is how long Close waits for the engine, then for the store, once it has aborted it.
const abortGrace = time.Second

// Desk coordinates each frame from receipt to its recorded answer. It is safe for concurrent use.
type Desk struct {
	cfg    Config
	engine inspection.Inspector
	store  Store
	images Images
	log    *slog.Logger
	m      *metrics

	writer    *writer
	latency   *commitLatency
	announced *announcementCache
	retention *retention
	baseline  *frozen.Baseline
	pending   pendingFrames
	timers    sync.Pool // see alarm

	judging context.Context // for the engine; cancelled when Close stops waiting
	storing context.Context // for the store; cancelled after judging
	abort   [2]context.CancelFunc
	work    sync.WaitGroup // in-flight frames, which the writer must outlive

	mu     sync.Mutex
	frames map[inspection.FrameKey]*inFlight
	slots  int // in-flight frames that hold a slot of cfg.InFlight
	closed bool
}

// New returns a desk that judges with engine and records in store. The engine's Inspect must return when its ctx ends.
// A nil log or reg is replaced by one that discards.
func New(
	cfg Config,
	engine inspection.Inspector,
	store Store,
	images Images,
	log *slog.Logger,
	reg prometheus.Registerer,
) (*Desk, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if engine == nil || store == nil || images == nil {
		return nil, fmt.Errorf("%w: custody.New needs an engine, a store and images", inspection.ErrInvalid)
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	d := &Desk{
		cfg:       cfg,
		engine:    engine,
		store:     store,
		images:    images,
		log:       log,
		m:         newMetrics(reg),
		latency:   newCommitLatency(cfg.CommitReserve),
		announced: newAnnouncementCache(cfg.Unrecorded),
		retention: newRetention(cfg.KeepSimulated),
		baseline:  frozen.NewBaseline(store),
		pending:   pendingFrames{bySerial: map[stationSerial][]pendingFrame{}},
		frames:    map[inspection.FrameKey]*inFlight{},
	}
	d.judging, d.abort[0] = context.WithCancel(context.Background())
	d.storing, d.abort[1] = context.WithCancel(context.Background())
	d.writer = newWriter(d.storing, cfg, store, d.latency, log, d.m)
	return d, nil
}

// Inspect returns the answer for a frame by job.Deadline, even if the engine or the store hangs. A redelivery with the
// same key and image joins the in-flight frame or is answered from the record. The desk takes its own reference to the
// image.
//
// An error means that there is no answer: ErrInvalid for invalid frame metadata, ErrClosed after Close, or the cause of
// ctx. Cancelling ctx stops the wait; the frame is still judged and recorded.
func (d *Desk) Inspect(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
	if err := job.Frame.Validate(); err != nil && !errors.Is(err, inspection.ErrImage) {
		return inspection.Answer{}, err // the reply to the camera names the frame
	}
	if job.Received.IsZero() {
		job.Received = time.Now()
	}
	d.pending.update(&job, true)
	answer, err := d.answer(ctx, job)
	if answer.Recorded {
		d.pending.update(&job, false)
	}
	return answer, err
}

// answer admits a valid frame, and waits for its answer.
func (d *Desk) answer(ctx context.Context, job inspection.Job) (inspection.Answer, error) {
	sum := xxh128Of(job.Frame.Image.Data)
	due := d.replyAlarm(job)
	defer due.stop()
	for {
		f, joined, err := d.admit(job, sum)
		switch {
		case errors.Is(err, inspection.ErrOverloaded):
			return d.answerUnrecorded(job, d.fallback(job, inspection.ReasonOverloaded, err.Error())), nil
		case err != nil:
			return inspection.Answer{}, err
		case f.xxh128 == sum:
			return d.await(ctx, f, job, joined, due)
		}
		// Another image is in flight under this key. Whether this one is a conflict or the first to be recorded is
		// known when that one has ended.
		select {
		case <-f.done:
		case <-due.c:
			return d.answerUnrecorded(
				job,
				d.rule(job, inspection.ReasonConflict, "another image is in flight under the same key"),
			), nil
		case <-ctx.Done():
			return inspection.Answer{}, context.Cause(ctx)
		}
	}
}

// admit finds the in-flight frame of a key or starts one for this job.
func (d *Desk) admit(job inspection.Job, sum string) (f *inFlight, joined bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return nil, false, inspection.ErrClosed
	}
	if f := d.frames[job.Frame.Key]; f != nil {
		return f, true, nil
	}
	if len(d.frames) >= d.cfg.InFlight+d.cfg.CommitQueue {
		return nil, false, inspection.ErrOverloaded
	}
	f = newInFlight(job, sum, d.slots < d.cfg.InFlight)
	if f.hasSlot {
		d.slots++
	}
	d.frames[job.Frame.Key] = f
	d.m.inFlight.Set(float64(len(d.frames)))
	d.work.Go(func() { d.run(f) })
	return f, false, nil
}

// await waits for an in-flight frame until the reply deadline. If that passes, it returns a fallback and attaches it to
// the frame, to be recorded with the judgement.
func (d *Desk) await(
	ctx context.Context,
	f *inFlight,
	job inspection.Job,
	joined bool,
	due alarm,
) (inspection.Answer, error) {
	select {
	case <-f.done:
	case <-due.c:
		answer := unrecordedAnswer(job, d.fallback(job, f.reason(), "no record by the deadline"), f.pendingVerdict()...)
		if f.announce(announcement(answer)) {
			d.observeAnswer(job, answer)
			return answer, nil
		}
		<-f.done // it has just finished, so use its answer
	case <-ctx.Done():
		return inspection.Answer{}, context.Cause(ctx)
	}
	if f.err != nil {
		return d.answerUnrecorded(
			job,
			d.fallback(job, inspection.ReasonNotRecorded, f.err.Error()),
			f.pendingVerdict()...), nil
	}
	answer := f.answer
	if joined {
		answer.Repeated = true
	}
	d.observeAnswer(job, answer)
	return answer, nil
}

// answerUnrecorded answers a frame that is not in flight. The answer is cached, and recorded when the camera resends
// the frame.
func (d *Desk) answerUnrecorded(
	job inspection.Job,
	j inspection.Judgement,
	known ...inspection.Verdict,
) inspection.Answer {
	answer := unrecordedAnswer(job, j, known...)
	d.remember(job.Frame.Key, announcement(answer))
	d.observeAnswer(job, answer)
	return answer
}

func (d *Desk) remember(key inspection.FrameKey, as ...inspection.Announcement) {
	d.m.forgotten.Add(float64(d.announced.add(key, as...)))
}

// observeAnswer updates the metrics for one answer.
func (d *Desk) observeAnswer(job inspection.Job, a inspection.Answer) {
	if !a.Recorded {
		d.m.unrecorded.WithLabelValues(string(a.Effect.Reason)).Inc()
	}
	if a.Repeated {
		d.m.repeats.Inc()
	} else {
		d.m.answerTime.Observe(time.Since(job.Received).Seconds())
	}
	if !job.Deadline.IsZero() && time.Now().After(job.Deadline) {
		d.m.misses.Inc()
	}
}

// Announce durably records the fallback verdict that a camera itself sent to the gate. simulated classifies the result
// if the announcement arrives before its frame.
func (d *Desk) Announce(ctx context.Context, key inspection.FrameKey, a inspection.Announcement, simulated bool) error {
	if err := key.Validate(); err != nil {
		return fmt.Errorf("record announcement of %s: %w", key, err)
	}
	if !a.Verdict.FallbackVerdict() {
		return fmt.Errorf(
			"%w: announcement of %s says %s: a camera may announce FAIL, REVIEW or UNDETERMINED",
			inspection.ErrInvalid,
			key,
			a.Verdict,
		)
	}
	return d.commitEntry(ctx, "announcement", inspection.Entry{
		Key:          key,
		Announcement: &a,
		Simulated:    simulated,
	})
}

// Drop durably records frames that the camera discarded or never sent.
func (d *Desk) Drop(ctx context.Context, drop inspection.Drop) error {
	key := drop.KeyOf(drop.First)
	if err := drop.Validate(); err != nil {
		return fmt.Errorf("record drop of %s: %w", key, err)
	}
	return d.commitEntry(ctx, "drop", inspection.Entry{
		Key:       key,
		Drop:      &drop,
		Simulated: drop.Simulated,
	})
}

// commitEntry commits an announcement or a drop.
func (d *Desk) commitEntry(ctx context.Context, what string, e inspection.Entry) error {
	w, err := d.writer.submit([]inspection.Entry{e}, time.Time{})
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

// Close takes no more frames, waits until those in custody are recorded, late answers included, and stops. When ctx
// ends first it aborts the engine, records what can be recorded at once, aborts the store, and returns ctx's error. It
// may be called again.
func (d *Desk) Close(ctx context.Context) error {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	drained := make(chan struct{})
	go func() {
		d.work.Wait()
		d.writer.close()
		close(drained)
	}()
	select {
	case <-drained:
		d.abort[0]()
		d.abort[1]()
		return nil
	case <-ctx.Done():
	}
	for _, abort := range d.abort {
		abort()
		select {
		case <-drained:
		case <-time.After(abortGrace):
		}
	}
	d.log.Error("stopped with frames in flight; cameras will resend those that were not recorded")
	return fmt.Errorf("finish in-flight frames: %w", context.Cause(ctx))
}

// DiskRefused reports when the disk last refused a commit, unless one has succeeded since.
func (d *Desk) DiskRefused() (at time.Time, refused bool) {
	if at := d.writer.diskRefused.Load(); at != nil {
		return *at, true
	}
	return time.Time{}, false
}
