package delivery

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/inspection/trace"
)

// retryInterval is the wait before dead letters are retried, if the last attempt delivered none of them. It is a
// multiple of Subscription.Pause.
const retryInterval = 30

func (c *consumer) addDeadLetter(ctx context.Context, run trace.Run, why error) error {
	// Do not log each part during an outage, because the outage itself is already logged.
	if c.state().FailingSince.IsZero() {
		c.log.Warn("a part was not delivered: it is set aside and tried again",
			"part", run.ID, "serial", run.Serial, "error", why)
	}
	refused := RefusedPart{
		Consumer: c.Name,
		Part:     run.ID,
		Revision: run.Revision,
		Error:    inspection.TruncateDetail(why.Error()),
		At:       time.Now(),
	}
	if answer, ok := errors.AsType[*answerError](why); ok {
		refused.Answer = answer.body
	}
	return c.store.AddDeadLetter(ctx, refused)
}

// retryPart makes another attempt to send a part that the receiver refused, using the part's current state. It returns
// true if the part was accepted or no longer needs to be sent.
func (c *consumer) retryPart(ctx context.Context, id inspection.ResultID) (done bool, err error) {
	for c.pauseLeft() > 0 {
		if !syncutil.Sleep(ctx, c.pauseLeft()) {
			return false, ctx.Err()
		}
	}
	c.sending.Lock()
	run, obsolete, err := c.reloadPart(ctx, id)
	if err != nil || obsolete {
		c.sending.Unlock()
		return obsolete, err
	}
	refusal := c.send(ctx, run, chainLink{})
	c.sending.Unlock()
	// Only the dead letters wait, because a part that is known to be refused must not pause the new ones.
	syncutil.Sleep(ctx, c.throttleWait(refusal, 1))
	return refusal == nil, nil
}

// reloadPart reads a part again before its delivery is retried, so that an outdated PASS is never sent. It sets
// `obsolete` if there is nothing left to send, for example because the part was merged into another or its verdict no
// longer matches c.Filter.
func (c *consumer) reloadPart(
	ctx context.Context,
	id inspection.ResultID,
) (run trace.Run, obsolete bool, err error) {
	run, err = c.store.GetRun(ctx, id)
	if errors.Is(err, inspection.ErrNotFound) {
		return run, true, nil
	}
	if err != nil {
		return run, false, err
	}
	filtered := len(c.Filter.Verdicts) > 0 && !slices.Contains(c.Filter.Verdicts, run.Verdict)
	return run, run.ID != id || len(run.Views) == 0 || filtered, nil
}

// retryDeadLetters retries dead letters until ctx ends. It has its own goroutine, so that a hanging request does not
// delay new parts.
func (c *consumer) retryDeadLetters(ctx context.Context) {
	var after inspection.ResultID
	for ctx.Err() == nil {
		next, progress, err := c.retryPage(ctx, after)
		if err != nil && ctx.Err() == nil {
			c.log.Error("set-aside parts cannot be read for a consumer; retrying", "error", err)
		}
		if after = next; !progress {
			syncutil.Sleep(ctx, retryInterval*c.RetryPause())
		}
	}
}

// retryPage resends one page of dead letters, the parts that the receiver has refused. It returns the cursor of the
// next page, or "" after the last page, and whether any dead letter was removed.
func (c *consumer) retryPage(
	ctx context.Context,
	after inspection.ResultID,
) (next inspection.ResultID, progress bool, err error) {
	deadLetters, err := c.store.DeadLettersAfter(ctx, c.Name, after, pageSize)
	if err != nil {
		return after, false, err
	}
	for _, a := range deadLetters {
		done, err := c.retryPart(ctx, a.Part)
		if err != nil {
			return a.Part, false, err
		}
		if !done {
			continue
		}
		if err := c.store.RemoveDeadLetter(ctx, a); err != nil {
			return a.Part, false, err
		}
		progress = true
	}
	if len(deadLetters) == pageSize {
		next = deadLetters[pageSize-1].Part
	}
	return next, progress, nil
}

// RefusedPart is a dead-letter entry. It records that a receiver refused the message about one revision of a part.
type RefusedPart struct {
	Consumer string // the consumer's name
	Part     inspection.ResultID
	Revision uint64
	Error    string
	// Answer is the start of the body of a webhook's answer. Show it only to an admin, because it may echo a token.
	Answer string
	At     time.Time
	// Serial is the part's present serial. Only Outbox.Deliveries sets it.
	Serial string
}
