package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// activationRetry is the pause before a version that failed to load is tried again.
const activationRetry = 30 * time.Second

// Publisher records an activation, as models.Repository.Activate does.
type Publisher func(context.Context, inspection.Activation) (recorded inspection.Activation, changed bool, err error)

// SetPublisher records activations through p instead of the local repository. Call it before Run.
func (c *Catalog) SetPublisher(p Publisher) { c.publish = p }

// Follower returns a function that applies the activations of all nodes. One goroutine calls it periodically; its error
// names the versions that cannot judge here. read returns each model's history, the oldest activation first.
func (c *Catalog) Follower(read func() map[string][]inspection.Activation) func(context.Context) error {
	return activationFollower{
		catalog:  c,
		read:     read,
		attempts: map[string]activationAttempt{},
	}.follow
}

// activationFollower applies activations made on any node.
type activationFollower struct {
	catalog  *Catalog
	read     func() map[string][]inspection.Activation
	attempts map[string]activationAttempt // by model
}

// activationAttempt is the last try to follow an activation.
type activationAttempt struct {
	activation inspection.Activation
	local      *models.Model // this node's copy of the version; nil if it had none
	at         time.Time
	err        error
}

func (f activationFollower) follow(ctx context.Context) error {
	c := f.catalog
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return err
	}
	defer done()
	var errs []error
	// read under the switch lock, so that it includes this node's last activation
	for model, history := range f.read() {
		a := history[len(history)-1]
		last := f.attempts[model]
		local, _ := c.models.Get(model, a.To) // applyActivation reports why there is none
		if !last.activation.Same(a) || last.local != local || last.err != nil && time.Since(last.at) > activationRetry {
			last = activationAttempt{
				activation: a,
				local:      local,
				err:        c.applyActivation(ctx, history),
				at:         time.Now(),
			}
			f.attempts[model] = last
		}
		errs = append(errs, last.err)
	}
	return errors.Join(errs...)
}

// applyActivation applies the last activation of a history. The previous version keeps judging while the new one
// loads. If loading fails, the recipes use their fallback verdict: the old version may have been replaced because it
// misses defects.
func (c *Catalog) applyActivation(ctx context.Context, history []inspection.Activation) error {
	a := history[len(history)-1]
	err := c.models.Adopt(history)
	outdated := slices.DeleteFunc(c.outdatedBindings(inspection.ModelRef{
		Name:    a.Model,
		Version: a.To,
		Digest:  a.Digest,
	}),
		func(r *binding) bool {
			return errors.Is(r.err, errLoading)
		}) // those will load the active version
	if len(outdated) == 0 {
		return err
	}
	if err == nil {
		err = c.loadActive(ctx, a.Model)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	err = fmt.Errorf(
		"%w: %s@%s was activated for all nodes by %s and cannot judge on this one: push it here, or roll back (%s)",
		inspection.ErrNotReady,
		a.Model,
		a.To,
		a.By,
		err.Error(),
	)
	for i, r := range outdated {
		outdated[i] = &binding{candidate: r.candidate, err: err}
	}
	c.installAll(outdated)
	return err
}

func (c *Catalog) loadActive(ctx context.Context, model string) error {
	ref, release, err := c.engine.Hold(ctx, model, "")
	if err != nil {
		return err
	}
	defer release()
	next, err := c.prepareOn(ctx, ref)
	if err != nil {
		c.releaseAll(next)
		return err
	}
	c.installAll(next)
	c.log.Info(
		"model version is active, as on the other nodes",
		"model",
		model,
		"to",
		ref.Version,
		"digest",
		ref.Digest,
	)
	return nil
}
