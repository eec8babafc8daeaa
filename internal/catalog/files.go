package catalog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/revisions"
)

// commitTimeout bounds the wait for the database when a file is submitted.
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

// scan reads the directory, and makes a draft of each recipe that the plant lacks.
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
	for _, f := range files {
		next[f.Name] = c.statusOf(f, before[f.Name])
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.scanErr = err
	c.files = next
	drafts := map[string]*binding{}
	for _, f := range next {
		active := c.plant.Active(inspection.RevisionRecipe, f.Defines)
		switch old := c.drafts[f.Defines]; {
		case f.Err != nil || recipe.IsRetirement(active):
		case old != nil && old.recipe.Digest == f.Recipe.Digest:
			drafts[f.Defines] = old
		case active.Number == 0:
			text := inspection.Revision{Name: f.Defines, Body: f.change.Body}
			drafts[f.Defines] = &binding{candidate: candidate{recipe: f.Recipe, revision: text}, err: errLoading}
		case !c.scanned:
			c.unsubmitted[f.Defines] = true
		}
	}
	if !maps.Equal(drafts, c.drafts) {
		c.drafts = drafts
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
	outcome, err := c.plant.SubmitFile(ctx, f.change, func() error {
		return errUnchecked
	})
	if errors.Is(err, errUnchecked) {
		if !hurry && !f.retry.due() {
			return
		}
		outcome, err = c.commitFile(ctx, f)
	}
	if ctx.Err() != nil {
		return
	}
	next := fileStatus{File: f.File, change: f.change}
	switch explanation := c.explain(f, outcome); {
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
	if draft := c.drafts[f.Defines]; draft != nil && err != nil {
		c.drafts[f.Defines] = &binding{candidate: draft.candidate, err: errors.New(next.problem)}
		c.notifyChanged()
	}
	if c.unsubmitted[f.Defines] {
		delete(c.unsubmitted, f.Defines)
		c.notifyChanged()
	}
}

// commitFile checks a file's recipe, and then submits it.
func (c *Catalog) commitFile(ctx context.Context, f fileStatus) (revisions.FileStatus, error) {
	model, err := c.prepareChange(ctx, f.Recipe)
	if err != nil {
		return revisions.FileStatus{}, err
	}
	commit, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	outcome, err := c.plant.SubmitFile(commit, f.change, nil)
	c.wg.Go(func() { // or the model would be loaded twice
		c.awaitSwitch(ctx, f.Defines)
		c.engine.Release(f.Recipe, model)
	})
	return outcome, err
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

// Notes explains the files that hold an earlier revision. That is normal after a change elsewhere.
func (c *Catalog) Notes() (notes []string) {
	for _, f := range c.fileStatuses() {
		if f.note != "" {
			notes = append(notes, f.note)
		}
	}
	return notes
}
