package train

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

const recipeText = `# The recipe of a taught product. docs/how-to/recipes.md explains each line.
name: %[1]s
%[2]sreport_at: 0.1
budget: %[3]s
fallback: REVIEW
keep: {pass: 1/100, reduced: true} # passed frames: one in 100 at full size, the others as the model saw them
spot_check: ` + inspection.TaughtSpotCheck + `               # of the passed frames go to review, to measure escapes
`

const firstRule = `"*": {review_at: 0.5}        # an operator decides; add reject_at once you have seen how defects score
`

// boxText gives the model a region, so that all of the model's patches lie in the box.
const boxText = `regions:                       # nothing else is inspected
  - {name: ` + boxRegion + `, tool: ` + boxTool + `, box: [%d, %d, %d, %d]}
tools:
  ` + boxTool + `:
    model: %s
    classes:
      ` + firstRule

// needsQuotes matches the valid names that YAML may read as something other than text.
var needsQuotes = regexp.MustCompile(`^([0-9].*|true|false|null)$`)

// TemplateFolder returns the folder for the named product's template image, relative to the product's recipe file.
func TemplateFolder(name string) string { return name + "-template" }

// RecipeText returns the YAML of the first recipe for a newly trained product. The limits should come from
// Model.Limits. The regions in `ignore` are in pixels of the camera frame.
func RecipeText(name string, limits inspection.ImageLimits, ignore []inspection.Region, a Alignment, c Choice) string {
	var b strings.Builder
	b.WriteString(recipe.ReferenceYAML(a.Reference, TemplateFolder(name)))
	b.WriteString(limits.YAML())
	if c.ReviewShare > 0 {
		fmt.Fprintf(&b, "review_share: %.4g%%\n", 100*c.ReviewShare)
	}
	if len(ignore) > 0 {
		b.WriteString("regions:                       # the model is blind here: these may grow, but not shrink\n")
	}
	for _, g := range ignore {
		var corners []string
		for _, p := range g.Polygon {
			corners = append(corners, fmt.Sprintf("[%g, %g]", p.X, p.Y))
		}
		fmt.Fprintf(&b, "  - {name: %s, kind: exclude, polygon: [%s]}\n", g.Name, strings.Join(corners, ", "))
	}
	if needsQuotes.MatchString(name) {
		name = strconv.Quote(name)
	}
	checks := "model: " + name + "\n" + b.String() + "classes:\n  " + firstRule
	if box := a.Box; !box.Empty() {
		checks = b.String() + fmt.Sprintf(boxText, box.Min.X, box.Min.Y, box.Max.X, box.Max.Y, name)
	}
	return fmt.Sprintf(recipeText, name, checks, cmp.Or(c.Budget, defaultBudget))
}
