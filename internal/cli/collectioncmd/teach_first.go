package collectioncmd

import (
	"context"

	"github.com/assay-vision/assay/inspection/recipe"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// teachFirstRecipe asks the node for the recipe of a new product with these choices, and makes the request teach it.
func (t *teaching) teachFirstRecipe(ctx context.Context, choices *assayv1.ProposeRecipeRequest) error {
	choices.Recipe = t.req.GetRecipe()
	choices.CycleTime = t.req.GetCycleTime()
	resp, err := assayv1.NewCollectionServiceClient(t.conn).ProposeRecipe(ctx, choices)
	if err != nil {
		return err
	}
	text := []byte(resp.GetYaml())
	r, err := recipe.Parse("the new recipe", text, nil)
	if err == nil {
		t.teachRecipe(r, text)
	}
	return err
}
