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

// errUnchecked interrupts the submission of a file, so that its model is loaded while the log holds no lock.
var errUnchecked = errors.New("the change is not checked yet")

// fileStatus is a file of recipes.dir, and why it is not the active revision. It is immutable.
type fileStatus struct {
	recipe.File
	change  inspection.ConfigChange // zero with File.Err
	problem string                  // somebody must act
	note    string                  // nobody need act
	retry   backoff                 // of a change that could not be made
	attempt *fileAttempt            // nil: no release of it is under way
}

// fileAttempt is the release of a file. It runs beside the scans, because the gate may wait for a replay.
type fileAttempt struct {
	draft  string
	cancel context.CancelFunc
	done   chan struct{}
	err    error // set before done is closed
}

// followFiles submits the files of recipes.dir until ctx ends. An interval of 0 leaves it at those of the first scan.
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

// fileStatuses returns the files by name.
func (c *Catalog) fileStatuses() (all []fileStatus) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	for _, name := range slices.Sorted(maps.Keys(c.files)) {
		all = append(all, c.files[name])
	}
	return all
}

// scan reads the directory, and makes a pending binding for each recipe that the plant lacks.
func (c *Catalog) scan() {
	files, err := c.folder.Scan()
	c.mu.RLock()
	before := c.files // only this goroutine changes it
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
	for name, old := range before { // an edit that was taken back must not be released later
		if old.attempt != nil && old.attempt != next[name].attempt {
			old.attempt.cancel()
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.scanErr = err
	c.files = next
	pending := map[string]*binding{}
	for _, f := range next {
		active := c.plant.Active(inspection.RevisionRecipe, f.Defines)
		switch old := c.pending[f.Defines]; {
		case f.Err != nil || recipe.IsRetirement(active):
		case old != nil && old.recipe.Digest == f.Recipe.Digest:
			pending[f.Defines] = old
		case active.Number == 0:
			text := inspection.Revision{Name: f.Defines, Body: f.change.Body}
			pending[f.Defines] = &binding{candidate: candidate{recipe: f.Recipe, revision: text}, err: errLoading}
		case !c.scanned:
			c.unsubmitted[f.Defines] = true
		}
	}
	if !maps.Equal(pending, c.pending) {
		c.pending = pending
		c.notifyChanged()
	}
}

// statusOf returns the status of a file that was just scanned. That of an unchanged file stays.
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

// submitFile offers a valid file to the plant, and notes the outcome. hurry overrides the pause after a failure.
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
		return // it was committed this moment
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
	if b := c.pending[f.Defines]; b != nil && err != nil {
		c.pending[f.Defines] = &binding{candidate: b.candidate, err: errors.New(next.problem)}
		c.notifyChanged()
	}
	if c.unsubmitted[f.Defines] {
		delete(c.unsubmitted, f.Defines)
		c.notifyChanged()
	}
}

// releaseFile begins the release of a file that replaces the active revision. It returns when that has failed, is
// committed, or waits for a replay.
func (c *Catalog) releaseFile(ctx context.Context, f fileStatus, status revisions.FileStatus) *fileAttempt {
	d := draft.New([]draft.Recipe{draftOfChange(f.change, status.Active.Number)}, nil)
	ctx, cancel := context.WithCancel(ctx)
	a := &fileAttempt{draft: d.ID, cancel: cancel, done: make(chan struct{})}
	waits := make(chan struct{})
	r := release{
		draft:          d,
		ReleaseRequest: draft.ReleaseRequest{By: f.change.Author, Reason: f.change.Reason, Unattended: true},
		waits:          sync.OnceFunc(func() { close(waits) }),
	}
	c.wg.Go(func() {
		defer close(a.done)
		defer cancel()
		a.err = c.checkUndecided(ctx, f, d.ID)
		if a.err == nil && !status.Refused { // another node may have seen the refusal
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

// checkUndecided fails for a file whose draft was refused or discarded. From then on a person decides, so no later
// scan, no restart, no restore and no other node asks the gate again.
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
	case d.WhyRefused != "":
		c.plant.RefuseFile(f.change)
		return fileRefused(id, d.WhyRefused)
	}
	return c.Sync(ctx)
}

// refuseAgain stores the draft of a file whose refusal the database lacks, and returns its *draft.GateError. The
// gate is not asked: the defects for which it has objected may be lost too.
func (c *Catalog) refuseAgain(ctx context.Context, r release) error {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	if _, err := c.keep(ctx, &r); err != nil {
		return err
	}
	refused := &draft.GateError{
		Draft:     r.draft.ID,
		Summaries: []string{"it was refused earlier, or a restore may have lost its refusal"},
		Remedy:    fmt.Sprintf("check the edit, and run 'assay recipes release %s --reason TEXT'", r.draft.ID),
	}
	return cmp.Or[error](c.store.RefuseDraft(ctx, refused), refused)
}

func fileRefused(id, why string) error {
	return fmt.Errorf("its edit is kept as draft %s: %s", id, why)
}

// explain says why a file is not the active revision, and what to do. It is empty if the file is.
func (c *Catalog) explain(f fileStatus, outcome revisions.FileStatus) string {
	if active := outcome.Active; recipe.IsRetirement(active) {
		return fmt.Sprintf("%s is not used, because %s has retired recipe %q: remove the file, "+
			"or run 'assay recipes rollback %s'", f.Name, active.Author, f.Defines, f.Defines)
	}
	return outcome.Explain(f.Name, fmt.Sprintf("assay recipes export %s --dir %s", f.Defines, c.cfg.Dir))
}

func (c *Catalog) logFile(old, next fileStatus) {
	if next.problem != "" && next.problem != old.problem {
		c.log.Error("recipe file is rejected", "file", next.Name, "recipe", next.Defines, "error", next.problem)
	}
}

// Notes explains the files that are being checked, and those that hold an earlier revision, which is normal after a
// change elsewhere.
func (c *Catalog) Notes() (notes []string) {
	for _, f := range c.fileStatuses() {
		if f.note != "" {
			notes = append(notes, f.note)
		}
	}
	return notes
}
