package recipe

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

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
	} else if tool.Detector != "" {
		d.fail(entry.at("tool"), entry.name("tool"), "name a surface model or a classifier",
			"a taught detector cannot check objects")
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
	rule.IgnoreBorder, rule.MaxLengthPx = d.objectBorder(o)
	rule.Ranges = objectRanges(Settings{d, o}, d.recipe.Tools[g.Tool])
	g.Each = rule
	finder := d.finder(o, rule)
	g.Polygon = finder.Polygon
	g.View = finder.View
	if !entry.has("unit") {
		g.Unit = finder.Unit
	}
}

// objectBorder parses the keys "ignore_border" and "max_length_px".
func (d *recipeParser) objectBorder(o object) (ignored inspection.Sides, maxLengthPx float64) {
	const remedy = "list left, top, right or bottom"
	for _, name := range (Settings{d, o}).Texts("ignore_border", remedy) {
		if at := slices.Index(sideNames, name); at >= 0 {
			ignored |= inspection.SideLeft << at
		} else {
			d.fail(o.at("ignore_border"), o.name("ignore_border"), remedy, "%q is not a side", clip(name))
		}
	}
	if ignored != 0 {
		o.require("max_length_px", "write the length of the longest good object, so that nothing larger is ignored")
	}
	return ignored, o.number("max_length_px", 1, maxCoordinate, 0)
}

// objectRanges parses the key "ranges". The tool is the one that gives the objects their classes. An entry whose
// class the tool lacks is accepted and has no effect, so that removing a class leaves the recipe valid.
func objectRanges(each Settings, tool inspection.Tool) (all []inspection.ObjectRanges) {
	for _, s := range each.Mappings("ranges", rangeKeys{}) {
		r := inspection.ObjectRanges{Limits: map[inspection.ObjectMeasure]inspection.Range{}}
		r.Class = s.object.integer("number", 1, inspection.MaxClassNumber, 0, "write the number of a class under sort")
		if r.Class != 0 && tool.Classifier == nil {
			s.Fail("number", "remove it", "the region's tool sorts into no classes")
		}
		if r.Label = s.Text("class", "write one of the detector's classes"); r.Label != "" && tool.Detector == "" {
			s.Fail("class", "remove it, or name a classifier's class by its number",
				"only a count has ranges for a detector's classes")
		}
		for _, measure := range inspection.ObjectMeasures() {
			key := rangeKeyOf[measure]
			if !s.Has(key.name) {
				continue
			}
			ends := s.Numbers(key.name, 2, 0, key.highest)
			if ends[0] > ends[1] {
				s.Fail(key.name, "write [low, high]", "%g is above %g, so no object would pass", ends[0], ends[1])
			}
			r.Limits[measure] = inspection.Range{Min: ends[0], Max: ends[1]}
		}
		isSame := func(other inspection.ObjectRanges) bool { return other.Class == r.Class && other.Label == r.Label }
		if slices.ContainsFunc(all, isSame) {
			each.Fail("ranges", "join the two entries", "two entries describe the same objects")
		}
		all = append(all, r)
	}
	return all
}

// rangeKeyOf contains the key of each measure in an entry of "ranges", and the highest limit that it accepts.
var rangeKeyOf = map[inspection.ObjectMeasure]struct {
	name    string
	highest float64
}{
	inspection.MeasureArea:       {"area_px", 2 * maxCoordinate * maxCoordinate},
	inspection.MeasureLength:     {"length_px", 2 * maxCoordinate},
	inspection.MeasureSolidity:   {"solidity", 1},
	inspection.MeasureSilhouette: {"silhouette_px", 2 * maxCoordinate * maxCoordinate},
	inspection.MeasureGreyLevel:  {"grey", math.MaxUint8},
}

// missingFinder reports that no region above this one has the name in the key "of".
func (d *recipeParser) missingFinder(o object, name string) {
	for _, cells := range d.cellsOf {
		if len(cells) == 0 || cells[0].Name != (inspection.Cell{Row: 1, Column: 1}).Name(name) {
			continue
		}
		remedy := fmt.Sprintf("remove its key repeat, or give each of its cells %s to %s a region with each",
			cells[0].Name, cells[len(cells)-1].Name)
		d.fail(o.at("of"), o.name("of"), remedy,
			"region %q is divided into %d cells, which cannot be one finder", clip(name), len(cells))
		return
	}
	d.fail(o.at("of"), o.name("of"), "name a region that stands above this one in the list",
		"there is no region %q so far", clip(name))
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
		d.missingFinder(o, rule.Of)
	case finder.Each != nil:
		d.fail(o.at("of"), o.name("of"), "name region "+finder.Each.Of, "objects cannot be found within objects")
	case counts && len(rule.Classes) > 0:
		d.fail(o.at("classes"), o.name("classes"), "remove it", "the objects of a %s have no class", tool.Kind)
	case counts:
		return finder
	case len(tool.Classes) == 0:
		d.fail(o.at("of"), o.name("of"), "name a region with a count or a detector",
			"region %q finds no objects", finder.Name)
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

// formatRanges returns the value of the key "ranges" as one line of YAML.
func formatRanges(all []inspection.ObjectRanges) string {
	// Brackets are escaped, so that the end of the list can be found again.
	brackets := strings.NewReplacer("[", `\x5b`, "]", `\x5d`, "{", `\x7b`, "}", `\x7d`)
	var entries []string
	for _, r := range all {
		var keys []string
		if r.Class != 0 {
			keys = append(keys, "number: "+strconv.Itoa(r.Class))
		}
		if r.Label != "" {
			keys = append(keys, "class: "+brackets.Replace(strconv.Quote(r.Label)))
		}
		for _, measure := range inspection.ObjectMeasures() {
			if limits, isLimited := r.Limits[measure]; isLimited {
				ends := formatNumbers([]float64{limits.Min, limits.Max})
				keys = append(keys, fmt.Sprintf("%s: [%s, %s]", rangeKeyOf[measure].name, ends[0], ends[1]))
			}
		}
		entries = append(entries, "{"+strings.Join(keys, ", ")+"}")
	}
	return "[" + strings.Join(entries, ", ") + "]"
}
