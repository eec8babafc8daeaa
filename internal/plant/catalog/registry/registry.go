package registry

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/models"
)

// Deps are the dependencies of a Registry.
type Deps struct {
	Node   string
	Plant  *revisions.Log
	Store  *models.Store      // the node's copies
	Found  *models.Repository // models.dir and the bundled models
	Peers  Peers              // nil: the node is not in a cluster. New does not call it
	Bucket Bucket             // nil: none is configured
	Log    *slog.Logger
}

// Registry is a node's view of the plant's model versions. It is safe for concurrent use.
type Registry struct {
	deps  Deps
	repo  *models.Repository
	found []models.Entry // of deps.Found, checked

	fetching chan struct{} // semaphore: one version is fetched at a time
	// keeping is held while files are in the store whose revision is not yet in the log, and while files are deleted.
	keeping sync.Mutex

	changed syncutil.Broadcast // of the repository
	damaged syncutil.Broadcast // a local copy needs repair

	mu          sync.Mutex
	local       map[inspection.ModelRef]localCopy
	entries     []models.Entry  // as last published
	addonStored map[string]bool // by ID, as last published
	submitFault error           // why found versions are not in the database yet
	bucketFault error
}

// localCopy is what this node has of a version.
type localCopy struct {
	model  *models.Model // nil: it cannot be loaded
	addon  bool          // the store has the files of an add-on, which has no model
	files  []models.FileInfo
	broken error // the files are intact, but this program cannot read them
	fault  error // why the store has no intact copy; the node keeps trying
}

// canSend reports whether the node can give the files to a peer or to the bucket.
func (c localCopy) canSend() bool { return c.model != nil || c.addon }

// New submits the found versions that the plant lacks, and reads the versions that are on this node. Run fetches the
// others.
func New(ctx context.Context, deps Deps) (*Registry, error) {
	repo, err := models.Open()
	if err != nil {
		return nil, err
	}
	r := &Registry{
		deps:     deps,
		repo:     repo,
		fetching: make(chan struct{}, 1),
		local:    map[inspection.ModelRef]localCopy{},
	}
	r.found = r.checkFound()
	r.submitFound(ctx)
	for _, v := range append(r.versions(), r.addons()...) {
		if sources := r.foundSources(v); !r.load(v) && len(sources) > 0 {
			_ = r.fetch(ctx, v, sources) // Run tries again, and Warnings has the error
		}
	}
	r.Refresh()
	return r, nil
}

// Repository returns the plant's versions, with the models of those that are on this node. It follows the plant.
func (r *Registry) Repository() *models.Repository { return r.repo }

// Changed returns a channel that is closed when a version has been added, removed or activated, or has arrived. Take it
// before reading.
func (r *Registry) Changed() <-chan struct{} { return r.changed.Next() }

// Run follows the plant until ctx ends: it fetches versions, uploads them to the bucket, and deletes removed ones.
func (r *Registry) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { r.runFetcher(ctx) })
	work.Go(func() { r.runKeeper(ctx) })
	for {
		changed := r.deps.Plant.Changed()
		r.Refresh()
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// Sync brings the repository up to date with the database. The error wraps inspection.ErrNotReady if that is away.
func (r *Registry) Sync(ctx context.Context) error {
	err := r.deps.Plant.Sync(ctx)
	r.Refresh()
	return err
}

// Refresh publishes the plant's versions, as far as this node has them.
func (r *Registry) Refresh() {
	r.mu.Lock()
	defer r.mu.Unlock()
	var entries []models.Entry
	wanted := map[inspection.ModelRef]bool{}
	for _, v := range r.versions() {
		wanted[v.ref()] = true
		entries = append(entries, r.entry(v.ref()))
	}
	entries = append(entries, r.unsubmittedEntries()...)
	addonStored := map[string]bool{}
	for _, v := range r.addons() {
		wanted[v.ref()] = true
		addonStored[v.Name] = r.local[v.ref()].addon
	}
	maps.DeleteFunc(r.local, func(ref inspection.ModelRef, _ localCopy) bool {
		return !wanted[ref]
	})
	r.repo.Replace(entries)
	sameEntry := func(a, b models.Entry) bool {
		return a.Ref() == b.Ref() && a.Active == b.Active && a.Model == b.Model
	}
	if !slices.EqualFunc(entries, r.entries, sameEntry) || !maps.Equal(addonStored, r.addonStored) {
		r.changed.Notify()
	}
	r.entries = entries
	r.addonStored = addonStored
}

// entry describes one of the plant's versions. mu is held.
func (r *Registry) entry(ref inspection.ModelRef) models.Entry {
	local := r.local[ref]
	active := r.Active(ref.Name)
	e := models.Entry{
		Name:    ref.Name,
		Version: ref.Version,
		Digest:  ref.Digest,
		Active:  active.To == ref.Version && active.Digest == ref.Digest,
		Note:    r.foundNote(ref, active),
		Model:   local.model,
		Err:     local.broken,
	}
	if local.fault != nil {
		e.Note = local.fault.Error()
	}
	if e.Model == nil && e.Err == nil {
		e.Err = models.ErrFetching
	}
	return e
}

// Warnings says which versions are missing here or in the bucket, and which found files are not used, each with its
// remedy.
func (r *Registry) Warnings() (warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		switch local := r.local[e.Ref()]; {
		case local.broken != nil:
			warnings = append(
				warnings,
				fmt.Sprintf("model %s@%s cannot be read by this release, so upgrade the node: %v",
					e.Name, e.Version, local.broken),
			)
		case local.fault != nil && local.model == nil:
			warnings = append(warnings, fmt.Sprintf("model %s@%s is not on this node, which keeps trying: %v",
				e.Name, e.Version, local.fault))
		case local.fault != nil:
			warnings = append(warnings, fmt.Sprintf(
				"model %s@%s has no intact copy in this node's data directory, and the node keeps trying: %v",
				e.Name, e.Version, local.fault))
		}
	}
	for _, fault := range []error{r.submitFault, r.bucketFault} {
		if fault != nil {
			warnings = append(warnings, fault.Error())
		}
	}
	return slices.Concat(warnings, r.addonWarnings(), r.foundWarnings())
}
