package delivery

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/store"
)

const (
	// windowSize is how many undelivered parts end the reading of further ones. It bounds the load on a receiver that
	// fails.
	windowSize = 2 * page
	// minFailures is how often a part fails at least before it is set aside.
	minFailures = 3
)

// message is a part that has still to be delivered.
type message struct {
	part     inspection.Part
	event    uint64 // the consumer's cursor stays before it
	due      time.Time
	failures int
	err      error // of the last attempt
	alone    bool  // the receiver took another part during or after the last attempt
	done     bool
}

// window holds the parts that were read and are neither delivered nor set aside, in the order of their events.
//
// No status code tells a fault of the receiver from one of the message: a wrong secret gives 400, an unknown serial
// 500. So reading goes on past a part that fails. It is set aside only if it fails, another one is taken, and it fails
// again.
type window struct {
	*consumer
	messages []*message
	read     uint64    // all events up to this one were read
	probeAt  time.Time // of the next probe
	probes   int       // that failed in a row
}

func newWindow(c *consumer) *window { return &window{consumer: c, read: c.state().Cursor} }

// cursor is the event up to which everything is delivered or set aside.
func (w *window) cursor() uint64 {
	if len(w.messages) > 0 {
		return w.messages[0].event - 1
	}
	return w.read
}

// idle returns the time until a message is due.
func (w *window) idle() time.Duration {
	wait := waitFor
	for _, m := range w.messages {
		wait = min(wait, max(0, time.Until(m.due)))
	}
	return wait
}

// fill reads further parts, and waits at most so long for one.
func (w *window) fill(ctx context.Context, wait time.Duration) error {
	if len(w.messages) >= windowSize {
		pause(ctx, wait)
		return w.probe(ctx)
	}
	parts, next, err := w.next(ctx, w.read, wait)
	if err != nil {
		return err
	}
	for _, p := range parts {
		if i := slices.IndexFunc(w.messages, func(m *message) bool { return m.part.ID == p.ID }); i >= 0 {
			w.messages[i].part, w.messages[i].due = p, time.Time{}
		} else {
			w.messages = append(w.messages, &message{part: p, event: p.Event})
		}
	}
	w.read = next
	return nil
}

// probe sends the newest part out of turn. A full window may be one lot that the receiver does not know, and must not
// hold the next lot. The part is sent again in its turn.
func (w *window) probe(ctx context.Context) error {
	if time.Now().Before(w.probeAt) {
		return nil
	}
	q := w.Filter
	q.Limit = page
	newest, err := w.store.ListParts(ctx, q)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(newest.Parts, func(p inspection.Part) bool { return p.Event > w.read })
	if i >= 0 && w.post(ctx, newest.Parts[i]) == nil {
		w.otherTaken()
		return nil
	}
	w.probes++
	w.probeAt = time.Now().Add(w.backoff(w.probes))
	return nil
}

// otherTaken notes that the receiver works. What has waited for that is due at once.
func (w *window) otherTaken() {
	w.probes, w.probeAt = 0, time.Time{}
	for _, m := range w.messages {
		if m.alone = true; m.failures >= minFailures-1 {
			m.due = time.Time{}
		}
	}
}

// round tries each message that is due once. An error means that ctx ended, or that the store fails.
func (w *window) round(ctx context.Context) error {
	due, err := w.attempt(ctx)
	if err != nil {
		return err
	}
	var taken bool
	var fault error // of the receiver
	for _, m := range due {
		if m.err == nil {
			m.done, taken = true, true
			continue
		}
		switch m.failures++; {
		case m.alone && m.failures >= minFailures:
			w.log.Warn("a webhook refuses a part and takes others: it is set aside and tried again",
				"part", m.part.ID, "serial", m.part.Serial, "error", m.err)
			aside := store.SetAside{Consumer: w.Name, Part: m.part.ID, Revision: m.part.Revision, Error: m.err.Error(), At: time.Now()}
			if err := w.store.SetAside(ctx, aside); err != nil {
				return err
			}
			m.done = true
		case m.failures >= minFailures:
			fault = m.err
		}
		m.alone, m.due = false, time.Now().Add(w.backoff(m.failures))
	}
	w.messages = slices.DeleteFunc(w.messages, func(m *message) bool { return m.done })
	if taken {
		w.otherTaken()
	} else if fault != nil {
		w.failed(ctx, fault)
	}
	return nil
}

// attempt posts the messages that are due, and returns them with their errors.
func (w *window) attempt(ctx context.Context) (due []*message, err error) {
	for _, m := range w.messages {
		if time.Now().Before(m.due) {
			continue
		}
		if m.failures > 0 {
			if m.part, m.done, err = w.current(ctx, m.part.ID); err != nil {
				return nil, err
			}
		}
		if !m.done {
			due = append(due, m)
		}
	}
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, m := range due {
		g.Go(func() error {
			m.err = w.post(ctx, m.part)
			return nil
		})
	}
	_ = g.Wait() // the errors are in the messages
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return due, nil
}
