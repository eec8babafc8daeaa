package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// write is a set of entries that are committed together. The fields `err` and `took` are valid once `done` is closed.
type write struct {
	entries   []inspection.Entry
	submitted time.Time
	// deadline is the latest time to which the commit may be postponed for batching. Zero means no limit.
	deadline time.Time
	// delayed is how long the write was held back to collect a larger batch. Only the loop goroutine uses it.
	delayed time.Duration
	done    chan struct{}
	err     error
	took    time.Duration
}

// groupCommitter implements group commit: writes that arrive during one commit are batched into the next, which may be
// delayed briefly to collect more. It is the only caller of Store.Commit, so writes reach the disk in submission order.
type groupCommitter struct {
	store   Store
	group   int // maximum number of entries per commit
	spacing time.Duration
	busy    int64 // number of frames that saturates the processors; see Config.Busy
	latency *commitLatency
	judging atomic.Int64 // number of frames being judged, each of which will submit a write
	log     *slog.Logger
	metrics *metrics

	diskRefused atomic.Pointer[time.Time] // time of the last disk failure; nil after a successful commit

	queue   chan *write
	stopped chan struct{}

	mu     sync.Mutex
	closed bool

	began time.Time // began is when the last commit started. Only the loop goroutine uses it.
	// entries is a reusable buffer for a commit's entries. Only the loop goroutine uses it.
	entries []inspection.Entry
	// failing is set when a failure is logged, and cleared by the next successful commit. Only the loop goroutine uses
	// it.
	failing bool
	// failed counts the entries that have failed since the last log message. Only the loop goroutine uses it.
	failed   int
	reported time.Time
}

func newGroupCommitter(
	ctx context.Context,
	cfg Config,
	store Store,
	r *commitLatency,
	log *slog.Logger,
	m *metrics,
) *groupCommitter {
	w := &groupCommitter{
		store:   store,
		group:   cfg.CommitGroup,
		spacing: cfg.CommitSpacing,
		busy:    cmp.Or(int64(cfg.Busy), math.MaxInt64),
		latency: r,
		log:     log,
		metrics: m,
		queue:   make(chan *write, cfg.CommitQueue),
		stopped: make(chan struct{}),
	}
	go w.loop(ctx)
	return w
}

// submit queues entries without blocking. Their commit may be delayed for batching, but not beyond the time `by`. The
// error is ErrOverloaded if the queue is full, and ErrClosed if the committer is closed.
func (w *groupCommitter) submit(entries []inspection.Entry, by time.Time) (*write, error) {
	wr := &write{
		entries:   entries,
		submitted: time.Now(),
		deadline:  by,
		done:      make(chan struct{}),
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return nil, inspection.ErrClosed
	}
	select {
	case w.queue <- wr:
		return wr, nil
	default:
		return nil, fmt.Errorf("%w: %d writes wait for the disk", inspection.ErrOverloaded, cap(w.queue))
	}
}

// commit queues entries, waits until they are on disk, and returns how long that took.
func (w *groupCommitter) commit(entries []inspection.Entry, by time.Time) (time.Duration, error) {
	wr, err := w.submit(entries, by)
	if err != nil {
		return 0, err
	}
	<-wr.done
	return wr.took, wr.err
}

// close finishes what is queued, then stops.
func (w *groupCommitter) close() {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.queue)
	}
	w.mu.Unlock()
	<-w.stopped
}

func (w *groupCommitter) loop(ctx context.Context) {
	defer close(w.stopped)
	var next *write
	for {
		if next == nil {
			var open bool
			if next, open = <-w.queue; !open {
				return
			}
		}
		var batch []*write
		batch, next = w.gather(ctx, next)
		w.commitBatch(ctx, batch)
	}
}

// gather builds a batch from the queued writes, and may wait briefly for more to arrive. If it dequeues a write that
// does not fit in the batch, it returns that write as `next`.
func (w *groupCommitter) gather(ctx context.Context, first *write) (batch []*write, next *write) {
	size := 0
	for wr := first; wr != nil; wr = w.nextWrite(ctx, batch) {
		if size > 0 && size+len(wr.entries) > w.group {
			return batch, wr
		}
		batch = append(batch, wr)
		if size += len(wr.entries); size >= w.group {
			break
		}
	}
	return batch, nil
}

// nextWrite returns another write to add to batch, waiting briefly if more are likely to arrive. It returns nil when it
// is time to commit the batch.
func (w *groupCommitter) nextWrite(ctx context.Context, batch []*write) *write {
	select {
	case wr := <-w.queue: // wr is nil if the queue is closed.
		return wr
	default:
	}
	// Delaying the commit to collect more writes pays off only under heavy load: when the engine is saturated, or is
	// judging at least twice as many frames as the batch has writes. Under light load nothing more would arrive,
	// because the cameras are waiting for this batch's answers.
	wait := time.Until(w.began.Add(w.spacing))
	for _, wr := range batch {
		if !wr.deadline.IsZero() {
			wait = min(wait, time.Until(wr.deadline))
		}
	}
	if wait <= 0 || w.judging.Load() < min(2*int64(len(batch)), w.busy) {
		return nil
	}
	timer := time.NewTimer(wait)
	from := time.Now()
	defer func() {
		timer.Stop()
		for _, wr := range batch {
			// Record the deliberate wait, which is excluded from the measured commit latency. If the timer fired late,
			// the extra time does count as latency, because future commits will see it too.
			wr.delayed += min(wait, time.Since(from))
		}
	}()
	select {
	case wr := <-w.queue:
		return wr
	case <-timer.C:
	case <-ctx.Done():
	}
	return nil
}

// commitBatch commits a batch of writes. If that fails, it retries each write separately, so that one bad entry does
// not fail the others. It does not retry after a full disk or cancellation.
func (w *groupCommitter) commitBatch(ctx context.Context, batch []*write) {
	err := w.commitOnce(ctx, batch)
	if err == nil {
		typical := batch[len(batch)/2]
		w.latency.add(time.Since(typical.submitted) - typical.delayed) // exclude the deliberate delay
	}
	alone := len(batch) == 1 || errors.Is(err, inspection.ErrDiskFull) || ctx.Err() != nil
	for _, wr := range batch {
		wr.err = err
		if err != nil && !alone {
			wr.err = w.commitOnce(ctx, []*write{wr})
			// The journal has the write from the first attempt, even if the retry was refused before it was written.
			if errors.Is(err, inspection.ErrJournaled) && wr.err != nil && !errors.Is(wr.err, inspection.ErrJournaled) {
				wr.err = fmt.Errorf("%w; %w", wr.err, inspection.ErrJournaled)
			}
		}
		w.finish(wr)
	}
}

func (w *groupCommitter) commitOnce(ctx context.Context, batch []*write) error {
	entries := w.entries[:0]
	for _, wr := range batch {
		entries = append(entries, wr.entries...)
	}
	w.entries = entries
	defer clear(entries) // let the garbage collector free the frames
	began := time.Now()
	w.began = began
	err := inspection.CatchPanic(func() error {
		return w.store.Commit(ctx, entries)
	}) // Recovering is safe, because the store rolls back on a panic.
	if err != nil {
		if errors.Is(err, inspection.ErrDiskFull) {
			w.diskRefused.Store(new(time.Now()))
		}
		w.metrics.commitErrors.Inc()
		return fmt.Errorf("commit: %w", err)
	}
	w.diskRefused.Store(nil)
	w.metrics.commitTime.Observe(time.Since(began).Seconds())
	w.metrics.commitGroup.Observe(float64(len(entries)))
	return nil
}

// finish wakes the submitter of a write. Failures are logged in aggregate, at most once a second.
func (w *groupCommitter) finish(wr *write) {
	wr.took = time.Since(wr.submitted)
	close(wr.done)
	switch {
	case wr.err != nil:
		w.failed += len(wr.entries)
		// Log at most once a second. Logging only the first failure after a success would still flood the log if the
		// two alternate.
		if time.Since(w.reported) >= time.Second {
			w.log.Error("not recorded: cameras get the fallback and will send these frames again; see 'assay status'",
				"entries", w.failed, "error", wr.err)
			w.failing = true
			w.failed = 0
			w.reported = time.Now()
		}
	case w.failing:
		w.log.Info("recording again", "entries_failed_since_last_report", w.failed)
		w.failing = false
		w.failed = 0
	}
}
