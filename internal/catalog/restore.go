package catalog

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/store"
)

// restore loads the latest stored revision of each recipe that no file defines, so that a broken file keeps its
// previous revision active across restarts. If all files are valid it restores nothing, because a missing file then
// means a deleted recipe. next holds the recipes that files define.
func (c *Catalog) restore(
	ctx context.Context,
	next []candidate,
	scanErr error,
) (restored []candidate, restoreErrors map[string]error) {
	var brokenFiles []string
	for _, s := range c.folder.Status() {
		if s.Error != "" {
			brokenFiles = append(brokenFiles, s.File)
		}
	}
	if len(brokenFiles) == 0 && scanErr == nil {
		return nil, nil
	}
	defined := map[string]bool{}
	for _, n := range next {
		defined[n.recipe.Name] = true
	}
	all, err := c.store.RecipeRevisions(ctx, "")
	if err != nil {
		c.log.Error("recipes cannot be restored from the store", "error", err)
		return nil, map[string]error{"": fmt.Errorf("recipes cannot be restored from the store: %w", err)}
	}
	restoreErrors = map[string]error{}
	for _, latest := range all { // by name, the latest first
		if defined[latest.Name] {
			continue
		}
		defined[latest.Name] = true
		n, err := c.loadStored(ctx, latest)
		if err != nil {
			c.log.Error(
				"recipe cannot be restored from the store",
				"recipe",
				latest.Name,
				"revision",
				latest.Revision,
				"error",
				err,
			)
			restoreErrors[latest.Name] = fmt.Errorf(
				"revision %d cannot be restored from the store: %w",
				latest.Revision,
				err,
			)
			continue
		}
		n.restored = true
		n.brokenFiles = brokenFiles
		c.log.Warn("recipe is restored from the store: no file states it, and not every file can be taken",
			"recipe", latest.Name, "revision", latest.Revision, "not_taken", brokenFiles)
		restored = append(restored, n)
	}
	return restored, restoreErrors
}

// loadStored reads a revision back from the store.
func (c *Catalog) loadStored(ctx context.Context, which store.RecipeRevision) (candidate, error) {
	row, err := c.store.RecipeRevision(ctx, which.Name, which.Revision)
	if err != nil {
		return candidate{}, err
	}
	r, err := recipe.Parse(fmt.Sprintf("revision %d of recipe %s", row.Revision, row.Name), row.YAML, row.Templates)
	if err != nil {
		return candidate{}, err
	}
	if r.Digest != row.Digest || r.Name != row.Name {
		return candidate{}, fmt.Errorf(
			"its text and templates are those of recipe %s with digest %s, not %s: the database was changed by hand",
			r.Name,
			r.Digest,
			row.Digest,
		)
	}
	r.Revision = row.Revision
	return candidate{recipe: r, imported: row.ImportedAt}, nil
}
