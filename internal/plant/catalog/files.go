package catalog

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/internal/plant/revisions"
)

// commitTimeout bounds the wait for the database when a change is committed.
const commitTimeout = 30 * time.Second

// errUnchecked aborts the submission of an edited recipe file that has not been checked yet. The check has to run
// separately, because it loads a model, which is too slow to do while holding the revision log's lock.
var errUnchecked = errors.New("the change is not checked yet")

// fileStatus records whether a file in recipes.dir is in use, and if not, why not. A fileStatus is never modified.
type fileStatus struct {
	recipe.File
	// change is the file's content as a configuration change. It is zero if File.Err is set.
	change  inspection.ConfigChange
	problem string       // problem explains why the file is not in use, if somebody needs to act.
	note    string       // note explains why the file is not in use, if no action is needed.
	retry   backoff      // when to retry after a failed submission
	attempt *fileAttempt // attempt is the running attempt to make the file active, or nil.
}

// fileAttempt tracks an attempt to make an edited recipe file active. The attempt runs in the background, because the
// edit may first have to be tested on stored images.
type fileAttempt struct {
	draft  string
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// followFiles scans recipes.dir at the given interval, and submits changed files as new revisions, until ctx ends. If
// interval is 0, it does not scan again, and only submits the files that were found at startup.
func (c *Catalog) followFiles(ctx context.Context, interval time.Duration) {
	var scans <-chan time.Time
	if interval > 0 {
		scans = time.Tick(interval)
	}
	retries := time.Tick(firstRetry)
	modelsChanged := c.modelsChanged.Next()
	for hurry := false; ctx.Err() == nil; {
		changed := c.plant.Changed()
		for _, f := range c.fileStatuses() {
			if f.Err == nil {
				c.submitFile(ctx, f, hurry)
			}
		}
		hurry = false
		select {
		case <-scans:
			c.scan()
		case <-changed:
		case <-retries:
		case <-modelsChanged:
			modelsChanged = c.modelsChanged.Next()
			hurry = true
		case <-ctx.Done():
			return
		}
	}
}

// fileStatuses returns the status of each recipe file, sorted by file name.
func (c *Catalog) fileStatuses() (all []fileStatus) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		all = append(all, c.files[name])
	}
	return all
}

// scan reads the recipe directory and updates c.files. Recipes that are not in the database yet are also added to
// c.pending.
func (c *Catalog) scan() {
	files, err := c.folder.Scan()
	c.mu.RLock()
	before := c.files // safe to use after unlocking, because only this goroutine writes it
	failedBefore := c.scanErr != nil
	c.mu.RUnlock()
	if err != nil && !failedBefore {
		c.log.Error("recipes.dir cannot be read; the active recipes stay as they are", "error", err)
	}
	next := map[string]fileStatus{}
	var valid []inspection.ConfigChange
	for _, f := range files {
		next[f.Name] = c.statusOf(f, before[f.Name])
		if f.Err == nil {
			valid = append(valid, next[f.Name].change)
		}
	}
	if err == nil {
		c.plant.RefuseIfRestored(valid)
	}
	for name, old := range before { // Stop trying to activate files that have since been edited or deleted.
		if old.attempt != nil && old.attempt != next[name].attempt {
			old.attempt.cancel()
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.scanErr = err
	c.files = next
	pending := map[string]*recipeEntry{}
	for _, f := range next {
		active := c.plant.Active(inspection.RevisionRecipe, f.Defines)
		switch old := c.pending[f.Defines]; {
		case f.Err != nil || recipe.IsRetirement(active):
		case old != nil && old.recipe.Digest == f.Recipe.Digest:
			pending[f.Defines] = old
		case active.Number == 0:
			text := inspection.ConfigRevision{Name: f.Defines, Body: f.change.Body}
			pending[f.Defines] = &recipeEntry{candidate: candidate{recipe: f.Recipe, revision: text}, err: errLoading}
		case !c.scanned:
			c.unsubmitted[f.Defines] = true
		}
	}
	if !maps.Equal(pending, c.pending) {
		c.pending = pending
		c.notifyChanged()
	}
}

// statusOf returns the status of a file that was just scanned. An unchanged file keeps its old status.
func (c *Catalog) statusOf(f recipe.File, old fileStatus) fileStatus {
	switch {
	case f.Err != nil:
		next := fileStatus{File: f, problem: f.Err.Error()}
		c.logFile(old, next)
		return next
	case old.Recipe != nil && old.Recipe.Digest == f.Recipe.Digest && bytes.Equal(old.Text, f.Text):
		return old
	}
	c.log.Info("recipe file read", "recipe", f.Defines, "file", f.Name, "digest", f.Recipe.Digest)
	change := recipe.Change(f.Recipe, f.Text)
	change.Author = "node " + c.cfg.Node
	change.Reason = fmt.Sprintf("read from %s in recipes.dir", f.Name)
	return fileStatus{File: f, change: change}
}

// submitFile tries to make a valid recipe file the active revision, and records the outcome in c.files. If `hurry` is
// set, it ignores the backoff from an earlier failure.
func (c *Catalog) submitFile(ctx context.Context, f fileStatus, hurry bool) {
	unchecked := func() error { return errUnchecked }
	next := fileStatus{File: f.File, change: f.change, attempt: f.attempt}
	outcome, err := c.plant.SubmitFile(ctx, f.change, unchecked)
	if errors.Is(err, errUnchecked) && f.attempt == nil {
		if !hurry && !f.retry.due() {
			return
		}
		next.attempt = c.releaseFile(ctx, f, outcome)
		outcome, err = c.plant.SubmitFile(ctx, f.change, unchecked)
	}
	if a := next.attempt; a != nil {
		select {
		case <-a.done:
			next.attempt = nil
			if errors.Is(err, errUnchecked) && a.err != nil {
				err = a.err
			}
		default:
		}
	}
	if ctx.Err() != nil {
		return
	}
	switch explanation := c.explain(f, outcome); {
	case errors.Is(err, errUnchecked) && next.attempt != nil:
		next.note = fmt.Sprintf("%s is being checked as draft %s: see 'assay replay list'", f.Name, next.attempt.draft)
		err = nil
	case errors.Is(err, errUnchecked):
		return // The background attempt succeeded just now. The next call will update the file's status.
	case err != nil:
		next.problem = fmt.Sprintf("%s is not used: %v", f.Name, err)
		next.retry = f.retry.failed()
	case outcome.State == revisions.FileOutdated:
		next.note = explanation
	default:
		next.problem = explanation
	}
	c.logFile(f, next)

	c.mu.Lock()
	defer c.mu.Unlock()
	c.files[f.Name] = next
	if entry := c.pending[f.Defines]; entry != nil && err != nil {
		c.pending[f.Defines] = &recipeEntry{candidate: entry.candidate, err: errors.New(next.problem)}
		c.notifyChanged()
	}
	if c.unsubmitted[f.Defines] {
		delete(c.unsubmitted, f.Defines)
		c.notifyChanged()
	}
}

// releaseFile tries to make a recipe file the active revision. It normally waits for the outcome. If the recipe must
// first be tested on stored images, it returns early, and the attempt continues in the background.
func (c *Catalog) releaseFile(ctx context.Context, f fileStatus, status revisions.FileStatus) *fileAttempt {
	d := draft.New([]draft.Recipe{draftOfChange(f.change, status.Active.Number)}, nil)
	ctx, cancel := context.WithCancel(ctx)
	a := &fileAttempt{draft: d.ID, cancel: cancel, done: make(chan struct{})}
	waits := make(chan struct{})
	r := releaseAttempt{
		draft:          d,
		ReleaseRequest: draft.ReleaseRequest{By: f.change.Author, Reason: f.change.Reason, Unattended: true},
		waits:          sync.OnceFunc(func() { close(waits) }),
	}
	c.wg.Go(func() {
		defer close(a.done)
		defer cancel()
		a.err = c.checkUndecided(ctx, f, d.ID)
		// Ask the database too, because another node may have blocked the same edit.
		if a.err == nil && !status.Refused {
			status.Refused, a.err = c.store.WasRefused(ctx, d.ID)
		}
		if a.err == nil && status.Refused {
			a.err = c.refuseAgain(ctx, r)
		} else if a.err == nil {
			_, a.err = c.release(ctx, r)
		}
		if refused, ok := errors.AsType[*draft.GateError](a.err); ok {
			c.plant.RefuseFile(f.change)
			a.err = fileRefused(d.ID, refused.Why())
		}
	})
	select {
	case <-waits:
	case <-a.done:
	}
	return a
}

// checkUndecided returns an error if the draft for an edited recipe file has already been blocked or discarded. Such a
// draft may be released only by a person. Otherwise every node would retry it on each rescan or restart.
func (c *Catalog) checkUndecided(ctx context.Context, f fileStatus, id string) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	switch d, err := c.Draft(ctx, id); {
	case err != nil && !errors.Is(err, inspection.ErrNotFound):
		return err
	case d.State == draft.Discarded:
		c.plant.RefuseFile(f.change)
		return fmt.Errorf("%s has discarded its draft %s: edit the file, or run 'assay recipes export %s --dir %s'",
			d.ClosedBy, id, d.Recipes[0].Name, c.cfg.Dir)
	case d.BlockedReason != "":
		c.plant.RefuseFile(f.change)
		return fileRefused(id, d.BlockedReason)
	}
	return c.Sync(ctx)
}

// refuseAgain blocks a recipe edit that the release gate has blocked before, after the database has forgotten this, for
// example in a restore. It stores the refusal and returns a *draft.GateError. Running the gate again would be unsafe,
// because the test images that the edit failed may have been lost too.
func (c *Catalog) refuseAgain(ctx context.Context, r releaseAttempt) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if _, err := c.keep(ctx, &r); err != nil {
		return err
	}
	refused := &draft.GateError{
		Draft:     r.draft.ID,
		Summaries: []string{"the gate blocked it earlier, or may have blocked it before a restore"},
		Remedy:    fmt.Sprintf("check the edit, and run 'assay recipes release %s --reason TEXT'", r.draft.ID),
	}
	return cmp.Or[error](c.store.RefuseDraft(ctx, refused), refused)
}

func fileRefused(id, why string) error {
	return fmt.Errorf("its edit is kept as draft %s: %s", id, why)
}

// explain returns a message that says why a file is not the active revision and what to do, or "" if the file is
// active.
func (c *Catalog) explain(f fileStatus, outcome revisions.FileStatus) string {
	if active := outcome.Active; recipe.IsRetirement(active) {
		return fmt.Sprintf("%s is not used, because %s has retired recipe %q: remove the file, "+
			"or run 'assay recipes restore %s'", f.Name, active.Author, f.Defines, f.Defines)
	}
	return outcome.Explain(f.Name, fmt.Sprintf("assay recipes export %s --dir %s", f.Defines, c.cfg.Dir))
}

func (c *Catalog) logFile(old, next fileStatus) {
	if next.problem != "" && next.problem != old.problem {
		c.log.Error("recipe file is rejected", "file", next.Name, "recipe", next.Defines, "error", next.problem)
	}
}

// Notes returns informational messages about recipe files that are being checked or are outdated. An outdated file is
// normal after the recipe was changed elsewhere.
func (c *Catalog) Notes() (notes []string) {
	for _, f := range c.fileStatuses() {
		if f.note != "" {
			notes = append(notes, f.note)
		}
	}
	return notes
}
