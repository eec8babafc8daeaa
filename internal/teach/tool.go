package teach

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/taught"
)

// ForRecipe returns the request for a model of this recipe: with its RunsPerPart, its review share unless the request
// states one, and for a tool with MaxSide. That is about the side of the largest region, since enlarging adds no detail.
func (r Request) ForRecipe(recipe *inspection.Recipe, model string) Request {
	r.ReviewShare = cmp.Or(r.ReviewShare, recipe.ReviewShare)
	r.RunsPerPart = RunsPerPart(recipe)
	for _, g := range recipe.Regions {
		if recipe.Tools[g.Tool].Model.Name == model {
			r.MaxSide = max(r.MaxSide, int(math.Sqrt(g.Box().W()*g.Box().H())), taught.MinSide)
		}
	}
	return r
}

// RunsPerPart counts the views and regions of a part that a recipe gives to models. It is at least 1.
func RunsPerPart(r *inspection.Recipe) (runs int) {
	views := max(len(r.Views), 1)
	if len(r.Tools) == 0 {
		return views
	}
	for _, g := range r.Regions {
		switch {
		case r.Tools[g.Tool].Model.Name == "":
		case g.View == "":
			runs += views
		default:
			runs++
		}
	}
	return max(runs, 1)
}
