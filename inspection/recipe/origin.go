package recipe

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// origin parses the origin of a constant, which is the word "file" or a camera's full name.
func (d *recipeParser) origin(n *yaml.Node, field string) string {
	const remedy = "write file, or a camera as LINE/STATION/CAMERA"
	o := object{reader: d.reader, fields: map[string]*yaml.Node{field: n}}
	if n = o.scalar(field, "text", remedy, "!!str"); n == nil {
		return ""
	}
	names := strings.SplitN(n.Value, "/", 3)
	isInvalid := func(name string) bool { return name == "" || inspection.ValidName(field, name) != nil }
	if n.Value != inspection.OriginFile && (len(names) < 3 || slices.ContainsFunc(names, isInvalid)) {
		d.fail(n, field, remedy, "%q is not an origin", clip(n.Value))
	}
	return n.Value
}

// toolOrigins parses a tool's key "origin", which holds one origin or a list of origins.
func (d *recipeParser) toolOrigins(tool object) (origins []string) {
	const key = "origin"
	if !tool.has(key) {
		return nil
	}
	if tool.at(key).Kind != yaml.SequenceNode {
		return []string{d.origin(tool.at(key), tool.name(key))}
	}
	for i, n := range tool.list(key) {
		origins = append(origins, d.origin(n, tool.name(key)+"["+strconv.Itoa(i)+"]"))
	}
	return origins
}

// scaleOrigin parses the key "px_per_mm_origin", which has the same two forms as "px_per_mm".
func (d *recipeParser) scaleOrigin() {
	const key = "px_per_mm_origin"
	if !d.root.has(key) {
		return
	}
	d.recipe.PxPerMMOrigin = map[string]string{}
	if n := d.root.at(key); n.Kind != yaml.MappingNode {
		origin := d.origin(n, key)
		for view := range d.recipe.PxPerMM {
			d.recipe.PxPerMMOrigin[view] = origin
		}
		return
	}
	o := d.object(d.root.at(key), key)
	for _, view := range o.keys {
		if _, ok := d.recipe.PxPerMM[view]; !ok {
			d.fail(o.at(view), o.name(clip(view)), "use the keys of px_per_mm", "px_per_mm has no such entry")
		}
		d.recipe.PxPerMMOrigin[view] = d.origin(o.at(view), o.name(clip(view)))
	}
}

// checkTemplateOrigins validates "reference.origins". Only the editor uses the values.
func (d *recipeParser) checkTemplateOrigins() {
	if !d.ref.has("origins") {
		return
	}
	o := d.object(d.ref.at("origins"), d.ref.name("origins"))
	for _, template := range o.keys {
		d.origin(o.at(template), o.name(clip(template)))
	}
}
