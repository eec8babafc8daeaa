package node

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// activationKind marks acts whose body is a models.Activation. They are named MODEL/COUNT, so the history stays.
const activationKind = "activation"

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
	repo := n.models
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
