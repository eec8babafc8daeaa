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
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft/draftservice"
	"github.com/assay-vision/assay/internal/plant/revisions"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
)

// Engine makes a recipe's model ready. inference.Engine implements it.
type Engine interface {
	// Prepare loads and warms the model that the recipe names, and pins it for this recipe until Release.
	Prepare(ctx context.Context, r *inspection.Recipe) (inspection.ModelRef, error)
	// PrepareOn is Prepare with another version of the model than the one that the recipe names now. For
	// several models, version is joined as in inspection.ModelRef; an empty one is the recipe's.
	PrepareOn(ctx context.Context, r *inspection.Recipe, version string) (inspection.ModelRef, error)
	// Retain loads, warms and checks a version for no recipe, and keeps it until release is called, once.
	Retain(ctx context.Context, name, version string) (ref inspection.ModelRef, release func(), err error)
	Release(r *inspection.Recipe, m inspection.ModelRef)
	Models() []inference.Status
	Memory(r *inspection.Recipe, m inspection.ModelRef) inspection.MemoryCost
	// Profile returns a model's plan. It profiles the model if there is none, or on request.
	Profile(ctx context.Context, name, version string, again bool) (inference.Profile, error)
}

// retireDelay is how long a replaced revision stays prepared. A frame that was resolved to it may still be in
// deduplication, and must find it in the engine afterwards.
const retireDelay = 10 * time.Second

// Config says where a node's recipe files are, and which recipes it keeps loaded.
type Config struct {
	Node   string // its name, the author of what its files submit
	Dir    string // empty: it has none
	Memory Memory
}

// Catalog maps each recipe name to the plant's active revision and a model version. Once the node knows of a revision,
// no earlier one gets another frame.
//
// One goroutine calls Run. All other methods are safe for concurrent use.
type Catalog struct {
	cfg         Config
	engine      Engine
	models      *models.Repository
	store       draftservice.SQLStore
	plant       *revisions.Log
	folder      *recipe.Folder // nil: no directory of recipes is configured
	retireDelay time.Duration
	recentUse   time.Duration
	log         *slog.Logger
	versions    *Versions // set by NewVersions; nil: models do not change
	gate        Gate      // see SetGate; nil: every change passes
	learner     Learner   // see SetLearner; nil: no version brings thresholds
	terms       sync.Map  // *releaseTerms by the digest of a revision

	wg        sync.WaitGroup // background goroutines, such as those of retire
	firstScan chan struct{}  // closed when the recipes are known
	// switchLock is a semaphore held while a model is loaded for a binding, and for ever after Run ends.
	switchLock chan struct{}
	done       chan struct{} // closed when Run ends
	sizes      imageSizes
	// modelsChanged tells that a recipe that could not judge may do so now.
	modelsChanged syncutil.Broadcast
	needed        syncutil.Broadcast // a frame waits for its recipe
	lastUse       sync.Map           // time.Time by the name of a recipe
	overLimit     atomic.Bool        // and no recipe can be unloaded

	mu      sync.RWMutex
	changed syncutil.Broadcast
	active  map[string]*binding // bindings are immutable
	// pending are the recipes that only a file of this node defines, until the plant accepts them. They are never ready,
	// but their frames can wait for the model, and get their fallback.
	pending map[string]*binding
	files   map[string]fileStatus // by file name
	// unsubmitted names the recipes whose file may have been edited while the node was off. They are loaded only after
	// it was submitted, because the edit may be stricter.
	unsubmitted map[string]bool
	scanned     bool  // the recipes are known
	startupDone bool  // each of them has been loaded once, or has failed
	stopped     bool  // Run has ended
	scanErr     error // error of the last scan
}

// binding is a recipe revision with the model version that judges for it, or the reason why none does.
type binding struct {
	candidate
	model inspection.ModelRef
	err   error // nil: ready
}

// candidate is a revision and the recipe in it.
type candidate struct {
	recipe   *inspection.Recipe
	revision inspection.Revision
}

// serves reports whether b is the binding for an active revision. That of a retired or unknown recipe is nil.
func (b *binding) serves(active inspection.Revision) bool {
	if b == nil {
		return active.Number == 0 || recipe.IsRetirement(active)
	}
	return b.revision.Number == active.Number && b.revision.Digest == active.Digest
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
		active:      map[string]*binding{},
		unsubmitted: map[string]bool{},
	}
	if cfg.Dir != "" {
		c.folder = recipe.NewFolder(cfg.Dir)
	}
	return c
}

// Run loads the active revisions and submits the node's files, until ctx ends. It scans the directory at the interval;
// 0 means only once. Call it once.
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

// ModelsChanged makes the catalog try at once each recipe that is not ready. Call it when a model version has arrived.
func (c *Catalog) ModelsChanged() { c.modelsChanged.Notify() }

// Scanned returns a channel that is closed when the recipes are known, so that frames can wait for their models.
func (c *Catalog) Scanned() <-chan struct{} { return c.firstScan }

// Resolve implements server.Catalog. It asks the plant's log, so there is no moment in which a replaced revision gets a
// frame.
func (c *Catalog) Resolve(name string) (*inspection.Recipe, inspection.ModelRef, error) {
	active := c.plant.Active(inspection.RevisionRecipe, name)
	c.mu.RLock()
	defer c.mu.RUnlock()
	b := c.bindingOf(name)
	switch {
	case recipe.IsRetirement(active):
		return nil, inspection.ModelRef{}, retiredError(active)
	case active.Number != 0 && (b == nil || b.revision.Number <= active.Number && !b.serves(active)):
		b = &binding{err: errLoading} // it will be registered in a moment
		b.candidate, _ = parseRevision(active)
		if c.stopped {
			b.err = errStopped
		}
	case b == nil:
		return nil, inspection.ModelRef{}, c.unknownRecipeError(name)
	}
	if b.err != nil {
		return b.recipe, b.model, fmt.Errorf("recipe %q: %w", name, b.err)
	}
	return b.recipe, b.model, nil
}

// bindingOf returns a recipe's binding, which may be pending, or nil. mu must be held.
func (c *Catalog) bindingOf(name string) *binding {
	return cmp.Or(c.active[name], c.pending[name])
}

// names returns the names for which bindingOf has a binding, sorted. mu must be held.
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
