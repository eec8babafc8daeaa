package recipe

import (
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// release reads the predecessor and the rule. An absent limit allows no escape, and any number of false calls.
func (d *recipeParser) release() {
	if d.root.has("replaces") {
		d.recipe.Replaces = d.root.text("replaces")
		if d.recipe.Replaces == d.recipe.Name {
			d.fail(d.root.at("replaces"), "replaces", "name the earlier recipe", "a recipe cannot replace itself")
		}
	}
	n := d.root.fields["release"]
	if n == nil {
		return
	}
	o := d.object(n, "release", keysOf[releaseKeys]()...)
	rule := &inspection.ReleaseRule{
		MaxEscapes:    o.integer("max_escapes", 0, maxCount, 0, "write how many defective images may be missed"),
		MaxFalseCalls: 1,
		OtherApprover: o.choice("approver", "any", "other") == "other",
	}
	// A bare number could be a count, a share or a percentage.
	const remedy = "write a share of the good images, from 0% to 100%"
	if n := o.scalar("max_false_calls", "a percentage", remedy, "!!str"); n != nil {
		number, isPercent := strings.CutSuffix(n.Value, "%")
		percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		if inRange := percent >= 0 && percent <= 100; !isPercent || err != nil || !inRange {
			d.fail(n, "release.max_false_calls", remedy, "%q is not allowed", clip(n.Value))
		}
		rule.MaxFalseCalls = percent / 100
	}
	d.recipe.Release = rule
}
