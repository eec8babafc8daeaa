package tools

import (
	"fmt"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection/recipe"
)

func TestRecipeListsOnlyPLCValuesThatItMeasures(t *testing.T) {
	const head = `
name: r
budget: 1s
image: {size: [64, 64]}
views: [top, side]
regions:
  - {name: bore, view: top, tool: gauge, box: [0, 0, 64, 64]}
  - {name: pocket, tool: count, box: [0, 0, 32, 32], repeat: {columns: 2, pitch_px: [32, 0]}}
  - {name: surface, tool: model, box: [0, 0, 64, 64]}
tools:
  gauge: {gauge: {measure: diameter, object: dark, unit: px, nominal: 30, tolerance: 1, max_deviation: 1,
                  caliper: {pick: strongest}, grey_outside: [0, 255]}}
  count: {count: {object: dark, min: 1, diameter_px: 10}}
  model: {model: m, classes: {"*": {reject_at: 0.5}}}
`
	const diameter = "{region: bore, value: diameter}, "
	for _, c := range []struct{ list, want string }{
		{diameter + "none, {region: pocket-r1c2, value: count, view: side}", "[bore/diameter  side/pocket-r1c2/count]"},
		{strings.Repeat("none, ", 7) + diameter, "[       bore/diameter]"},
		{strings.Repeat(diameter, 9), "list at most 8"},
		{"{region: bore, value: diametre}", "did you mean diameter?"},
		{"{region: boer, value: diameter}", "did you mean bore?"},
		{"{region: bore, value: diameter, view: side}", `only in view "top"`},
		{"{region: pocket, value: count, view: top}", "pocket-r1c1"},
		{"{region: pocket-r1c1, value: count}", "name one view"},
		{"{region: pocket-r1c1, value: count, view: back}", "not among the recipe's views"},
		{"{region: surface, value: score}", "not a region in which a number is measured"},
		{"{region: bore}", "plc_values[0].value"},
		{"diameter", "want a mapping"},
	} {
		r, err := recipe.Parse("r.yaml", []byte(head+"plc_values: ["+c.list+"]"), nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(r.PLCValues)
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.list, got, c.want)
		}
	}
}
