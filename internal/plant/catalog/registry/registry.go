package registry

import (
	"context"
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
	Store  *models.Store      // this node's copies of the model files
	Found  *models.Repository // Found contains the models in models.dir and the models bundled with Assay.
	Peers  Peers              // Peers is nil if the node is not in a cluster. New does not call its methods.
	Bucket Bucket             // nil if no bucket is configured
	Log    *slog.Logger
}

// Registry is a node's view of the plant's model versions. It is safe for concurrent use.
type Registry struct {
	deps Deps
	repo *models.Repository
	// found lists the model versions that are bundled or in models.dir, as validated by checkFound.
	found []models.Entry

	fetching chan struct{} // semaphore: one version is fetched at a time
	// keeping serialises committing an upload with deleting files. Without the lock, uploaded files could be deleted
	// before their model version is in the revision log.
	keeping sync.Mutex

	changed syncutil.Broadcast // notified when repo changes
	damaged syncutil.Broadcast // notified when a local copy needs repair

	mu          sync.Mutex
	local       map[inspection.ModelRef]localCopy
	entries     []models.Entry  // the entries as of the last Refresh
	addonStored map[string]bool // whether each add-on was on this node at the last Refresh
	// submitFault is the error from the last attempt to register the models that are bundled or in models.dir.
	submitFault error
	bucketFault error
}

// localCopy is the state of this node's copy of a model version.
type localCopy struct {
	model *models.Model // nil if the model cannot be loaded
	// addon is true if the stored files are an add-on, a pretrained model without a manifest. The field `model` is then
	// nil.
	addon  bool
	files  []models.FileInfo
	broken error // broken is set if the model's files are intact, but this build of Assay cannot read them.
	// fault says why this node lacks an intact copy of the model's files. The node keeps trying to fetch them.
	fault error
}

// canSend reports whether this copy of a model's files is fit to be sent to another node or to the S3 bucket.
func (c localCopy) canSend() bool { return c.model != nil || c.addon }

// New returns a registry that contains the model versions already on this node. It also registers in the database any
// new versions that are bundled or in models.dir. Run fetches the remaining versions.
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
			_ = r.fetch(ctx, v, sources) // Ignore the error here. Run will retry, and Warnings reports the failure.
		}
	}
	r.Refresh()
	return r, nil
}

// Repository returns a repository that is kept up to date with the plant's model versions. Only the versions whose
// files are on this node can be loaded.
func (r *Registry) Repository() *models.Repository { return r.repo }

// Changed returns a channel that is closed when a version is added, removed, activated or fetched. Call it before
// reading the state, so that no change is missed.
func (r *Registry) Changed() <-chan struct{} { return r.changed.Next() }

// Run keeps this node in sync with the plant until ctx ends. It fetches new versions, uploads them to the bucket, and
// deletes removed versions.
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

// Sync updates this node's model repository from the database. The error wraps inspection.ErrNotReady if the database
// is unreachable.
func (r *Registry) Sync(ctx context.Context) error {
	err := r.deps.Plant.Sync(ctx)
	r.Refresh()
	return err
}

// Refresh updates the model repository to match the revision log and the model files on this node. It wakes any waiters
// if something has changed.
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

// entry builds the repository's entry for a model version. The caller must hold mu.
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

// Warnings describes problems with model files, and how to fix them. It covers versions that are missing from this node
// or from the S3 bucket, and unused folders in models.dir.
func (r *Registry) Warnings() (warnings []inspection.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		switch local := r.local[e.Ref()]; {
		case local.broken != nil:
			warnings = append(
				warnings,
				inspection.Problemf("MODEL_TOO_NEW",
					"model %s@%s cannot be read by this version of Assay, so upgrade the node: %v",
					e.Name, e.Version, local.broken).
					With("model", e.Name),
			)
		case local.fault != nil && local.model == nil:
			warnings = append(warnings, inspection.Problemf("MODEL_NOT_FETCHED",
				"model %s@%s is not on this node, which keeps trying: %v",
				e.Name, e.Version, local.fault).
				With("model", e.Name))
		case local.fault != nil:
			warnings = append(warnings, inspection.Problemf(
				"MODEL_COPY_DAMAGED",
				"model %s@%s has no intact copy in this node's data directory, and the node keeps trying: %v",
				e.Name, e.Version, local.fault).
				With("model", e.Name))
		}
	}
	for _, fault := range []error{r.submitFault, r.bucketFault} {
		if fault != nil {
			warnings = append(warnings, inspection.Problemf("MODELS_NOT_SHARED", "%v", fault))
		}
	}
	return slices.Concat(warnings, r.addonWarnings(), r.foundWarnings())
}
