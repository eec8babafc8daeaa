package recipe

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// maxToolRegions limits the number of regions that have a tool, because each adds a sample to the inference queue and a
// row to the result.
const maxToolRegions = 256

// checkToolCounts reports whether the numbers of tools and of regions with a tool are within their limit. It runs
// before any entry is parsed, because later checks compare each entry with all the others.
func (d *recipeParser) checkToolCounts() bool {
	withTool := 0
	if regions := d.root.fields["regions"]; regions != nil {
		for _, entry := range regions.Content {
			if _, tool := child(entry, "tool"); tool != nil {
				withTool++
			}
		}
	}
	if !d.checkToolRegionCount(withTool) {
		return false
	}
	if tools := d.root.fields["tools"]; tools != nil && len(tools.Content)/2 > maxToolRegions {
		d.fail(tools, "tools", "let several regions share one tool",
			"there are %d, and at most %d regions may have one", len(tools.Content)/2, maxToolRegions)
		return false
	}
	return true
}

func (d *recipeParser) checkToolRegionCount(count int) bool {
	if count > maxToolRegions {
		d.fail(d.root.at("regions"), "regions", "let one region cover several objects, and count them with expect",
			"%d have a tool, at most %d may", count, maxToolRegions)
	}
	return count <= maxToolRegions
}

// tools parses the "tools" section. If the recipe has no such section, it parses the top-level "model" and "classes"
// keys instead.
func (d *recipeParser) tools() {
	if !d.root.has("tools") {
		d.recipe.Model = d.model(d.root)
		d.recipe.Classes, d.recipe.Classifier = d.rules(d.root)
		d.checkWholeImageClassifier()
		if d.recipe.Detector = d.detector(d.root); d.recipe.Detector == inspection.DetectorFinder {
			d.fail(d.root.at("detector"), "detector", "move model, detector and classes into a tool",
				"only a region can hand objects on")
		}
		d.recipe.Objects = d.detectorRules(d.root, d.recipe.Detector)
		return
	}
	for _, key := range []string{"model", "classes", "sort", "unsure", "detector", "objects"} {
		if d.root.has(key) {
			d.fail(d.root.at(key), key, "move it into a tool", "the recipe has tools as well")
		}
	}
	o := d.object(d.root.at("tools"), "tools")
	if o.node.Kind == yaml.MappingNode && len(o.node.Content) == 0 {
		d.fail(o.node, "tools", "write name: {model: ..., classes: ...} lines", "it is empty")
	}
	d.recipe.Tools = map[string]inspection.Tool{}
	for _, name := range o.keys {
		if err := inspection.ValidName("tool", name); err != nil || name == "" || strings.Contains(name, "/") {
			d.fail(o.at(name), o.name(clip(name)), "write a short name without a slash", "it is not a valid name")
			continue
		}
		d.recipe.Tools[name] = d.tool(o.at(name), o.name(name))
	}
	d.assignBits(o.keys)
}

// noBit is a placeholder in Tool.Bit for a tool that has no "bit" key. assignBits replaces the placeholder.
const noBit = -1

// assignBits chooses the bit that represents each tool in the result sent to a PLC. A tool without a "bit" key gets the
// lowest free bit. Tools are processed in file order, so that appending a tool does not change the bits of the others.
func (d *recipeParser) assignBits(inFileOrder []string) {
	taken := map[int]bool{}
	for _, t := range d.recipe.Tools {
		taken[t.Bit] = true
	}
	free := 0
	for _, name := range inFileOrder {
		if t := d.recipe.Tools[name]; t.Bit == noBit {
			for taken[free] && free < inspection.LastToolBit {
				free++
			}
			taken[free] = true
			t.Bit = free
			d.recipe.Tools[name] = t
		}
	}
}

// model reads the model of a recipe or of a tool.
func (d *recipeParser) model(o object) (s inspection.ModelSelector) {
	const modelHint = `name a model of the repository, as in model: pcb-pair, or one version of it, as in model: pcb-pair@1`
	if !o.require("model", modelHint) {
		return s
	}
	text := o.text("model")
	if text == "" {
		return s
	}
	name, version, pinned := strings.Cut(text, "@")
	incomplete := name == "" || (pinned && version == "")
	hasSeparator := strings.ContainsAny(text, `/\`+inspection.ModelSeparator) || strings.Contains(version, "@")
	if incomplete || hasSeparator || strings.HasPrefix(text, ".") {
		d.fail(o.at("model"), o.name("model"), "write name or name@version", "%q is not a model name", text)
		return s
	}
	return inspection.ModelSelector{Name: name, Version: version}
}

// regionTool parses a region's "tool" and "kind" keys.
func (d *recipeParser) regionTool(o object, g *inspection.Region) {
	if o.has("kind") {
		g.Exclude = o.choice("kind", "include", "exclude") == "exclude"
	}
	if !o.has("tool") {
		if !o.has("each") {
			o.require("kind", "write include or exclude, or name the region's tool")
		}
		return
	}
	g.Tool = o.text("tool")
	_, known := d.recipe.Tools[g.Tool]
	switch {
	case g.Exclude:
		d.fail(o.at("kind"), o.name("kind"), "remove kind or tool", "an exclude region has no tool")
	case g.Tool == "" || known:
	case len(d.recipe.Tools) == 0:
		d.fail(o.at("tool"), o.name("tool"), "define it under tools", "the recipe has no tools")
	default:
		d.fail(o.at("tool"), o.name("tool"), suggest(g.Tool, d.toolNames()), "%q is not among the tools", g.Tool)
	}
}

// checkCoverage records errors for tools, views and regions that the recipe defines but would never inspect.
func (d *recipeParser) checkCoverage() {
	r := &d.recipe
	if len(r.Tools) == 0 || len(d.errs) > 0 {
		return
	}
	checked := slices.DeleteFunc(slices.Clone(r.Regions), func(g inspection.Region) bool { return g.Tool == "" })
	if !d.checkToolRegionCount(len(checked)) { // The key "repeat" has multiplied the entries.
		return
	}
	for _, name := range d.toolNames() {
		if !slices.ContainsFunc(checked, func(g inspection.Region) bool { return g.Tool == name }) {
			_, n := child(d.root.at("tools"), name)
			d.fail(n, "tools."+name, "add a region with tool: "+name+", or remove the tool", "no region has this tool")
		}
	}
	for _, view := range r.Views {
		if len(r.ToolRegions(view)) == 0 {
			d.fail(d.root.at("views"), "views", "give it a region with a tool", "no tool checks view %q", view)
		}
	}
	for i, n := range d.root.list("regions") {
		d.checkCells(d.cellsOf[i], func(g inspection.Region) {
			d.checkRegion(n, "regions["+strconv.Itoa(i)+"]", g, checked)
		})
	}
	d.checkSerialReachesViews(checked)
	if d.root.has("tiling") {
		d.fail(d.root.at("tiling"), "tiling", "remove it, and divide a large region with repeat",
			"the recipe has tools, whose regions are cut out instead of tiles")
	}
}

// checkRegion reports a parse error if region g could not be inspected. `checked` lists the regions that have a tool.
//   - If g is an include region without a tool, it must overlap one of those.
//   - If g has a tool, it must lie inside the image. If the tool has class rules, no exclude region may hide all of g.
func (d *recipeParser) checkRegion(n *yaml.Node, field string, g inspection.Region, checked []inspection.Region) {
	if g.Tool == "" {
		if !g.Exclude && !slices.ContainsFunc(checked, g.Overlaps) {
			d.fail(n, field, "name its tool", "include region %q is outside every region with a tool", g.Name)
		}
		return
	}
	hasClasses := len(d.recipe.Tools[g.Tool].Classes) > 0 // An exclude region affects only tools that have class rules.
	for _, other := range d.recipe.Regions {
		if hasClasses && other.Hides(g) {
			d.fail(n, field, "remove the exclude region, and leave the area out of the other tools' regions",
				"exclude region %q hides all of region %q from its own tool", other.Name, g.Name)
		}
	}
	b := g.Box()
	size, _ := d.recipe.SizeOf(g.View)
	framed := size != inspection.Size{} && d.recipe.Reference.Align == inspection.AlignNone
	if b.X1 < 0 || b.Y1 < 0 || framed && (b.X2 > float64(size.Width) || b.Y2 > float64(size.Height)) {
		d.fail(n, field, "draw it inside", "region %q reaches beyond the image", g.Name)
	}
}

// checkSerialReachesViews requires the recipe to list its "views" if only some views show the serial number. For
// example, if only the top shows the serial, the part could pass on the top image alone. Listing both top and bottom
// makes the verdict wait for both.
func (d *recipeParser) checkSerialReachesViews(checked []inspection.Region) {
	r := &d.recipe
	reads := func(g inspection.Region) bool { return r.ReadsSerial(g.View) }
	if !slices.ContainsFunc(checked, reads) {
		return
	}
	for _, g := range checked {
		if !reads(g) && (len(r.Views) == 0 || g.View != "" && !slices.Contains(r.Views, g.View)) {
			d.fail(d.root.at("views"), "views", "list all views of a part, so that it waits for each",
				"only some views show the code that sets the serial, and region %q is checked in others", g.Name)
			return
		}
	}
}

func (d *recipeParser) toolNames() (names []string) {
	for name := range d.recipe.Tools {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// expect parses the "expect" and "present_at" keys of a class, and reports whether "expect" is present.
func (d *recipeParser) expect(o object, label string, c *inspection.ClassRule) bool {
	if !o.has("expect") {
		for _, key := range []string{"present_at", "doubtful_at", "offered"} {
			if o.has(key) {
				d.fail(o.at(key), o.name(key), "add expect, or remove it", "nothing is counted")
			}
		}
		return false
	}
	for _, key := range []string{"review_at", "reject_at", "max_count", "ignore"} {
		if o.has(key) {
			d.fail(o.at(key), o.name(key), "remove it, or remove expect", "an expected class is counted, not called")
		}
	}
	if label == "*" {
		d.fail(o.at("expect"), o.name("expect"), "name the class to count", `"*" cannot be counted`)
	}
	c.Ignore = true
	c.Expect = d.count(o, "expect")
	c.Offered = d.count(o, "offered")
	c.PresentAt = o.number("present_at", 0, 1, DefaultPresentAt)
	if c.PresentAt < d.recipe.ReportAt {
		d.fail(o.at("present_at"), o.name("present_at"), "raise it, or set report_at lower",
			"%g is below report_at %g, under which nothing is kept", c.PresentAt, d.recipe.ReportAt)
	}
	c.DoubtfulAt = o.number("doubtful_at", 0, 1, 0)
	if o.has("doubtful_at") && (c.DoubtfulAt < d.recipe.ReportAt || c.DoubtfulAt > c.PresentAt) {
		d.fail(o.at("doubtful_at"), o.name("doubtful_at"), "write a score between the two",
			"%g is not between report_at %g and present_at %g", c.DoubtfulAt, d.recipe.ReportAt, c.PresentAt)
	}
	return true
}

// count parses the value of a key such as "expect", which is either a number or a mapping with min and max. It returns
// nil if the key is absent.
func (d *recipeParser) count(o object, key string) *inspection.Count {
	const remedy = "write a number, or a range as in {min: 1} or {min: 2, max: 4}"
	if !o.has(key) {
		return nil
	}
	if o.at(key).Kind != yaml.MappingNode {
		n := o.integer(key, 0, maxCount, 0, remedy)
		return &inspection.Count{Min: n, Max: n}
	}
	ends := d.object(o.at(key), o.name(key), keysOf[countKeys]()...)
	c := inspection.Count{
		Min: ends.integer("min", 0, maxCount, 0, remedy),
		Max: ends.integer("max", 0, maxCount, inspection.NoMaximum, remedy),
	}
	if c.Min > c.Max {
		d.fail(ends.node, ends.path, "swap the two, or correct one",
			"the lower limit %d is above the upper limit %d", c.Min, c.Max)
	} else if c == (inspection.Count{Max: inspection.NoMaximum}) {
		d.fail(ends.node, ends.path, remedy, "it allows every count")
	}
	return &c
}
