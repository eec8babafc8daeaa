package delivery

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/assay-vision/assay/inspection/syncutil"
)

// maxBackoffSteps caps the retry delay for in-order delivery at 8 times Subscription.Pause. A longer backoff is not
// needed, because only one request is in flight at a time.
const maxBackoffSteps = 4

// chainLink lets a subscriber detect missing messages. It contains the cursors of this message and the previous one, as
// used by GET /v1/parts/changes. Revision numbers would not do, because they are reused after a database restore. A
// message that is sent out of order has the zero chainLink.
type chainLink struct {
	Cursor string `json:"cursor"`
	// Previous is the Cursor of the previous message. It is empty in the very first message, and at the start of a
	// redelivery.
	Previous string `json:"previous"`
}

// refusalError marks a delivery failure that is specific to one part. Delivery continues with the next part.
type refusalError struct{ error }

func isRefusal(err error) bool { return errors.As(err, new(refusalError)) }

// sequenceFeed sends messages about parts one at a time, in order. Each message refers to the previous message, so that
// subscribers can detect a loss. The consumer's checkpoint preserves that reference across restarts.
type sequenceFeed struct {
	*consumer
	failures int // consecutive failed attempts
}

func (s *sequenceFeed) step(ctx context.Context, wait time.Duration) error {
	at := s.state()
	runs, next, err := s.nextParts(ctx, at.Cursor, wait)
	if err != nil {
		return err
	}
	previous := at.Checkpoint
	for _, run := range runs {
		cursor, err := s.store.ChangeCursor(ctx, run.Event)
		if err != nil {
			return err
		}
		s.sending.Lock()
		err = s.send(ctx, run, chainLink{Cursor: cursor, Previous: previous})
		s.sending.Unlock()
		switch {
		case err == nil:
			s.failures = 0
		// Only this part was refused, so store it as a dead letter and go on. Subscribers can detect the gap, because
		// the next message names the refused one as Previous.
		case isRefusal(err):
			if s.failures++; s.failures >= minFailures {
				s.recordFailure(ctx, err)
			}
			if err := s.addDeadLetter(ctx, run, err); err != nil {
				return err
			}
		// Do not retry this message, because the part's verdict may change while the receiver is down. Wait and return
		// instead, so that the next call of step rereads the parts.
		default:
			s.failures++
			return s.waitToRetry(ctx, s.failures, err)
		}
		previous = cursor
		s.advance(run.Event, previous)
	}
	s.advance(next, previous)
	return nil
}

// waitToRetry sleeps after a failed delivery, with exponential backoff. After minFailures consecutive failures, it also
// marks the consumer as failing.
func (c *consumer) waitToRetry(ctx context.Context, failures int, why error) error {
	if failures >= minFailures && ctx.Err() == nil {
		c.recordFailure(ctx, why)
	}
	syncutil.Sleep(ctx, cmp.Or(c.throttleWait(why, failures), c.Backoff(min(failures, maxBackoffSteps))))
	return ctx.Err()
}
