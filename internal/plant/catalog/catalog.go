package catalog

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
)

// Engine makes a recipe's model ready. inference.Engine implements it.
type Engine interface {
	// Prepare loads and warms the model that the recipe names, and pins it for this recipe until Release.
	Prepare(ctx context.Context, r *inspection.Recipe) (inspection.ModelRef, error)
	// PrepareOn is like Prepare, but uses the given model version. For a recipe with several models, join the versions
	// with inspection.ModelSeparator. An empty version means the version that the recipe selects.
	PrepareOn(ctx context.Context, r *inspection.Recipe, version string) (inspection.ModelRef, error)
	// Retain loads, warms up and checks a model version independently of any recipe. The version stays loaded until the
	// caller calls the returned function, which it must do exactly once.
	Retain(ctx context.Context, name, version string) (ref inspection.ModelRef, release func(), err error)
	Release(r *inspection.Recipe, m inspection.ModelRef)
	Models() []inference.Status
	Memory(r *inspection.Recipe, m inspection.ModelRef) inspection.MemoryCost
	// Profile returns a model's measured speed and the execution plan chosen from it. The model is measured first if it
	// has no plan yet, or if `again` is true.
	Profile(ctx context.Context, name, version string, again bool) (device.Profile, error)
}

// retireDelay is how long a replaced recipe revision stays loaded in the engine. The delay is for frames that were
// already assigned to the old revision but have not reached the engine yet.
const retireDelay = 10 * time.Second

// Config says where a node's recipe files are, and which recipes it keeps loaded.
type Config struct {
	Node   string // Node is the node's name. It is recorded as the author of changes that come from recipe files.
	Dir    string // the folder of recipe files, if any
	Memory Memory
}

// Catalog maps each recipe name to its active revision and model version. It stops handing out a revision as soon as
// the node learns of a newer one.
//
// One goroutine calls Run. All other methods are safe for concurrent use.
type Catalog struct {
	cfg         Config
	engine      Engine
	models      *models.Repository
	store       draftservice.SQLStore
	plant       *revisions.Log
	folder      *recipe.Folder // folder is nil if no recipe directory is configured.
	retireDelay time.Duration
	recentUse   time.Duration
	log         *slog.Logger
	versions    *Versions // versions is set by NewVersions. If it is nil, model versions never change.
	// gate tests each recipe or model change before it goes into production. If gate is nil, every change is allowed.
	gate Gate
	// rollbackCheck tries the rollbacks that skip the gate. It may be nil.
	rollbackCheck RollbackCheck
	// rejectNotes says what a change of a taught model does to the verdict FAIL. It may be nil.
	rejectNotes func(draft.Effect) []inspection.Problem
	// releaseConditions is the cache for conditionsOf. It maps a recipe revision's digest to its *releaseConditions.
	releaseConditions sync.Map

	wg        sync.WaitGroup // wg tracks the background goroutines.
	firstScan chan struct{}  // firstScan is closed once Run has first read the recipes.
	// switchLock is a semaphore that is held while a recipe's model is being loaded. At shutdown, Run acquires it and
	// never releases it.
	switchLock chan struct{}
	done       chan struct{} // closed when Run ends
	sizes      imageSizes
	// modelsChanged is notified when recipes that failed to load should be retried.
	modelsChanged syncutil.Broadcast
	needed        syncutil.Broadcast       // notified when a frame is waiting for its recipe
	lastUse       sync.Map                 // maps recipe names to the time.Time of their last use
	keptUntil     sync.Map                 // maps recipe names to the time.Time before which they must not be unloaded
	lastRecipe    sync.Map                 // maps an inspection.CameraName to the recipe name of the camera's last frame
	own           atomic.Pointer[[]string] // own is the result of OwnRecipes.
	overLimit     atomic.Bool              // memory is over the limit, and no recipe can be unloaded

	mu      sync.RWMutex
	changed syncutil.Broadcast
	// active maps each recipe name to its active revision and model. Entries are replaced, never modified.
	active map[string]*recipeEntry
	// pending contains recipes that have been read from a file but not yet saved to the database. They cannot be used
	// yet, so a frame for such a recipe waits or gets the recipe's fallback verdict.
	pending map[string]*recipeEntry
	files   map[string]fileStatus // keyed by file name
	// unsubmitted is the set of recipes that must not be loaded yet, because their file has not been compared with the
	// database since startup. Somebody may have tightened the file's rules while the node was off.
	unsubmitted map[string]bool
	scanned     bool  // scanned is true once Run has first read the recipes.
	startupDone bool  // every recipe has been loaded once or has failed
	stopped     bool  // Run has ended
	scanErr     error // scanErr is the error from the last scan of the recipe directory.
}

// recipeEntry is the catalog's entry for one recipe. It contains the recipe's revision, and either the loaded model
// version or the reason why the recipe is not ready.
type recipeEntry struct {
	candidate
	model inspection.ModelRef
	err   error // nil if the recipe is ready
	// replacesLoaded is true if the recipe's previous entry was loaded. Loading this entry then needs no further room,
	// because the previous entry's memory is about to be freed.
	replacesLoaded bool
}

// candidate is a revision together with its parsed recipe.
type candidate struct {
	recipe   *inspection.Recipe
	revision inspection.ConfigRevision
}

// serves reports whether `entry` is up to date with the recipe's active revision. A nil `entry` is up to date if the
// recipe is retired or unknown.
func (entry *recipeEntry) serves(active inspection.ConfigRevision) bool {
	if entry == nil {
		return active.Number == 0 || recipe.IsRetirement(active)
	}
	return entry.revision.Number == active.Number && entry.revision.Digest == active.Digest
}

// New returns a catalog of the plant's recipes, which Run loads.
func New(
	cfg Config,
	engine Engine,
	repo *models.Repository,
	st *store.Store,
	plant *revisions.Log,
	log *slog.Logger,
) *Catalog {
	c := &Catalog{
		cfg:         cfg,
		engine:      engine,
		models:      repo,
		store:       draftservice.SQLStore{Store: st},
		plant:       plant,
		retireDelay: retireDelay,
		recentUse:   recentUse,
		log:         log,
		firstScan:   make(chan struct{}),
		switchLock:  make(chan struct{}, 1),
		done:        make(chan struct{}),
		active:      map[string]*recipeEntry{},
		unsubmitted: map[string]bool{},
	}
	if cfg.Dir != "" {
		c.folder = recipe.NewFolder(cfg.Dir)
	}
	return c
}

// Run keeps the active recipes loaded, and submits changed recipe files as new revisions, until ctx ends. It scans the
// recipe directory at the given interval, or only at the start if the interval is 0. Call Run only once.
func (c *Catalog) Run(ctx context.Context, interval time.Duration) {
	defer c.shutdown()
	defer c.failLoading()
	if c.folder != nil {
		c.scan()
	}
	c.register(ctx)
	c.mu.Lock()
	c.scanned = true
	c.notifyChanged()
	c.mu.Unlock()
	close(c.firstScan)

	var loops sync.WaitGroup
	defer loops.Wait()
	loops.Go(func() { c.followRevisions(ctx) })
	loops.Go(func() { c.loadRecipes(ctx) })
	if c.folder != nil {
		loops.Go(func() { c.followFiles(ctx, interval) })
	}
}

// ModelsChanged makes the catalog immediately retry every recipe that is not ready. Call it when a model version has
// arrived.
func (c *Catalog) ModelsChanged() { c.modelsChanged.Notify() }

// Scanned returns a channel that is closed once Run has first read the recipes. From then on a frame can find its
// recipe, although the model may still be loading.
func (c *Catalog) Scanned() <-chan struct{} { return c.firstScan }

// Resolve implements server.Catalog. It checks the revision log on every call, so that a frame is never assigned to a
// revision that has been replaced.
func (c *Catalog) Resolve(name string) (*inspection.Recipe, inspection.ModelRef, error) {
	active := c.plant.Active(inspection.RevisionRecipe, name)
	c.mu.RLock()
	defer c.mu.RUnlock()
	entry := c.entryOf(name)
	switch {
	case recipe.IsRetirement(active):
		return nil, inspection.ModelRef{}, retiredError(active)
	case active.Number != 0 && (entry == nil || entry.revision.Number <= active.Number && !entry.serves(active)):
		// The catalog has not caught up with the new revision yet, so report the recipe as loading.
		entry = &recipeEntry{err: errLoading}
		entry.candidate, _ = parseRevision(active)
		if c.stopped {
			entry.err = errStopped
		}
	case entry == nil:
		return nil, inspection.ModelRef{}, c.unknownRecipeError(name)
	}
	if entry.err != nil {
		return entry.recipe, entry.model, fmt.Errorf("recipe %q: %w", name, entry.err)
	}
	return entry.recipe, entry.model, nil
}

// entryOf returns a recipe's entry in c.active, or else in c.pending, or nil. The caller must hold mu.
func (c *Catalog) entryOf(name string) *recipeEntry {
	return cmp.Or(c.active[name], c.pending[name])
}

// names returns the sorted names of all active and pending recipes. mu must be held.
func (c *Catalog) names() []string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(c.active)), maps.Keys(c.pending))
	slices.Sort(names)
	return slices.Compact(names)
}

// unknownRecipeError returns ErrUnknownRecipe with the known names. mu must be held.
func (c *Catalog) unknownRecipeError(name string) error {
	names := c.names()
	have := fmt.Sprintf("%q", names)
	switch {
	case len(names) == 0:
		have = "none yet; " + howToAdd
	case len(names) > 10:
		have = fmt.Sprintf("%q and %d more", names[:10], len(names)-10)
	}
	return fmt.Errorf("%w %q: this node has %s", inspection.ErrUnknownRecipe, name, have)
}

const howToAdd = "teach a product on the node's page, put a file into recipes.dir, or use 'assay recipes apply'"
