package delivery

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/store"
)

const (
	maxParallel = 8  // concurrent requests to one consumer
	pageSize    = 64 // parts read at a time
	saveEvery   = time.Second
	maxIdleWait = time.Minute
)

// consumer is one webhook with its delivery progress.
type consumer struct {
	Webhook
	store     Store
	log       *slog.Logger
	transport *http.Transport
	wake      chan struct{} // signals that rewindTo was set

	saving sync.Mutex // serialises saves, so that the last one has the latest state

	mu       sync.Mutex
	progress store.Consumer
	rewindTo *uint64 // cursor of a requested replay; nil: none
	sent     int64   // parts accepted by the receiver since the start

	failedAt         time.Time // start of the receiver's outage under this lease; zero: none
	mismatchedHolder string    // the lease holder, if its settings differ
}

// rewind redelivers the events after cursor. It never moves forward, so no undelivered event is skipped.
func (c *consumer) rewind(ctx context.Context, cursor uint64) error {
	c.mu.Lock()
	cursor = min(cursor, c.progress.Cursor)
	if c.rewindTo != nil {
		cursor = min(cursor, *c.rewindTo)
	}
	c.rewindTo = &cursor
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return c.save(ctx)
}

// applyRewind moves the cursor to a requested replay position, and reports whether there was one.
func (c *consumer) applyRewind() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rewindTo == nil {
		return false
	}
	c.progress.Cursor, c.rewindTo = *c.rewindTo, nil
	return true
}

// state returns the delivery progress, including a rewind that is not applied yet.
func (c *consumer) state() store.Consumer {
	c.mu.Lock()
	defer c.mu.Unlock()
	state := c.progress
	if c.rewindTo != nil {
		state.Cursor = *c.rewindTo
	}
	return state
}

func (c *consumer) save(ctx context.Context) error {
	if c.store.LeasesConsumers() {
		return nil // the cursor is saved with each lease renewal, see holdLease
	}
	c.saving.Lock()
	defer c.saving.Unlock()
	return c.store.SaveConsumer(ctx, c.state())
}

// run delivers until ctx ends.
func (c *consumer) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := c.deliver(ctx)
		if ctx.Err() != nil {
			break
		}
		c.log.Error("parts cannot be read for a webhook; retrying", "error", err)
		pause(ctx, 10*time.Second)
	}
	// Save the cursor, so that accepted parts are not sent again after a restart.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if err := c.save(ctx); err != nil {
		c.log.Warn("a webhook's cursor was not saved: some parts will be delivered twice", "error", err)
	}
}

// deliver sends parts in rounds. A round contains a part at most once, so the states of a part arrive in order.
func (c *consumer) deliver(ctx context.Context) error {
	saved, unsaved := time.Now(), false
	w := newWindow(c)
	for {
		if c.applyRewind() {
			w, unsaved = newWindow(c), true
		}
		wait := w.untilNextDue()
		if unsaved {
			wait = min(wait, max(0, saveEvery-time.Since(saved)))
		}
		if err := w.fill(ctx, wait); err != nil {
			return err
		}
		if err := w.round(ctx); err != nil {
			return err
		}
		if cursor := w.cursor(); cursor != c.state().Cursor {
			c.setCursor(cursor)
			unsaved = true
		}
		if unsaved && time.Since(saved) >= saveEvery { // each save is a commit that delays frames
			if err := c.save(ctx); err != nil {
				return err
			}
			saved, unsaved = time.Now(), false
		}
	}
}

// nextParts waits for parts after a cursor, or for a replay.
func (c *consumer) nextParts(ctx context.Context, cursor uint64, wait time.Duration) ([]inspection.Part, uint64, error) {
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
	q := c.Filter
	q.Limit = pageSize
	parts, next, err := c.store.Events(waiting, cursor, wait, q)
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		return nil, cursor, nil
	}
	return parts, next, err
}

func (c *consumer) setCursor(cursor uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress.Cursor = cursor
}

// recordFailure stores the receiver's last error. It logs and saves only the first failure of an outage.
func (c *consumer) recordFailure(ctx context.Context, why error) {
	c.mu.Lock()
	if c.failedAt.IsZero() {
		c.failedAt = time.Now()
	}
	first := c.progress.FailingSince.IsZero()
	if c.progress.LastError = why.Error(); first {
		c.progress.FailingSince = time.Now()
	}
	c.mu.Unlock()
	if !first {
		return
	}
	c.log.Warn("a webhook is failing: parts are retried until it accepts them", "error", why)
	if err := c.save(ctx); err != nil && ctx.Err() == nil {
		c.log.Warn("a webhook's state is not saved", "error", err)
	}
}

func (c *consumer) recordSuccess() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent++
	c.failedAt = time.Time{}
	if !c.progress.FailingSince.IsZero() {
		c.log.Info("a webhook accepts parts again", "after", time.Since(c.progress.FailingSince).Round(time.Second))
		c.progress.FailingSince, c.progress.LastError = time.Time{}, ""
	}
}

// pause sleeps for d or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
