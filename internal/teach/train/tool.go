package train

import (
	"cmp"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// ForRecipe returns a copy of the training request, adapted to how the recipe uses the model:
//   - RunsPerPart and Budget come from the recipe. So does ReviewShare, if it was zero.
//   - If the model inspects regions, MaxSide is about the size of the largest, because upscaling adds no detail.
//     The window of a belt gets no such limit. On real images of 176 px, the grade standard missed 56 of 200 defects at
//     that size, and 40 at its default size.
//   - If a region is divided into a grid of cells, Cells lists the cells.
func (r Request) ForRecipe(recipe *inspection.Recipe, model string) Request {
	r.ReviewShare = cmp.Or(r.ReviewShare, recipe.ReviewShare)
	r.RunsPerPart = RunsPerPart(recipe)
	r.Budget = recipe.Budget
	var cells models.Cells
	for _, g := range recipe.Regions {
		if recipe.Tools[g.Tool].Model.Name == model {
			pixels := g.Box().W() * g.Box().H()
			if g.Each != nil {
				pixels = float64(g.Each.Size.Width * g.Each.Size.Height)
			}
			r.MaxSide = max(r.MaxSide, int(math.Sqrt(pixels)), graph.MinSide)
			if cell := models.CellOf(g); !slices.Contains(cells, cell) {
				cells = append(cells, cell)
			}
		}
	}
	if len(cells) > 1 {
		r.Cells = cells
	}
	return r
}

// RunsPerPart returns the number of model runs that a recipe needs per part, over all views and regions. It is at least
// 1. A region that stands for each object counts once, because only the images tell how many objects there are.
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
