package recipe

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
)

// Revisions stores all recipe revisions. Import returns the latest revision number if its digest matches, and otherwise
// records a new revision. Numbers start at 1. It must not retain the slices.
type Revisions interface {
	Import(
		ctx context.Context,
		name, digest string,
		yaml []byte,
		templates []inspection.Template,
	) (revision int, err error)
}

// Folder hot-reloads the recipes in a directory of YAML files. The first Scan reads all files. After that, a changed
// file is read only when it stayed the same between two scans, because a half-written file can be a valid recipe. If a
// file is invalid or removed, its previous revision stays active; Status shows this and it is logged once.
//
// Only one goroutine may scan. Recipe, Recipes and Status are safe for concurrent use.
type Folder struct {
	dir       string
	revisions Revisions
	log       *slog.Logger

	scanned bool                  // the first scan is done; only the scanning goroutine uses this and files
	files   map[string]*fileState // by name within dir

	mu     sync.RWMutex // guards what follows
	active map[string]activeRecipe
	status []Status
}

// activeRecipe is a loaded recipe and the file that defines it.
type activeRecipe struct {
	recipe *inspection.Recipe
	file   string
}

// Change is a recipe that became active.
type Change struct {
	File   string // within the directory
	Recipe *inspection.Recipe
}

// Status describes one file, or an active recipe whose file was removed.
type Status struct {
	File     string // within the directory
	Name     string // its active recipe; empty if it never loaded
	Revision int    // of that recipe
	Digest   string // of that recipe
	Error    string // why the current content is not active; empty if it is
	Removed  bool   // no file defines the recipe any more; it stays active
}

// OpenFolder prepares a directory of recipes. Nothing is read before the first Scan.
func OpenFolder(dir string, revisions Revisions, log *slog.Logger) (*Folder, error) {
	if revisions == nil || log == nil {
		return nil, fmt.Errorf("open recipe folder: %w: revisions and log are needed", inspection.ErrInvalid)
	}
	info, err := os.Stat(dir)
	if err != nil {
		return nil, fmt.Errorf("open recipe folder: %w", err)
	}
	if !info.IsDir() {
		return nil, fmt.Errorf(
			"open recipe folder: %w: %s is not a directory: name the directory that holds the recipe files",
			inspection.ErrInvalid,
			dir,
		)
	}
	return &Folder{
		dir:       dir,
		revisions: revisions,
		log:       log,
		files:     map[string]*fileState{},
		active:    map[string]activeRecipe{},
	}, nil
}

// Recipe returns the active recipe with the given name.
func (f *Folder) Recipe(name string) (*inspection.Recipe, bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	h, ok := f.active[name]
	return h.recipe, ok
}

// Recipes returns the active recipes, sorted by name.
func (f *Folder) Recipes() []*inspection.Recipe {
	f.mu.RLock()
	defer f.mu.RUnlock()
	out := make([]*inspection.Recipe, 0, len(f.active))
	for _, h := range f.active {
		out = append(out, h.recipe)
	}
	slices.SortFunc(out, func(a, b *inspection.Recipe) int {
		return strings.Compare(a.Name, b.Name)
	})
	return out
}

// Status returns the state of all files and active recipes after the last scan, sorted by file.
func (f *Folder) Status() []Status {
	f.mu.RLock()
	defer f.mu.RUnlock()
	return slices.Clone(f.status)
}

// Watch scans periodically until ctx ends and yields the activated recipes, never an empty slice. An unreadable
// directory is logged once and retried.
func (f *Folder) Watch(ctx context.Context, every time.Duration) iter.Seq[[]Change] {
	return func(yield func([]Change) bool) {
		ticker := time.NewTicker(every)
		defer ticker.Stop()
		for last := ""; ; {
			changes, err := f.Scan(ctx)
			if ctx.Err() != nil {
				return
			}
			if text := errorText(err); text != last {
				if last = text; err != nil {
					f.log.Error(
						"recipe folder cannot be read; the loaded recipes stay active",
						"dir",
						f.dir,
						"error",
						err,
					)
				}
			}
			if len(changes) > 0 && !yield(changes) {
				return
			}
			select {
			case <-ctx.Done():
				return
			case <-ticker.C:
			}
		}
	}
}

// Scan checks the directory once and returns the activated recipes, sorted by file name. Its error concerns the
// directory or ctx. Errors in single files appear in Status.
func (f *Folder) Scan(ctx context.Context) ([]Change, error) {
	names, err := f.list()
	if err != nil {
		return nil, fmt.Errorf("scan recipe folder %s: %w", f.dir, err)
	}
	var changes []Change
	for name := range f.files {
		if !slices.Contains(names, name) {
			f.forget(name)
		}
	}
	for _, name := range names {
		if err := ctx.Err(); err != nil {
			return changes, fmt.Errorf("scan recipe folder %s: %w", f.dir, err)
		}
		if r := f.scanFile(ctx, name); r != nil {
			changes = append(changes, Change{File: name, Recipe: r})
		}
	}
	f.scanned = true
	f.publish()
	return changes, nil
}

// Withdraw deactivates a recipe whose file was removed. It has no effect while a file defines the recipe, and a new
// file reactivates it. Only the scanning goroutine may call it.
func (f *Folder) Withdraw(recipe string) {
	if h, ok := f.lookup(recipe); !ok || f.defines(h.file, recipe) {
		return
	}
	f.mu.Lock()
	delete(f.active, recipe)
	f.mu.Unlock()
	f.publish()
}

func (f *Folder) list() ([]string, error) {
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, e := range entries {
		ext := filepath.Ext(e.Name())
		if !e.IsDir() && !strings.HasPrefix(e.Name(), ".") && (ext == ".yaml" || ext == ".yml") {
			names = append(names, e.Name())
		}
	}
	return names, nil
}

// forget drops the state of a removed file. Its recipe stays active.
func (f *Folder) forget(name string) {
	if recipe := f.files[name].name; recipe != "" {
		f.log.Warn("recipe file was removed; its recipe stays active", "file", name, "recipe", recipe)
	}
	delete(f.files, name)
}

// scanFile reads a file that changed and is now stable. It returns the recipe if that became active.
func (f *Folder) scanFile(ctx context.Context, name string) *inspection.Recipe {
	state := f.files[name]
	if state == nil {
		state = &fileState{}
		f.files[name] = state
	}
	path := filepath.Join(f.dir, name)
	now := stampOf(path, state.folder)
	unchanged := now == state.seen
	state.seen = now
	switch {
	case f.scanned && !unchanged:
		state.settled = false
		return nil
	case state.settled && (state.conflictFile == "" || f.defines(state.conflictFile, state.conflictName)) && !f.stale(name, state):
		return nil
	}
	// The first scan may read a file that is being written, so the next scan reads it again.
	state.settled = f.scanned
	r, data, folder, err := load(path)
	if err != nil && folder == "" {
		folder = state.folder // keep watching the previous folder
	}
	if folder != state.folder {
		state.folder = folder
		state.settled = false
	}
	if f.scanned && stampOf(path, folder) != now {
		state.settled = false // it changed while it was read, or names a new folder that must be stable too
		return nil
	}
	state.conflictFile = ""
	if err != nil {
		f.reportError(name, state, err)
		return nil
	}
	return f.activate(ctx, name, state, r, data)
}

// stale reports whether a file with an unchanged stamp must be reread: a template's content changed, or an error may
// have been fixed.
func (f *Folder) stale(name string, state *fileState) bool {
	if state.fault != "" && state.conflictFile == "" {
		return true
	}
	h, ok := f.lookup(state.name)
	return ok && h.file == name && state.templatesChanged(h.recipe)
}

// activate makes a parsed recipe active unless it equals the active one.
func (f *Folder) activate(
	ctx context.Context,
	name string,
	state *fileState,
	r *inspection.Recipe,
	data []byte,
) *inspection.Recipe {
	before, ok := f.lookup(r.Name)
	if ok && before.file != name && f.defines(before.file, r.Name) {
		f.reportError(
			name,
			state,
			fmt.Errorf(
				"%w: %s defines the recipe %q already: give it another name or remove one of the files",
				inspection.ErrInvalid,
				before.file,
				r.Name,
			),
		)
		state.conflictFile = before.file
		state.conflictName = r.Name
		return nil
	}
	if ok && before.recipe.Digest == r.Digest {
		f.setActive(r.Name, activeRecipe{recipe: before.recipe, file: name})
		state.name = r.Name
		state.fault = ""
		return nil
	}
	revision, err := f.revisions.Import(ctx, r.Name, r.Digest, data, Templates(r))
	if err != nil {
		f.reportError(name, state, fmt.Errorf("import recipe %s: %w", r.Name, err))
		state.settled = false // nothing is wrong with the file: try again at the next scan
		return nil
	}
	r.Revision = revision
	f.setActive(r.Name, activeRecipe{recipe: r, file: name})
	state.name = r.Name
	state.fault = ""
	f.log.Info("recipe file read", "recipe", r.Name, "revision", revision, "file", name, "digest", r.Digest)
	return r
}

// defines reports whether an existing file currently defines the recipe.
func (f *Folder) defines(name, recipe string) bool {
	state := f.files[name]
	return state != nil && state.name == recipe
}

func (f *Folder) reportError(name string, state *fileState, err error) {
	text := err.Error()
	if state.fault == text {
		return
	}
	state.fault = text
	f.log.Error(
		"recipe file is rejected; the previous revision stays active",
		"file",
		name,
		"recipe",
		state.name,
		"error",
		text,
	)
}

func (f *Folder) lookup(name string) (activeRecipe, bool) {
	f.mu.RLock()
	defer f.mu.RUnlock()
	h, ok := f.active[name]
	return h, ok
}

func (f *Folder) setActive(name string, h activeRecipe) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.active[name] = h
}

// publish rebuilds the status: one row per file, and one per recipe whose file was removed.
func (f *Folder) publish() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.status = f.status[:0:0]
	for name, state := range f.files {
		s := Status{File: name, Error: state.fault}
		if h, ok := f.active[state.name]; ok && h.file == name {
			s.Name = h.recipe.Name
			s.Revision = h.recipe.Revision
			s.Digest = h.recipe.Digest
		}
		f.status = append(f.status, s)
	}
	for name, h := range f.active {
		if !f.defines(h.file, name) {
			f.status = append(f.status, Status{
				File:     h.file,
				Name:     name,
				Revision: h.recipe.Revision,
				Digest:   h.recipe.Digest,
				Removed:  true,
			})
		}
	}
	slices.SortFunc(f.status, func(a, b Status) int {
		return strings.Compare(a.File+"\x00"+a.Name, b.File+"\x00"+b.Name)
	})
}

func errorText(err error) string {
	if err == nil || errors.Is(err, context.Canceled) {
		return ""
	}
	return err.Error()
}
