package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

const (
	// activationKind marks acts whose body is a models.Activation. They are named MODEL/COUNT, so the history stays.
	activationKind = "activation"
	// activationRetry is the pause before a version that failed to load is tried again.
	activationRetry = 30 * time.Second
)

// activations returns the shared history of each model, the oldest activation first.
func (n *Node) activations() map[string][]models.Activation {
	acts := slices.DeleteFunc(slices.Clone(*n.acts.known.Load()), func(a inspection.Act) bool { return a.Kind != activationKind })
	slices.SortFunc(acts, func(a, b inspection.Act) int { return cmp.Compare(a.Count, b.Count) })
	all := map[string][]models.Activation{}
	for _, act := range acts {
		var a models.Activation
		if err := json.Unmarshal(act.Body, &a); err != nil || a.Model == "" { // it activates nothing, so nothing judges
			model, _, _ := strings.Cut(act.Name, "/")
			a = models.Activation{Model: model, At: act.At, By: act.By, Reason: "the database's record cannot be read"}
		}
		all[a.Model] = append(all[a.Model], a)
	}
	return all
}

// publishActivation activates a version for all nodes: first in the database, then in this node's repository.
func (n *Node) publishActivation(ctx context.Context, a models.Activation) (_ models.Activation, changed bool, _ error) {
	repo := n.catalog.models
	to, err := repo.Get(a.Model, a.To)
	if err == nil {
		err = n.exchangeActs(ctx)
	}
	if err != nil {
		return a, false, err
	}
	a.Digest, a.At = to.Ref.Digest, time.Now().UTC().Truncate(time.Microsecond)
	history := n.activations()[a.Model]
	if len(history) > 0 {
		last := history[len(history)-1]
		if last.To == a.To && last.Digest == a.Digest {
			return last, false, repo.Adopt(history)
		}
		a.From, a.FromDigest = last.To, last.Digest
	} else if from, err := repo.Get(a.Model, ""); err == nil {
		a.From, a.FromDigest = from.Ref.Version, from.Ref.Digest
	}
	if n.peers != nil && a.Act != models.ActRollback { // the way back from a bad version waits for nobody
		if lacking := n.peers.Lacking(ctx, to.Ref); len(lacking) > 0 {
			return a, false, fmt.Errorf("%w: %s@%s with these files is not on node %s, whose lines would stop: push it there first",
				inspection.ErrRefused, a.Model, a.To, strings.Join(lacking, ", "))
		}
	}
	body, err := json.Marshal(a)
	if err != nil {
		return a, false, err
	}
	count := len(history) + 1
	kept, err := n.store.RecordActs(ctx, inspection.Act{
		Kind: activationKind, Name: fmt.Sprintf("%s/%d", a.Model, count), Count: count, By: a.By, At: a.At, Body: body,
	})
	if err != nil {
		return a, false, err
	}
	if len(kept) == 0 {
		return a, false, fmt.Errorf("%w: somebody else activated a version at the same time: see 'assay models'", inspection.ErrRefused)
	}
	n.acts.syncing.Lock()
	n.remember(kept)
	n.acts.syncing.Unlock()
	if err := repo.Adopt(append(history, a)); err != nil { // it holds all the same, and the follower tries again
		n.log.Error("an activation is in the database and not on this node's disk", "model", a.Model, "error", err)
	}
	return a, true, nil
}

// activationFollower brings versions into force that were activated at any node.
type activationFollower struct {
	catalog  *catalog
	read     func() map[string][]models.Activation
	attempts map[string]activationAttempt // by model
}

// activationAttempt is the last try to follow an activation.
type activationAttempt struct {
	of    models.Activation
	local *models.Model // what this node had under the version's number; nil: nothing
	at    time.Time
	err   error
}

func (f activationFollower) follow(ctx context.Context) error {
	c := f.catalog
	done, err := c.begin(ctx)
	if err != nil {
		return err
	}
	defer done()
	var errs []error
	for model, history := range f.read() { // read after begin, so that it has this node's own last activation
		a, last := history[len(history)-1], f.attempts[model]
		local, _ := c.models.Get(model, a.To) // obey reports why there is none
		if !last.of.Same(a) || last.local != local || last.err != nil && time.Since(last.at) > activationRetry {
			last = activationAttempt{of: a, local: local, err: c.obey(ctx, history), at: time.Now()}
			f.attempts[model] = last
		}
		errs = append(errs, last.err)
	}
	return errors.Join(errs...)
}

// obey brings the last activation of a history into force. The version before judges while the new one loads. If that
// fails, the recipes answer by their fallback: the old version may have been replaced because it misses defects.
func (c *catalog) obey(ctx context.Context, history []models.Activation) error {
	a := history[len(history)-1]
	err := c.models.Adopt(history)
	behind := slices.DeleteFunc(c.follow(inspection.ModelRef{Name: a.Model, Version: a.To, Digest: a.Digest}),
		func(r *ruling) bool { return errors.Is(r.err, errLoading) }) // those will load the active version
	if len(behind) == 0 {
		return err
	}
	if err == nil {
		err = c.loadActive(ctx, a.Model)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	err = fmt.Errorf("%w: %s@%s was activated for all nodes by %s and cannot judge on this one: push it here, or roll back (%s)",
		inspection.ErrNotReady, a.Model, a.To, a.By, err.Error())
	for i, r := range behind {
		behind[i] = &ruling{candidate: r.candidate, err: err}
	}
	c.adoptAll(behind)
	return err
}

func (c *catalog) loadActive(ctx context.Context, model string) error {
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
	c.adoptAll(next)
	c.log.Info("model version is active, as on the other nodes", "model", model, "to", ref.Version, "digest", ref.Digest)
	return nil
}
