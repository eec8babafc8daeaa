package inference

import (
	"cmp"
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// RegionWarnings returns warnings about what model m cannot see in the regions of the named tool of recipe r. They are
// no errors, because a stored recipe must still run.
func RegionWarnings(r *inspection.Recipe, tool string, m *models.Model) (warnings []inspection.Problem) {
	seen := SeenPercents(r, tool, m)
	for _, g := range r.Regions {
		if tool == "" || g.Tool != tool {
			continue
		}
		if g.Each != nil {
			if len(g.Each.Ranges) == 0 && len(m.Manifest.Training.Images) > 0 {
				const format = "recipe %s does not check the size of the objects in region %s, so a larger part, or two " +
					"parts that touch, can pass: teach model %s again, which measures the good objects"
				p := inspection.Problemf("OBJECT_SIZE_UNCHECKED", format, r.Name, g.Name, m.Ref.Name)
				warnings = append(warnings, p.With("recipe", r.Name).With("region", g.Name))
			}
			continue
		}
		if percent, isPartlySeen := seen[g.Name]; isPartlySeen {
			const format = "recipe %s: model %s sees only the middle %d %% of region %s, so it finds no defect in the " +
				"rest: draw the region in the shape of the model's input, or use a version of the model that does not crop"
			p := inspection.Problemf("REGION_PARTLY_SEEN", format, r.Name, m.Ref.Label(), percent, g.Name)
			p = p.With("recipe", r.Name).With("model", m.Ref.Name).With("region", g.Name).With("percent", percent)
			return append(warnings, p) // One warning is enough for the many cells of a grid.
		}
	}
	return warnings
}

// SeenPercents returns how many percent of each fixed region of the named tool model m inspects, by the region's name.
// It omits the regions that the model sees whole.
func SeenPercents(r *inspection.Recipe, tool string, m *models.Model) map[string]int {
	const leastPercent = 98 // A few pixels at the rim get lost in rounding.
	seen := map[string]int{}
	for _, g := range r.Regions {
		if tool == "" || g.Tool != tool || g.Each != nil {
			continue
		}
		if percent := int(math.Round(100 * seenShare(g, &m.Manifest))); percent < leastPercent {
			seen[g.Name] = percent
		}
	}
	return seen
}

// seenShare returns the share of a fixed region's area that a model inspects. Either the preprocessing or the graph may
// cut off the rest.
func seenShare(g inspection.Region, m *models.Manifest) float64 {
	in := m.Inputs[0]
	inspected := m.MapArea()
	share := inspected.W() * inspected.H() / float64(in.Width*in.Height)
	if size := g.Rect().Size(); in.Resize == models.Crop {
		ratio := float64(size.X*in.Height) / float64(size.Y*in.Width)
		side := cmp.Or(in.CropShare, 1)
		share *= min(ratio, 1/ratio) * side * side
	}
	return share
}
