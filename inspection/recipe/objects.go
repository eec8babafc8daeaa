package recipe

import (
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

const (
	maxObjectMarginPx = 1000
	maxObjectCropPx   = 8192
)

// sideNames lists the values of "ignore_border" in the order of the bits of inspection.Sides.
var sideNames = []string{"left", "top", "right", "bottom"}

// each parses the "each" key of region g, whose tool must have been read. The region takes its outline and its view
// from its finder.
func (d *recipeParser) each(entry object, g *inspection.Region) {
	for _, key := range []string{"box", "polygon", "repeat", "view", "kind"} {
		if entry.has(key) {
			d.fail(
				entry.at(key),
				entry.name(key),
				"remove it",
				"a region with each lies wherever its objects are found",
			)
		}
	}
	if tool, known := d.recipe.Tools[g.Tool]; known && tool.Model.Name == "" {
		d.fail(entry.at("tool"), entry.name("tool"), "name a tool with a model", "a %s cannot check objects", tool.Kind)
	}
	o := d.object(entry.at("each"), entry.name("each"), keysOf[eachKeys]()...)
	o.require("max", "write the largest number of objects that an image can show")
	rule := &inspection.ObjectRule{
		Of:       o.text("of"),
		Max:      o.integer("max", 1, inspection.MaxObjects, inspection.MaxObjects, "write 1 to 256"),
		Classes:  Settings{d, o}.Texts("classes", "list the detector's labels"),
		MarginPx: o.number("margin_px", 0, maxObjectMarginPx, 0),
		Upright:  o.flag("upright"),
	}
	rule.Min = o.integer("min", 0, rule.Max, 1, "write a number from 0 to max")
	if o.has("size_px") {
		rule.Size.Width, rule.Size.Height = d.sides(o.at("size_px"), o.name("size_px"), minCellPx, maxObjectCropPx)
	}
	d.objectBorder(o, rule)
	g.Each = rule
	finder := d.finder(o, rule)
	g.Polygon = finder.Polygon
	g.View = finder.View
	if !entry.has("unit") {
		g.Unit = finder.Unit
	}
}

// objectBorder parses the keys "ignore_border" and "max_length_px".
func (d *recipeParser) objectBorder(o object, rule *inspection.ObjectRule) {
	const remedy = "list left, top, right or bottom"
	for _, name := range (Settings{d, o}).Texts("ignore_border", remedy) {
		if at := slices.Index(sideNames, name); at >= 0 {
			rule.IgnoreBorder |= inspection.SideLeft << at
		} else {
			d.fail(o.at("ignore_border"), o.name("ignore_border"), remedy, "%q is not a side", clip(name))
		}
	}
	if rule.IgnoreBorder != 0 {
		o.require("max_length_px", "write the length of the longest good object, so that nothing larger is ignored")
	}
	rule.MaxLengthPx = o.number("max_length_px", 1, maxCoordinate, 0)
}

// finder returns the region that the key "of" names, and checks that its tool can hand objects on as the rule asks. It
// returns the zero Region after an error.
func (d *recipeParser) finder(o object, rule *inspection.ObjectRule) inspection.Region {
	if !o.require("of", "name the region whose count or detector finds the objects") {
		return inspection.Region{}
	}
	finder := d.recipe.FinderOf(inspection.Region{Each: rule})
	tool := d.recipe.Tools[finder.Tool]
	_, counts := tool.Checker.(inspection.Finder)
	switch {
	case finder.Name == "":
		d.fail(o.at("of"), o.name("of"), "name a region that stands above this one in the list",
			"there is no region %q so far", clip(rule.Of))
	case finder.Each != nil:
		d.fail(o.at("of"), o.name("of"), "name region "+finder.Each.Of, "objects cannot be found within objects")
	case counts && len(rule.Classes) > 0:
		d.fail(o.at("classes"), o.name("classes"), "remove it", "the objects of a %s have no class", tool.Kind)
	case counts:
		return finder
	case len(tool.Classes) == 0:
		d.fail(o.at("of"), o.name("of"), "name a region with a count or a detector",
			"region %q finds no objects", finder.Name)
	case rule.Upright:
		d.fail(o.at("upright"), o.name("upright"), "remove it", "only a count knows how its objects are turned")
	default:
		d.checkHandedOn(o, rule, finder.Tool)
		return finder
	}
	return inspection.Region{}
}

// checkHandedOn refuses thresholds for the classes that a detector hands on, because only the check of an object
// decides whether that object is a defect.
func (d *recipeParser) checkHandedOn(o object, rule *inspection.ObjectRule, name string) {
	tool := d.recipe.Tools[name]
	classes := rule.Classes
	if len(classes) == 0 {
		classes = slices.Sorted(maps.Keys(tool.Classes))
	}
	for _, class := range classes {
		if own, _ := tool.Rule(class); !own.Ignore {
			d.fail(o.at("of"), o.name("of"),
				"give that class ignore: true, or list only the other classes under each.classes",
				"tool %s hands on class %q, which is therefore no defect by itself", name, clip(class))
		}
	}
}
