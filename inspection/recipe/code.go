package recipe

import (
	"regexp"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// The limits of module_px. Smaller dots cannot be told apart.
const minModulePx, maxModulePx = 3, 200

// codeTool reads the keys code, sets and matches of a tool.
func (d *recipeParser) codeTool(tool object) *inspection.CodeSpec {
	o := d.object(tool.at("code"), tool.name("code"), keysOf[codeKeys]()...)
	spec := &inspection.CodeSpec{
		Dotted:   o.flag("dotted"),
		ModulePx: o.number("module_px", minModulePx, maxModulePx, 0),
		Pattern:  codePattern(o),
	}
	if o.require("format", "write datamatrix, qr or code128") {
		// choice has reported a name that is none of them.
		spec.Format, _ = inspection.ParseCodeFormat(o.choice("format", "datamatrix", "qr", "code128"))
	}
	switch {
	case spec.Dotted && spec.Format == inspection.Code128:
		d.fail(o.at("dotted"), o.name("dotted"), "remove it", "only datamatrix and qr can be dotted")
	case spec.Dotted:
		o.require("module_px", "give the distance from one dot to the next, in pixels")
	case o.has("module_px"):
		d.fail(o.at("module_px"), o.name("module_px"), "add dotted: true, or remove it", "only a dotted code needs it")
	}
	codeUses(tool, "sets", inspection.CodeSets, spec)
	codeUses(tool, "matches", inspection.CodeMatches, spec)
	return spec
}

// codePattern reads a regular expression, and anchors it: a pattern for eight digits must not accept nine.
func codePattern(o object) *regexp.Regexp {
	const remedy = `write a regular expression in single quotes, as in 'PC\d{8}'`
	n := o.scalar("pattern", "text", remedy, "!!str", "!!int")
	if n == nil {
		return nil
	}
	pattern, err := regexp.Compile(n.Value) // on its own, so that a stray bracket cannot pair with those below
	if err == nil {
		pattern, err = regexp.Compile(`^(?s:` + pattern.String() + `)$`)
	}
	if err != nil {
		o.fail(n, o.name("pattern"), remedy, "%v", err)
		return nil
	}
	for _, group := range pattern.SubexpNames() {
		if group != "" && group != "serial" && group != "lot" {
			o.fail(n, o.name("pattern"), "name it serial or lot", "group %q has no meaning", clip(group))
		}
	}
	return pattern
}

// codeUses reads serial, lot, or a list of both.
func codeUses(tool object, key string, use inspection.CodeUse, spec *inspection.CodeSpec) {
	if !tool.has(key) {
		return
	}
	fields := []*yaml.Node{tool.at(key)}
	if fields[0].Kind == yaml.SequenceNode {
		fields = tool.list(key)
	}
	uses := map[string]*inspection.CodeUse{"serial": &spec.Serial, "lot": &spec.Lot}
	for _, n := range fields {
		switch known := uses[n.Value]; {
		case known == nil:
			tool.fail(n, tool.name(key), "write serial, lot or [serial, lot]", "%s is not allowed", describe(n))
		case *known != inspection.CodeUnused:
			const remedy = "name it once: sets also compares it with a value that was announced"
			tool.fail(n, tool.name(key), remedy, "%s is named twice", n.Value)
		default:
			*known = use
		}
	}
}

// checkSerialReachesViews reports a recipe under which a serial could pass without one of its images. A frame without
// a code gets its serial through the run id, and only views makes the part wait for it.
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
