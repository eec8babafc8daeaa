package catalog

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/models"
)

// Engine makes a recipe's model ready. inference.Engine implements it.
type Engine interface {
	// Prepare loads and warms the model that the recipe names, and pins it for this recipe until Release.
	Prepare(ctx context.Context, r *inspection.Recipe) (inspection.ModelRef, error)
	// PrepareOn is Prepare with another version of the model than the one that the recipe names now.
	PrepareOn(ctx context.Context, r *inspection.Recipe, version string) (inspection.ModelRef, error)
	// Hold loads, warms and checks a version for no recipe, and keeps it until release is called, once.
	Hold(ctx context.Context, name, version string) (ref inspection.ModelRef, release func(), err error)
	Release(r *inspection.Recipe, m inspection.ModelRef)
	Models() []inference.Status
	// Profile returns a model's plan. It profiles the model if there is none, or on request.
	Profile(ctx context.Context, name, version string, again bool) (inference.Profile, error)
}

// retireDelay is how long a replaced revision stays prepared. A frame that was resolved to it may still be in
// deduplication, and must find it in the engine afterwards.
const retireDelay = 10 * time.Second

// Catalog maps each recipe name to its active revision and model version. A new revision or model version becomes
// active only when the model is warm. If that fails, the previous one stays active.
//
// One goroutine calls Run. All other methods are safe for concurrent use.
type Catalog struct {
	engine      Engine
	models      *models.Repository
	store       *store.Store
	folder      *recipe.Folder // nil: no directory of recipes is configured
	retireDelay time.Duration
	log         *slog.Logger
	publish     Publisher

	wg        sync.WaitGroup // background goroutines, such as those of retire
	firstScan chan struct{}  // closed after the first scan, or when Run ends
	// switchLock is a semaphore held while a revision or version is activated, and for ever after Run ends.
	switchLock chan struct{}
	done       chan struct{} // closed when Run ends
	sizes      imageSizes
	// modelsChanged tells that a recipe that could not judge may do so now.
	modelsChanged syncutil.Broadcast

	mu      sync.RWMutex
	changed syncutil.Broadcast
	active  map[string]*binding // bindings are immutable
	// restoreErrors holds errors by recipe name. The key "" means that the store could not be read.
	restoreErrors map[string]error
	scanned       bool  // the first scan is done
	startupDone   bool  // every recipe of the first scan is active or has failed
	scanErr       error // error of the last scan
}

// binding is a recipe revision with the model version that judges for it, or the reason why none does.
type binding struct {
	candidate
	model      inspection.ModelRef
	err        error // nil: ready
	upgradeErr error // why a newer revision could not be activated
}

// candidate is a recipe revision to be activated.
type candidate struct {
	recipe   *inspection.Recipe
	file     string      // defining file; empty if restored
	imported time.Time   // when the store got it
	sizes    *imageSizes // image sizes seen in frames
	// restored is true if no file defined the recipe at startup and the store's latest revision was used. brokenFiles
	// are the invalid files that may define it; empty if the whole directory was unreadable.
	restored    bool
	brokenFiles []string
}

// New returns a catalog of the recipes in dir, which Run reads. An empty dir means no recipes. It fails if dir cannot
// be opened.
func New(engine Engine, repo *models.Repository, st *store.Store, dir string, log *slog.Logger) (*Catalog, error) {
	c := &Catalog{
		engine:        engine,
		models:        repo,
		store:         st,
		retireDelay:   retireDelay,
		log:           log,
		firstScan:     make(chan struct{}),
		switchLock:    make(chan struct{}, 1),
		done:          make(chan struct{}),
		active:        map[string]*binding{},
		restoreErrors: map[string]error{},
	}
	c.publish = func(_ context.Context, a inspection.Activation) (inspection.Activation, bool, error) {
		return c.models.Activate(a)
	}
	if dir == "" {
		return c, nil
	}
	folder, err := recipe.OpenFolder(dir, revisionImporter{st}, log)
	if err != nil {
		return nil, fmt.Errorf("open recipes.dir: %w", err)
	}
	c.folder = folder
	return c, nil
}

// revisionImporter lets the store number recipe revisions.
type revisionImporter struct{ *store.Store }

func (r revisionImporter) Import(
	ctx context.Context,
	name, digest string,
	yaml []byte,
	templates []inspection.Template,
) (int, error) {
	return r.ImportRecipe(ctx, name, digest, yaml, templates)
}

// Run loads the recipes and polls the directory for changes until ctx ends. An interval of 0 disables polling. Call it
// once.
func (c *Catalog) Run(ctx context.Context, interval time.Duration) {
	markScanned := sync.OnceFunc(func() { close(c.firstScan) })
	defer markScanned()
	defer c.shutdown()
	if c.folder == nil {
		c.register(nil, nil, nil)
		markScanned()
		<-ctx.Done()
		return
	}
	defer c.failLoading()
	for _, n := range c.scan(ctx, true, markScanned) {
		c.prepare(ctx, n)
	}
	c.mu.Lock()
	c.startupDone = true
	c.mu.Unlock()
	if interval <= 0 {
		<-ctx.Done()
		return
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			for _, n := range c.scan(ctx, false, markScanned) {
				c.prepare(ctx, n)
			}
		}
	}
}

// ModelsChanged makes the catalog try at once each recipe that is not ready. Call it when a model version has arrived.
func (c *Catalog) ModelsChanged() { c.modelsChanged.Notify() }

// Scanned returns a channel that is closed when the first scan has made its recipes known, or Run has ended.
func (c *Catalog) Scanned() <-chan struct{} { return c.firstScan }

// scan reads the directory, registers new revisions and returns them for preparation. The first scan also restores
// missing recipes from the store. It calls markScanned once the recipes are registered.
func (c *Catalog) scan(ctx context.Context, first bool, markScanned func()) []candidate {
	changes, scanErr := c.folder.Scan(ctx)
	if ctx.Err() != nil {
		return nil
	}
	c.dropRemovedUnready()
	var next []candidate
	for _, change := range changes {
		next = append(
			next,
			candidate{
				recipe:   change.Recipe,
				file:     change.File,
				imported: c.importedAt(ctx, change.Recipe),
			},
		)
	}
	var restoreErrors map[string]error
	if first {
		var restored []candidate
		restored, restoreErrors = c.restore(ctx, next, scanErr)
		next = append(next, restored...)
	}
	for i := range next {
		next[i].sizes = &c.sizes
	}
	c.register(next, restoreErrors, scanErr)
	markScanned()
	c.loadSizes(ctx, next)
	return next
}

// dropRemovedUnready removes recipes that never became ready and whose file was deleted.
func (c *Catalog) dropRemovedUnready() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.folder.Status() {
		if r := c.active[s.Name]; s.Removed && r != nil && r.err != nil {
			c.folder.Withdraw(s.Name)
			delete(c.active, s.Name)
			c.notifyChanged()
			c.log.Info(
				"recipe is withdrawn: it never judged, and its file was removed",
				"recipe",
				s.Name,
				"file",
				s.File,
			)
		}
	}
}

// importedAt returns a revision's import time, or zero if it is unknown.
func (c *Catalog) importedAt(ctx context.Context, r *inspection.Recipe) time.Time {
	all, err := c.store.RecipeRevisions(ctx, r.Name)
	if err != nil {
		c.log.Warn("cannot read when a recipe was imported", "recipe", r.Name, "error", err)
		return time.Time{}
	}
	for _, stored := range all {
		if stored.Revision == r.Revision {
			return stored.ImportedAt
		}
	}
	return time.Time{}
}

// register adds new recipes in the loading state. Their fallback verdict applies until the model is warm.
func (c *Catalog) register(next []candidate, restoreErrors map[string]error, scanErr error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if scanErr != nil && (c.scanErr == nil || c.scanErr.Error() != scanErr.Error()) {
		c.log.Error("recipes.dir cannot be read; the active recipes stay as they are", "error", scanErr)
	}
	c.scanned = true
	c.scanErr = scanErr
	maps.Copy(c.restoreErrors, restoreErrors)
	for _, n := range next {
		delete(c.restoreErrors, n.recipe.Name)
		if c.active[n.recipe.Name] == nil {
			c.active[n.recipe.Name] = &binding{candidate: n, err: errLoading}
		}
	}
}

// prepare loads a revision's model, activates the revision and retires the previous one.
func (c *Catalog) prepare(ctx context.Context, n candidate) {
	done, err := c.lockSwitch(ctx)
	if err != nil {
		return
	}
	defer done()
	r, start := n.recipe, time.Now()
	model, err := c.engine.Prepare(ctx, r)
	if ctx.Err() != nil {
		if err == nil {
			c.engine.Release(r, model)
		}
		return
	}
	old := c.install(n, model, err)
	if err != nil {
		c.log.Error("recipe cannot judge", "recipe", r.Name, "revision", r.Revision, "file", n.file, "error", err)
	} else {
		c.log.Info(
			"recipe is active",
			"recipe",
			r.Name,
			"revision",
			r.Revision,
			"model",
			model.Name,
			"version",
			model.Version,
			"took",
			time.Since(start).Round(time.Millisecond),
		)
		if advice := c.sizes.missingSizeHint(r); advice != "" {
			c.log.Warn("recipe lacks image.size", "recipe", r.Name, "file", n.file, "advice", advice)
		}
	}
	if old != nil && old.err == nil {
		c.wg.Go(func() { c.retire(old) })
	}
}

// install activates a revision and returns the replaced binding. If err is set and the previous revision works, that
// one stays active and records err.
func (c *Catalog) install(n candidate, model inspection.ModelRef, err error) *binding {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer c.notifyChanged()
	old := c.active[n.recipe.Name]
	if err != nil && old != nil && old.err == nil {
		current := *old
		current.upgradeErr = fmt.Errorf("revision %d cannot judge: %w", n.recipe.Revision, err)
		c.active[n.recipe.Name] = &current
		return nil
	}
	c.active[n.recipe.Name] = &binding{candidate: n, model: model, err: err}
	return old
}

// retire releases a replaced revision after retireDelay. At shutdown it releases nothing: a draining node still
// answers frames, and the engine's Close frees everything.
func (c *Catalog) retire(old *binding) {
	timer := time.NewTimer(c.retireDelay)
	defer timer.Stop()
	select {
	case <-timer.C:
		c.engine.Release(old.recipe, old.model)
	case <-c.done:
	}
}

// Resolve implements server.Catalog.
func (c *Catalog) Resolve(name string) (*inspection.Recipe, inspection.ModelRef, error) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	r := c.active[name]
	if r == nil {
		return nil, inspection.ModelRef{}, c.unknownRecipeError(name)
	}
	if r.err != nil {
		return r.recipe, r.model, fmt.Errorf("recipe %q: %w", name, r.err)
	}
	return r.recipe, r.model, nil
}

// unknownRecipeError returns ErrUnknownRecipe with the known names. mu must be held.
func (c *Catalog) unknownRecipeError(name string) error {
	names := slices.Sorted(maps.Keys(c.active))
	have := fmt.Sprintf("%q", names)
	switch {
	case len(names) == 0:
		have = "none yet; put its file into recipes.dir"
	case len(names) > 10:
		have = fmt.Sprintf("%q and %d more", names[:10], len(names)-10)
	}
	return fmt.Errorf("%w %q: this node has %s", inspection.ErrUnknownRecipe, name, have)
}
