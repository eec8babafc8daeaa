package recipe

import (
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
)

// release parses the keys "replaces", "fitted_to" and "release". The last says how well a draft must do on the test
// images before it is released. Its defaults allow no missed defects and any number of false calls.
func (d *recipeParser) release() {
	if d.root.has("replaces") {
		d.recipe.Replaces = d.root.text("replaces")
		if d.recipe.Replaces == d.recipe.Name {
			d.fail(d.root.at("replaces"), "replaces", "name the earlier recipe", "a recipe cannot replace itself")
		}
	}
	d.recipe.FittedTo = Settings{d, d.root}.Texts("fitted_to", "write ids such as 3fa85f-00002a, or remove the key")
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
	const remedy = "write a share of the good images, from 0% to 100%"
	if n := o.scalar("max_false_calls", "a percentage", remedy, "!!str"); n != nil {
		share, ok := parsePercentage(n.Value)
		if !ok {
			d.fail(n, "release.max_false_calls", remedy, "%q is not allowed", clip(n.Value))
		}
		rule.MaxFalseCalls = share
	}
	d.recipe.Release = rule
}

func (d *recipeParser) reviewShare() {
	const remedy = "write a share of the good parts above 0% and up to 50%, such as 5%"
	if n := d.root.scalar("review_share", "a percentage", remedy, "!!str"); n != nil {
		share, ok := parsePercentage(n.Value)
		if !ok || share == 0 || share > 0.5 {
			d.fail(n, "review_share", remedy, "%q is not allowed", clip(n.Value))
		}
		d.recipe.ReviewShare = share
	}
}

// parsePercentage converts text such as "5%" to a fraction from 0 to 1. The percent sign is required, because a bare
// number would be ambiguous.
func parsePercentage(text string) (share float64, ok bool) {
	number, isPercent := strings.CutSuffix(text, "%")
	percent, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
	return percent / 100, isPercent && err == nil && percent >= 0 && percent <= 100
}
