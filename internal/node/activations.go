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
)

// activationKind marks shared records whose body is an inspection.Activation. They are named MODEL/COUNT, so the
// history stays.
const activationKind = "activation"

// activations returns the shared history of each model, the oldest activation first.
func (n *Node) activations() map[string][]inspection.Activation {
	records := slices.DeleteFunc(
		slices.Clone(*n.shared.known.Load()),
		func(a inspection.SharedRecord) bool { return a.Kind != activationKind },
	)
	slices.SortFunc(records, func(a, b inspection.SharedRecord) int {
		return cmp.Compare(a.Count, b.Count)
	})
	all := map[string][]inspection.Activation{}
	for _, record := range records {
		var a inspection.Activation
		// an unreadable entry leaves no version active
		if err := json.Unmarshal(record.Body, &a); err != nil || a.Model == "" {
			model, _, _ := strings.Cut(record.Name, "/")
			a = inspection.Activation{
				Model:  model,
				At:     record.At,
				By:     record.By,
				Reason: "the database's record cannot be read",
			}
		}
		all[a.Model] = append(all[a.Model], a)
	}
	return all
}

// publishActivation activates a version for all nodes: first in the database, then in this node's repository.
func (n *Node) publishActivation(
	ctx context.Context,
	a inspection.Activation,
) (_ inspection.Activation, changed bool, _ error) {
	repo := n.models
	to, err := repo.Get(a.Model, a.To)
	if err == nil {
		err = n.syncSharedRecords(ctx)
	}
	if err != nil {
		return a, false, err
	}
	a.Digest = to.Ref.Digest
	a.At = time.Now().UTC().Truncate(time.Microsecond)
	history := n.activations()[a.Model]
	if len(history) > 0 {
		last := history[len(history)-1]
		if last.To == a.To && last.Digest == a.Digest {
			return last, false, repo.Adopt(history)
		}
		a.From = last.To
		a.FromDigest = last.Digest
	} else if from, err := repo.Get(a.Model, ""); err == nil {
		a.From = from.Ref.Version
		a.FromDigest = from.Ref.Digest
	}
	body, err := json.Marshal(a)
	if err != nil {
		return a, false, err
	}
	count := len(history) + 1
	saved, err := n.store.SaveSharedRecords(ctx, inspection.SharedRecord{
		Kind:  activationKind,
		Name:  fmt.Sprintf("%s/%d", a.Model, count),
		Count: count,
		By:    a.By,
		At:    a.At,
		Body:  body,
	})
	if err != nil {
		return a, false, err
	}
	if len(saved) == 0 {
		return a, false, fmt.Errorf(
			"%w: somebody else activated a version at the same time: see 'assay models'",
			inspection.ErrRefused,
		)
	}
	n.shared.syncing.Lock()
	n.mergeSharedRecords(saved)
	n.shared.syncing.Unlock()
	if err := repo.Adopt(append(history, a)); err != nil { // the activation is valid anyway, and the follower retries
		n.log.Error("an activation is in the database and not on this node's disk", "model", a.Model, "error", err)
	}
	return a, true, nil
}
