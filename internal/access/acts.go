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

// actTable holds the latest version of each record of one kind.
type actTable struct {
	kind  string
	store Store
	apply func(inspection.SharedRecord) // called serially for each new version

	writeMu sync.Mutex // serialises changes, from the read until the write is durable

	mu   sync.Mutex
	acts map[string]inspection.SharedRecord // by name
}

// load applies acts that are already stored.
func (r *actTable) load(acts []inspection.SharedRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, a := range acts {
		if r.isNewer(a) {
			r.acts[a.Name] = a
			r.apply(a)
		}
	}
}

// isNewer reports whether an act is of this kind and supersedes what is known. mu is held.
func (r *actTable) isNewer(a inspection.SharedRecord) bool {
	existing, ok := r.acts[a.Name]
	return a.Kind == r.kind && (!ok || a.Supersedes(existing))
}

func (r *actTable) all() []inspection.SharedRecord {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Collect(maps.Values(r.acts))
}

// record stores and applies a new version of a record. The caller holds writeMu.
func (r *actTable) record(ctx context.Context, by, name string, what any) error {
	body, err := json.Marshal(what)
	if err != nil {
		return fmt.Errorf("write %s %s: %w", r.kind, name, err)
	}
	stored, err := r.store.SharedRecords(ctx)
	if err != nil {
		return fmt.Errorf("read %s %s: %w", r.kind, name, err)
	}
	r.mu.Lock()
	count := r.acts[name].Count + 1
	stale := slices.ContainsFunc(stored, func(a inspection.SharedRecord) bool {
		return a.Name == name && r.isNewer(a)
	})
	r.mu.Unlock()
	if stale { // do not overwrite a change by another node that this one has not seen
		r.load(stored)
		return r.conflict(name)
	}
	kept, err := r.store.SaveSharedRecords(
		ctx,
		inspection.SharedRecord{
			Kind:  r.kind,
			Name:  name,
			Count: count,
			By:    by,
			At:    now(),
			Body:  body,
		},
	)
	if err != nil {
		return fmt.Errorf("record %s %s: %w", r.kind, name, err)
	}
	if len(kept) == 0 {
		return r.conflict(name)
	}
	r.load(kept)
	return nil
}

func (r *actTable) conflict(name string) error {
	return fmt.Errorf(
		"%w: somebody else changed %s %s at the same time: check its current state",
		inspection.ErrRefused,
		r.kind,
		name,
	)
}

// merge applies acts that other nodes recorded.
func (r *actTable) merge(acts []inspection.SharedRecord) {
	r.writeMu.Lock()
	defer r.writeMu.Unlock()
	r.load(acts)
}

// now returns the current time at the database's precision.
func now() time.Time { return time.Now().UTC().Truncate(time.Microsecond) }
