package catalog

import (
	"context"
	"errors"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/plant/draft"
)

// prepareConversion saves the draft that converts the outdated tools of an active revision. It retries for as long as
// that revision is active. Every node of a cluster saves the same draft, because a draft's ID is a hash of its content.
// See ADR 0174.
func (c *Catalog) prepareConversion(ctx context.Context, n candidate) {
	name := n.recipe.Name
	request := draft.Request{
		By:     "upgrade",
		Reason: "converted after an upgrade: measure any master again, try good and bad parts, and release",
	}
	for retry := (backoff{}); c.plant.Active(inspection.RevisionRecipe, name).Number == n.revision.Number; {
		text, err := recipe.Converted(n.revision.Body)
		if err == nil {
			change := inspection.RecipeChange{
				YAML:      text,
				Templates: recipe.Templates(n.recipe),
				Base:      n.revision.Number,
			}
			request.Recipes = []inspection.RecipeChange{change}
			_, err = c.SaveDraft(ctx, request)
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		c.log.Error("the converted draft cannot be saved", "recipe", name, "error", err)
		if retry = retry.failed(); errors.Is(err, inspection.ErrInvalid) || !syncutil.Sleep(ctx, retry.pause) {
			return
		}
	}
}
