package delivery

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
)

const (
	// windowSize limits the load on a failing receiver. Once this many parts are waiting for delivery, no more parts
	// are read from the store.
	windowSize = 2 * pageSize
	// minFailures is the number of failed delivery attempts after which a part may become a dead letter.
	minFailures = 3
	// maxThrottles is how often a receiver may ask to slow down for one part, while it takes the others, before the
	// part counts as refused. Until then the part holds the cursor back.
	maxThrottles = 12
)

// message is a part that has still to be delivered.
type message struct {
	run trace.Run
	// event is this message's position in the store's event feed. The saved cursor must stay below this position while
	// the message is pending.
	event    uint64
	due      time.Time
	failures int
	// throttles counts the attempts to which the receiver answered that it gets too many requests.
	throttles int
	err       error // the error from the last attempt
	// othersAccepted is true if the receiver has accepted another part since this message was last sent. That suggests
	// that the receiver works, and this message is at fault.
	othersAccepted bool
	done           bool
}

// isSingledOut reports whether the receiver keeps throttling this message while it takes others. Its answer then says
// nothing about the receiver's load, and must not pause them.
func (m *message) isSingledOut() bool { return m.othersAccepted && m.throttles >= minFailures-1 }

// windowFeed delivers messages about parts in parallel, from a sliding window of undelivered messages in event order.
//
// A bad message should become a dead letter, whereas a broken receiver should be retried. The HTTP status cannot tell
// the two apart: a wrong secret may give 400, and an unknown serial 500. So the feed keeps sending later messages, and
// treats a message as bad only if it still fails after another has been accepted.
//
// An answer that asks for fewer requests is no failure of its message. It pauses the whole consumer, which then sends
// one message at a time until a round has gone through.
type windowFeed struct {
	*consumer
	messages []*message
	read     uint64 // read is the number of the last event that was read from the store.
	// probeAt is the earliest time at which probe may send the next test message to the receiver.
	probeAt time.Time
	probes  int // probes counts the consecutive failed attempts to test the receiver.
	// pauses counts the rounds that ended in a pause since the receiver last accepted a message.
	pauses int
	isSlow bool // The last round ended in a pause.
}

func newWindowFeed(c *consumer) *windowFeed {
	return &windowFeed{consumer: c, read: c.state().Cursor}
}

// step reads new parts, sends all messages that are due, and advances the cursor. Each step sends at most one message
// per part, so the updates to a part arrive in order.
func (w *windowFeed) step(ctx context.Context, wait time.Duration) error {
	if err := w.fill(ctx, min(wait, w.untilNextDue())); err != nil {
		return err
	}
	if err := w.sendRound(ctx); err != nil {
		return err
	}
	w.advance(w.cursor(), "")
	return nil
}

// cursor returns the event number up to which delivery is finished. Every part up to that event has been delivered or
// stored as a dead letter.
func (w *windowFeed) cursor() uint64 {
	if len(w.messages) > 0 {
		return w.messages[0].event - 1
	}
	return w.read
}

// untilNextDue returns the time until a message is due.
func (w *windowFeed) untilNextDue() time.Duration {
	wait := maxIdleWait
	for _, m := range w.messages {
		wait = min(wait, max(w.pauseLeft(), time.Until(m.due)))
	}
	return wait
}

// fill reads more parts from the store into the delivery window, waiting up to `wait` for new parts. If the window is
// already full, it sleeps and then probes the receiver.
func (w *windowFeed) fill(ctx context.Context, wait time.Duration) error {
	if len(w.messages) >= windowSize {
		syncutil.Sleep(ctx, wait)
		return w.probe(ctx)
	}
	runs, next, err := w.nextParts(ctx, w.read, wait)
	if err != nil {
		return err
	}
	for _, run := range runs {
		samePart := func(m *message) bool { return m.run.ID == run.ID }
		if i := slices.IndexFunc(w.messages, samePart); i >= 0 {
			w.messages[i].run = run
			w.messages[i].due = time.Time{}
		} else {
			w.messages = append(w.messages, &message{run: run, event: run.Event})
		}
	}
	w.read = next
	return nil
}

// probe tells a broken receiver from one that refuses only certain parts, such as those of one lot. Refused parts could
// otherwise fill the send window and block all later ones. It sends the newest part out of order, and marks the
// receiver healthy if that succeeds. The part is sent again in its turn.
func (w *windowFeed) probe(ctx context.Context) error {
	if time.Now().Before(w.probeAt) || w.isSlow || w.pauseLeft() > 0 {
		return nil
	}
	newest, err := w.store.ListRuns(ctx, w.pageQuery())
	if err != nil {
		return err
	}
	i := slices.IndexFunc(newest.Runs, func(run trace.Run) bool {
		return run.Event > w.read
	})
	if i >= 0 && w.send(ctx, newest.Runs[i], chainLink{}) == nil {
		w.markReceiverHealthy()
		return nil
	}
	w.probes++
	w.probeAt = time.Now().Add(w.Backoff(w.probes))
	return nil
}

// markReceiverHealthy records a successful delivery, which shows that the receiver is working. Messages that are
// waiting for their last retry become due at once.
func (w *windowFeed) markReceiverHealthy() {
	w.probes = 0
	w.pauses = 0
	w.probeAt = time.Time{}
	for _, m := range w.messages {
		m.othersAccepted = true
		if m.failures >= minFailures-1 {
			m.due = time.Time{}
		}
	}
}

// sendRound makes one attempt to send each due message, unless the receiver pauses the consumer first. It returns an
// error only if ctx ends or the store fails.
func (w *windowFeed) sendRound(ctx context.Context) error {
	sent, err := w.sendDue(ctx)
	if err != nil {
		return err
	}
	var accepted bool
	var fault error // an error that suggests that the receiver itself is failing
	for _, m := range sent {
		if m.err == nil {
			m.done = true
			accepted = true
			continue
		}
		isRefused, isFault := w.countFailure(m)
		if isRefused {
			if err := w.addDeadLetter(ctx, m.run, m.err); err != nil {
				return err
			}
			m.done = true
		} else if isFault {
			fault = m.err
		}
		m.othersAccepted = false
	}
	w.messages = slices.DeleteFunc(w.messages, func(m *message) bool { return m.done })
	if accepted {
		w.markReceiverHealthy()
	} else if fault != nil {
		w.recordFailure(ctx, fault)
	}
	return nil
}

// countFailure notes that an attempt to send m has failed, and sets the time of the next one. It reports whether the
// receiver refuses this part, or else whether the receiver itself seems to be failing.
func (w *windowFeed) countFailure(m *message) (isRefused, isFault bool) {
	wait := w.throttleWait(m.err, m.throttles+1)
	if wait == 0 {
		m.failures++
		m.due = time.Now().Add(w.Backoff(m.failures))
		return m.othersAccepted && m.failures >= minFailures, m.failures >= minFailures
	}
	isSingledOut := m.isSingledOut()
	m.throttles++
	if !isSingledOut {
		return false, w.pauses >= minFailures
	}
	m.due = time.Now().Add(max(wait, w.Backoff(m.throttles)))
	return m.throttles >= maxThrottles, false
}

// sendDue posts the messages that are due until the consumer is paused, and returns those that it has sent, with their
// errors.
func (w *windowFeed) sendDue(ctx context.Context) (sent []*message, err error) {
	due := slices.DeleteFunc(slices.Clone(w.messages), func(m *message) bool { return time.Now().Before(m.due) })
	if len(due) == 0 || w.pauseLeft() > 0 {
		return nil, nil
	}
	// A message that was throttled again after a pause goes last, in case the receiver takes the others.
	slices.SortStableFunc(due, func(a, b *message) int { return cmp.Compare(max(a.throttles, 1), max(b.throttles, 1)) })
	parallel := maxParallel
	if w.isSlow {
		parallel = 1
	}
	var requests sync.WaitGroup
	var isPaused atomic.Bool
	slots := make(chan struct{}, parallel)
	for _, m := range due {
		if slots <- struct{}{}; isPaused.Load() {
			break
		}
		// The verdict may have changed while the message waited.
		if m.failures+m.throttles > 0 || w.isSlow {
			if m.run, m.done, err = w.reloadPart(ctx, m.run.ID); err != nil {
				break
			}
		}
		if m.done {
			<-slots
			continue
		}
		sent = append(sent, m)
		requests.Go(func() {
			defer func() { <-slots }()
			m.err = w.send(ctx, m.run, chainLink{})
			if wait := w.throttleWait(m.err, w.pauses+1); wait > 0 && !m.isSingledOut() {
				w.pause(wait)
				isPaused.Store(true)
			}
		})
	}
	requests.Wait()
	if w.isSlow = isPaused.Load(); w.isSlow {
		w.pauses++
	}
	return sent, cmp.Or(err, ctx.Err())
}
