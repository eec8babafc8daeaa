package access

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// register keeps the last act of each thing of one kind, and puts it in force.
type register struct {
	kind   string
	ledger Ledger
	enter  func(inspection.Act) // called for each act that supersedes what was there, one after another

	deciding sync.Mutex // one decision after another, from what it is based on until it is on disk

	mu   sync.Mutex
	acts map[string]inspection.Act // by name
}

// take puts acts that are on disk in force.
func (r *register) take(acts []inspection.Act) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range acts {
		if r.isNews(a) {
			r.acts[a.Name] = a
			r.enter(a)
		}
	}
}

// isNews reports whether an act is of this kind and supersedes what is known. mu is held.
func (r *register) isNews(a inspection.Act) bool {
	there, ok := r.acts[a.Name]
	return a.Kind == r.kind && (!ok || a.Supersedes(there))
}

func (r *register) all() []inspection.Act {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.acts))
}

// decide records what somebody decided about a thing, and puts it in force. deciding is held.
func (r *register) decide(ctx context.Context, by, name string, what any) error {
	body, err := json.Marshal(what)
	if err != nil {
		return fmt.Errorf("write %s %s: %w", r.kind, name, err)
	}
	stored, err := r.ledger.Acts(ctx)
	if err != nil {
		return fmt.Errorf("read %s %s: %w", r.kind, name, err)
	}
	r.mu.Lock()
	count := r.acts[name].Count + 1
	stale := slices.ContainsFunc(stored, func(a inspection.Act) bool { return a.Name == name && r.isNews(a) })
	r.mu.Unlock()
	if stale { // a decision made without knowledge of another node's must not replace it
		r.take(stored)
		return r.conflict(name)
	}
	kept, err := r.ledger.RecordActs(ctx, inspection.Act{Kind: r.kind, Name: name, Count: count, By: by, At: now(), Body: body})
	if err != nil {
		return fmt.Errorf("record %s %s: %w", r.kind, name, err)
	}
	if len(kept) == 0 {
		return r.conflict(name)
	}
	r.take(kept)
	return nil
}

func (r *register) conflict(name string) error {
	return fmt.Errorf("%w: somebody else changed %s %s at the same time: look how it is now", inspection.ErrRefused, r.kind, name)
}

// learn puts acts in force that other nodes recorded.
func (r *register) learn(acts []inspection.Act) {
	r.deciding.Lock()
	defer r.deciding.Unlock()
	r.take(acts)
}

// now is a time as it is kept.
func now() time.Time { return time.Now().UTC().Truncate(time.Microsecond) }
