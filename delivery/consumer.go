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
	atOnce    = 8  // parts on their way to one consumer
	page      = 64 // parts read at a time
	saveEvery = time.Second
	waitFor   = time.Minute
)

// consumer is one webhook and how far it is.
type consumer struct {
	Webhook
	store     Store
	log       *slog.Logger
	transport *http.Transport
	wake      chan struct{} // there is a back

	saving sync.Mutex // one save after another, so that the last one has the latest state

	mu   sync.Mutex
	at   store.Consumer
	back *uint64 // a cursor to go on from, instead of at's
	sent int64   // taken by the consumer since the start

	failedAt  time.Time // since when the receiver fails under this node's lease; zero: it does not
	differsAt string    // the lease holder, if its settings are not this node's
}

// goBack sends again what came after a cursor. It never goes forward: what the consumer has still to hear of is not
// skipped.
func (c *consumer) goBack(ctx context.Context, cursor uint64) error {
	c.mu.Lock()
	cursor = min(cursor, c.at.Cursor)
	if c.back != nil {
		cursor = min(cursor, *c.back)
	}
	c.back = &cursor
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return c.save(ctx)
}

// wentBack takes up a goBack, and reports whether there was one.
func (c *consumer) wentBack() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.back == nil {
		return false
	}
	c.at.Cursor, c.back = *c.back, nil
	return true
}

// state is how far the consumer is. After a goBack it is there already.
func (c *consumer) state() store.Consumer {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.at
	if c.back != nil {
		at.Cursor = *c.back
	}
	return at
}

func (c *consumer) save(ctx context.Context) error {
	if c.store.LeasesConsumers() {
		return nil // only a renewal of the lease may, see hold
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
		c.log.Error("parts cannot be read for a webhook: it is tried again", "error", err)
		pause(ctx, 10*time.Second)
	}
	// What was taken is not sent again after a restart.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	if err := c.save(ctx); err != nil {
		c.log.Warn("how far a webhook is was not saved: some parts come to it twice", "error", err)
	}
}

// deliver sends round by round. A round holds a part once, so the states of a part arrive one after another.
func (c *consumer) deliver(ctx context.Context) error {
	saved, unsaved := time.Now(), false
	w := newWindow(c)
	for {
		if c.wentBack() {
			w, unsaved = newWindow(c), true
		}
		wait := w.idle()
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
			c.move(cursor)
			unsaved = true
		}
		if unsaved && time.Since(saved) >= saveEvery { // each is a commit, for which frames would wait
			if err := c.save(ctx); err != nil {
				return err
			}
			saved, unsaved = time.Now(), false
		}
	}
}

// next waits for parts after a cursor, or for a replay.
func (c *consumer) next(ctx context.Context, cursor uint64, wait time.Duration) ([]inspection.Part, uint64, error) {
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
	q.Limit = page
	parts, next, err := c.store.Events(waiting, cursor, wait, q)
	if err != nil && waiting.Err() != nil && ctx.Err() == nil {
		return nil, cursor, nil
	}
	return parts, next, err
}

func (c *consumer) move(cursor uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.at.Cursor = cursor
}

// failed notes that a consumer took nothing, and keeps the first time of it.
func (c *consumer) failed(ctx context.Context, why error) {
	c.mu.Lock()
	if c.failedAt.IsZero() {
		c.failedAt = time.Now()
	}
	first := c.at.FailingSince.IsZero()
	if c.at.LastError = why.Error(); first {
		c.at.FailingSince = time.Now()
	}
	c.mu.Unlock()
	if !first {
		return
	}
	c.log.Warn("a webhook does not take parts: they are sent again until it does", "error", why)
	if err := c.save(ctx); err != nil && ctx.Err() == nil {
		c.log.Warn("a webhook's state is not saved", "error", err)
	}
}

func (c *consumer) succeeded() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent++
	c.failedAt = time.Time{}
	if !c.at.FailingSince.IsZero() {
		c.log.Info("a webhook takes parts again", "after", time.Since(c.at.FailingSince).Round(time.Second))
		c.at.FailingSince, c.at.LastError = time.Time{}, ""
	}
}

// pause waits, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}
