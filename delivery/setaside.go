package delivery

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// retryEvery is the pause between two pages of set-aside parts of which none was taken, in units of Webhook.Pause.
const retryEvery = 30

// current returns a part as it is now: a late retry must not say PASS of a part that has failed or was replaced since.
// A part is obsolete when it has joined another one, or when its verdict no longer passes the filter.
func (c *consumer) current(ctx context.Context, id inspection.ResultID) (p inspection.Part, obsolete bool, err error) {
	p, err = c.store.Part(ctx, id)
	if errors.Is(err, inspection.ErrNotFound) {
		return p, true, nil
	}
	if err != nil {
		return p, false, err
	}
	filtered := len(c.Filter.Verdicts) > 0 && !slices.Contains(c.Filter.Verdicts, p.Verdict)
	return p, p.ID != id || len(p.Views) == 0 || filtered, nil
}

// retrySetAside goes round the parts that are set aside until ctx ends. It runs beside the delivery of new parts, which
// a request that hangs would hold up.
func (c *consumer) retrySetAside(ctx context.Context) {
	var after inspection.ResultID
	for ctx.Err() == nil {
		next, progress, err := c.retryPage(ctx, after)
		if err != nil && ctx.Err() == nil {
			c.log.Error("set-aside parts cannot be read for a webhook: it is tried again", "error", err)
		}
		if after = next; !progress {
			pause(ctx, retryEvery*cmp.Or(c.Pause, firstTry))
		}
	}
}

// retryPage tries the next set-aside parts once. next is empty after the last of them.
func (c *consumer) retryPage(ctx context.Context, after inspection.ResultID) (next inspection.ResultID, progress bool, err error) {
	asides, err := c.store.SetAsideAfter(ctx, c.Name, after, page)
	if err != nil {
		return after, false, err
	}
	for _, a := range asides {
		p, obsolete, err := c.current(ctx, a.Part)
		if err != nil {
			return a.Part, false, err
		}
		if !obsolete && c.post(ctx, p) != nil {
			continue
		}
		if err := c.store.ClearSetAside(ctx, a); err != nil {
			return a.Part, false, err
		}
		progress = true
	}
	if len(asides) == page {
		next = asides[page-1].Part
	}
	return next, progress, nil
}
