package delivery

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
)

const (
	maxParallel  = 8  // maximum concurrent requests to one receiver
	pageSize     = 64 // parts read at a time
	saveInterval = time.Second
	maxIdleWait  = time.Minute
)

// feed is a strategy for delivering events to one receiver, for example in sequence or in batches. It starts at the
// saved cursor.
type feed interface {
	// step delivers the events that are due, and advances the cursor. It blocks for at most `wait` if there are none. A
	// failed delivery goes to recordFailure, so step returns an error only if ctx ends or the store fails.
	step(ctx context.Context, wait time.Duration) error
}

// consumer delivers either the parts or the alarms to one receiver, and tracks its progress with a cursor.
type consumer struct {
	receiver
	isAlarmConsumer bool
	store           Store
	log             *slog.Logger
	wake            chan struct{} // signals that rewindTo was set

	// sending is locked during each in-order delivery and each retry of a dead letter, so that a retry cannot overtake
	// an in-order delivery.
	sending sync.Mutex
	saving  sync.Mutex // saving serialises saves, so that older state never overwrites newer state.

	mu       sync.Mutex
	progress Consumer
	rewindTo *uint64 // rewindTo is the cursor from which a user has asked to deliver again, or nil.
	sent     int64   // events accepted by the receiver since the start

	// failedAt is when deliveries from this node began to fail, or zero. It is reset when the node acquires the lease.
	failedAt time.Time
	sinkErr  error // the last error that sink.run reported on this node

	pausedUntil time.Time // Until then, the receiver has asked for no requests.
}

// rewind moves the consumer back to cursor, so that later events are delivered again. A cursor ahead of the current
// position cannot make it skip events.
func (c *consumer) rewind(ctx context.Context, cursor uint64) error {
	c.mu.Lock()
	cursor = min(cursor, c.progress.Cursor)
	if c.rewindTo != nil {
		cursor = min(cursor, *c.rewindTo)
	}
	c.rewindTo = &cursor
	select {
	case c.wake <- struct{}{}:
	default:
	}
	c.mu.Unlock()
	return c.save(ctx)
}

// applyRewind moves the cursor back if a redelivery was requested, and reports whether it did.
func (c *consumer) applyRewind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rewindTo == nil {
		return false
	}
	c.progress.Cursor = *c.rewindTo
	c.progress.Checkpoint = ""
	c.rewindTo = nil
	select {
	// Drain the wake signal. Otherwise it would interrupt the next read, and the feed would wrongly conclude that no
	// events are waiting.
	case <-c.wake:
	default:
	}
	return true
}

// state returns the consumer's progress. A pending rewind is reported as if it had already happened.
func (c *consumer) state() Consumer {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.progress
	if c.rewindTo != nil {
		state.Cursor = *c.rewindTo
		state.Checkpoint = ""
	}
	return state
}

func (c *consumer) save(ctx context.Context) error {
	if c.store.LeasesConsumers() {
		return nil // the cursor is saved with each lease renewal, see keepLease
	}
	c.saving.Lock()
	defer c.saving.Unlock()
	return c.store.SaveConsumer(ctx, c.state())
}

// run delivers until ctx ends.
func (c *consumer) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := inspection.CatchPanic(func() error { return c.deliver(ctx) })
		if ctx.Err() != nil {
			break
		}
		c.log.Error("events cannot be read for a consumer; retrying", "error", err, "stack", inspection.PanicStack(err))
		syncutil.Sleep(ctx, 10*time.Second)
	}
	// Save the cursor, so that accepted parts are not sent again after a restart.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if err := c.save(ctx); err != nil {
		c.log.Warn("a consumer's cursor was not saved: some parts will be delivered twice", "error", err)
	}
}

func (c *consumer) newFeed() feed {
	if c.isAlarmConsumer {
		return &alarmFeed{consumer: c}
	}
	return c.sink.newFeed(c)
}

// deliver sends events to the receiver and periodically saves the cursor, until ctx ends or the store fails.
func (c *consumer) deliver(ctx context.Context) error {
	saved := time.Now()
	unsaved := false
	for f := c.newFeed(); ctx.Err() == nil; {
		if c.applyRewind() {
			f = c.newFeed()
			unsaved = true
		}
		before := c.state()
		wait := maxIdleWait
		if unsaved {
			wait = max(0, saveInterval-time.Since(saved))
		}
		if err := f.step(ctx, wait); err != nil {
			return err
		}
		unsaved = unsaved || c.state() != before
		// Save at most once per saveInterval, because each commit delays the recording of frames.
		if unsaved && time.Since(saved) >= saveInterval {
			if err := c.save(ctx); err != nil {
				return err
			}
			saved = time.Now()
			unsaved = false
		}
	}
	return ctx.Err()
}

// nextParts waits for parts after the cursor, and returns them with the next cursor. It returns early with no parts if
// a redelivery is requested.
func (c *consumer) nextParts(
	ctx context.Context,
	cursor uint64,
	wait time.Duration,
) ([]trace.Run, uint64, error) {
	return readUntilRewind(ctx, c, cursor, func(ctx context.Context) ([]trace.Run, uint64, error) {
		return c.store.Events(ctx, cursor, wait, c.pageQuery())
	})
}

// readUntilRewind calls read, but cancels it if someone rewinds the consumer meanwhile. In that case it returns no
// events, the original cursor and a nil error.
func readUntilRewind[E any](
	ctx context.Context,
	c *consumer,
	cursor uint64,
	read func(context.Context) ([]E, uint64, error),
) ([]E, uint64, error) {
	waiting, stop := context.WithCancel(ctx)
	var waker sync.WaitGroup
	defer waker.Wait()
	defer stop()
	waker.Go(func() {
		select {
		case <-c.wake:
			stop()
		case <-waiting.Done():
		}
	})
	events, next, err := read(waiting)
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		return nil, cursor, nil
	}
	return events, next, err
}

// advance records that all events up to cursor are handled.
func (c *consumer) advance(cursor uint64, checkpoint string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress.Cursor = cursor
	c.progress.Checkpoint = checkpoint
}

// markFailing notes the receiver's latest error in memory. It reports whether this is the first error of an outage.
func (c *consumer) markFailing(why error) (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failedAt.IsZero() {
		c.failedAt = time.Now()
	}
	first = c.progress.FailingSince.IsZero()
	c.progress.LastError = inspection.TruncateDetail(why.Error())
	if first {
		c.progress.FailingSince = time.Now()
	}
	return first
}

// recordFailure notes in memory that a delivery has failed. On the first failure of an outage, it also logs the error
// and saves the consumer's state.
func (c *consumer) recordFailure(ctx context.Context, why error) {
	if !c.markFailing(why) {
		return
	}
	c.log.Warn("a consumer is failing: parts are retried until it accepts them", "error", why)
	if err := c.save(ctx); err != nil && ctx.Err() == nil {
		c.log.Warn("a consumer's state is not saved", "error", err)
	}
}

// recordSuccess counts the events that the receiver has accepted, and clears any failure state.
func (c *consumer) recordSuccess(events int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent += int64(events)
	c.failedAt = time.Time{}
	if !c.progress.FailingSince.IsZero() {
		c.log.Info("a consumer accepts parts again", "after", time.Since(c.progress.FailingSince).Round(time.Second))
		c.progress.FailingSince = time.Time{}
		c.progress.LastError = ""
	}
}

// send delivers one part through the receiver's partSender.
func (c *consumer) send(ctx context.Context, run trace.Run, l chainLink) error {
	err := inspection.CatchPanic(func() error { return c.sender.sendPart(ctx, run, l) })
	if err == nil {
		c.recordSuccess(1)
	}
	return err
}

// runSink maintains the connection to the receiver until ctx ends. It stores the latest connection error for the node's
// status.
func (c *consumer) runSink(ctx context.Context) {
	report := func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.sinkErr = err
	}
	if c.sink == nil {
		err := c.obstacle(ctx)
		c.log.Warn("a consumer is left to other nodes, and its events wait", "error", err)
		report(err)
		return
	}
	run := func() error {
		c.sink.run(ctx, report)
		return nil
	}
	if err := inspection.CatchPanic(run); err != nil {
		c.log.Error("a consumer's connection has ended", "error", err, "stack", inspection.PanicStack(err))
		report(err)
	}
}

func (c *consumer) sinkError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sinkErr
}
