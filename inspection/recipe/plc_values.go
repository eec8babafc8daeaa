package recipe

import (
	"fmt"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// plcValues parses the list "plc_values". The tools and the regions must have been parsed first.
func (d *recipeParser) plcValues() {
	entries := d.root.list("plc_values")
	if len(entries) > inspection.MaxPLCValues {
		remedy := fmt.Sprintf("list at most %d, or read all values over OPC UA", inspection.MaxPLCValues)
		d.fail(d.root.at("plc_values"), "plc_values", remedy, "the list has %d values", len(entries))
		return
	}
	for i, n := range entries {
		var ref inspection.ValueRef
		if n.Kind != yaml.ScalarNode || n.Value != "none" {
			ref = d.plcValue(d.object(n, fmt.Sprintf("plc_values[%d]", i), keysOf[plcValueKeys]()...))
		}
		d.recipe.PLCValues = append(d.recipe.PLCValues, ref)
	}
}

// plcValue parses one entry of "plc_values", and checks that the recipe really measures that value. Otherwise a typo
// would go unnoticed until the PLC got no value.
func (d *recipeParser) plcValue(o object) inspection.ValueRef {
	const example = "write an entry such as {region: bore, value: diameter}"
	ref := inspection.ValueRef{View: o.text("view"), Region: o.text("region"), Value: o.text("value")}
	if !o.require("region", example) || !o.require("value", example) {
		return ref
	}
	var measuring []string
	regions := d.recipe.Regions
	if d.recipe.Classifier != nil || d.recipe.Detector != "" {
		regions = []inspection.Region{{Name: inspection.WholeImage}}
	}
	for _, g := range regions {
		if g.Name == ref.Region && !d.recipe.Tools[g.Tool].Outdated.IsZero() { // Its values are unknown.
			return ref
		}
		names := d.recipe.NumberNames(g)
		if names == nil {
			continue
		}
		if g.Name != ref.Region {
			measuring = append(measuring, g.Name)
			continue
		}
		if !slices.Contains(names, ref.Value) {
			d.fail(o.at("value"), o.name("value"), suggest(ref.Value, names),
				"the tool of region %s measures no number named %q", g.Name, ref.Value)
		}
		d.checkValueView(o, ref.View, g)
		return ref
	}
	remedy := "add a region with a tool that measures, such as a gauge"
	if len(measuring) > 0 {
		remedy = suggest(ref.Region, measuring)
	}
	d.fail(o.at("region"), o.name("region"), remedy, "%q is not a region in which a number is measured", ref.Region)
	return ref
}

func (d *recipeParser) checkValueView(o object, view string, g inspection.Region) {
	switch {
	case view != "" && g.View != "" && view != g.View:
		d.fail(o.at("view"), o.name("view"), "remove the key", "region %s is measured only in view %q", g.Name, g.View)
	case view != "":
		d.checkView(o.at("view"), o.name("view"), view)
	case g.View == "" && len(d.recipe.Views) > 1:
		o.require("view", "name one view, because region "+g.Name+" is measured in all of them")
	}
}
