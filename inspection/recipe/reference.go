package recipe

import (
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// These defaults and limits apply to recipes that locate the part at any angle.
const (
	DefaultMinScore            = 0.6 // the minimum score of a pattern match
	DefaultMaskMarginPx        = 8
	DefaultSilhouetteThreshold = 0.35 // a share of the part's contrast

	// lowestMinScore is the lower limit of min_score, because background clutter can reach this score by chance.
	lowestMinScore = 0.4
	maxAreas       = inspection.MaxAreas
)

// These keys of the "reference" section are valid with both locators, or with only one of them.
var (
	locatorKeys    = []string{"max_angle_deg", "symmetry", "mask", "mask_margin_px", "window", "fixtures"}
	rigidKeys      = []string{"min_score", "patterns"}
	silhouetteKeys = []string{"silhouette_threshold", "area_px", "length_px", "paint_background"}
)

func (d *recipeParser) reference() {
	n := d.root.fields["reference"]
	if n == nil {
		return
	}
	d.ref = d.object(n, "reference", keysOf[referenceKeys]()...)
	if d.ref.require("folder", "name the folder with the template images, relative to this file") {
		if s := d.ref.scalar("folder", "text", "put it in quotes", "!!str"); s != nil {
			d.folder = s.Value
			if d.folder == "" {
				d.fail(s, "reference.folder", "name the folder with the template images", "it is empty")
			}
		}
	}
	d.checkTemplateOrigins()
	spec := &d.recipe.Reference
	spec.Patterns = d.areas("patterns")
	spec.Mask = d.areas("mask")
	spec.Window = d.areas("window")
	spec.Fixtures = d.areas("fixtures")
	d.alignment()
	d.unseenMargin()
}

// alignment reads the key align, and the keys that depend on it.
func (d *recipeParser) alignment() {
	spec := &d.recipe.Reference
	switch d.ref.choice("align", "none", "translation", "rigid", "silhouette") {
	case "rigid":
		spec.Align = inspection.AlignRigid
		spec.MinScore = d.ref.number("min_score", lowestMinScore, 1, DefaultMinScore)
		d.locator()
		d.refuseKeys(silhouetteKeys, inspection.AlignSilhouette, "no silhouette is measured")
		return
	case "silhouette":
		d.silhouette()
		return
	case "translation":
		spec.Align = inspection.AlignTranslation
		if d.ref.require("max_shift_px", "state beyond which shift in pixels a frame is refused") {
			spec.MaxShiftPx = d.ref.number("max_shift_px", 0, 10_000, 0)
		}
	default:
		if d.ref.has("max_shift_px") {
			const remedy = "set align: translation, or remove the line"
			d.fail(d.ref.at("max_shift_px"), "reference.max_shift_px", remedy, "no shift is measured with align: none")
		}
	}
	d.refuseKeys(slices.Concat(locatorKeys, rigidKeys), inspection.AlignRigid, "no part is located")
	d.refuseKeys(silhouetteKeys, inspection.AlignSilhouette, "no part is located")
}

// unseenMargin reads the key unseen_margin_px. The alignment must have been read.
func (d *recipeParser) unseenMargin() {
	const key = "unseen_margin_px"
	if d.recipe.Reference.Align != inspection.AlignTranslation {
		d.refuseKeys([]string{key}, inspection.AlignTranslation, "no shifted template is compared")
	} else if d.ref.has(key) {
		d.recipe.Reference.UnseenMarginPx = new(d.ref.number(key, 0, 10_000, 0))
	}
}

// refuseKeys records an error for each of the keys that is present, because they need another alignment.
func (d *recipeParser) refuseKeys(keys []string, needed inspection.Align, reason string) {
	for _, key := range keys {
		if d.ref.has(key) {
			remedy := "set align: " + needed.String() + ", or remove the line"
			d.fail(d.ref.at(key), d.ref.name(key), remedy, "%s with align: %s", reason, d.recipe.Reference.Align)
		}
	}
}

func (d *recipeParser) silhouette() {
	spec := &d.recipe.Reference
	spec.Align = inspection.AlignSilhouette
	spec.SilhouetteThreshold = d.ref.number("silhouette_threshold", 0.05, 0.9, DefaultSilhouetteThreshold)
	spec.AreaPx = d.silhouetteLimits("area_px")
	spec.LengthPx = d.silhouetteLimits("length_px")
	spec.PaintBackground = d.ref.flag("paint_background")
	d.locator()
	d.refuseKeys(rigidKeys, inspection.AlignRigid, "no edges are matched")
	if spec.Symmetry > 2 {
		d.fail(d.ref.at("symmetry"), "reference.symmetry", "write round, or set align: rigid",
			"a silhouette with %d equal poses has no angle", spec.Symmetry)
	}
}

// silhouetteLimits reads a lower and an upper limit. It returns the zero value if the key is absent.
func (d *recipeParser) silhouetteLimits(key string) (limits [2]float64) {
	const most = 1e9
	nodes := d.ref.list(key)
	if len(nodes) == len(limits) {
		for i, n := range nodes {
			limits[i], _ = d.value(n, d.ref.name(key), 1, most)
		}
	}
	if d.ref.has(key) && limits[0] >= limits[1] {
		d.fail(d.ref.at(key), d.ref.name(key), "write [least, most] in pixels", "it is not a range")
	}
	return limits
}

// checkDatum records an error for each tool and region that needs a more exact pose than a silhouette gives.
func (d *recipeParser) checkDatum() {
	r := &d.recipe
	if r.Reference.Align != inspection.AlignSilhouette {
		return
	}
	for _, name := range d.toolNames() {
		if kind := kinds[r.Tools[name].Kind]; kind.NeedsDatum {
			d.fail(d.ref.at("align"), "reference.align", "set align: rigid, or remove the tool",
				"a silhouette's centroid moves with a defect, so it is no datum for the %s %q", kind.Name, name)
		}
	}
	if symmetry := r.Reference.Symmetry; len(r.Regions) > 0 && (symmetry == inspection.Round || symmetry == 2) {
		d.fail(d.ref.at("symmetry"), "reference.symmetry", "set align to rigid or none, or remove the regions",
			"the angle of a symmetric silhouette is unknown, so regions cannot follow the part")
	}
}

// locator reads the keys that both locators have.
func (d *recipeParser) locator() {
	spec := &d.recipe.Reference
	spec.MaxShiftPx = d.ref.number("max_shift_px", 1, 10_000, 0)
	spec.MaxAngleDeg = d.ref.number("max_angle_deg", 1, 180, 180)
	if d.ref.has("mask") || d.ref.has("mask_margin_px") && d.ref.require("mask", "outline the part that it is around") {
		spec.MaskMarginPx = d.ref.number("mask_margin_px", 0, 1000, DefaultMaskMarginPx)
	}
	if n := d.ref.fields["symmetry"]; n != nil && n.Kind == yaml.ScalarNode && n.Value == "round" {
		spec.Symmetry = inspection.Round
		return
	}
	spec.Symmetry = d.ref.integer("symmetry", 1, inspection.MaxSymmetry, 0,
		"write the number of poses that look alike, such as a gear's teeth, or round for a smooth disc")
}

// areas reads a list of boxes and polygons.
func (d *recipeParser) areas(key string) []inspection.Area {
	nodes := d.ref.list(key)
	if len(nodes) > maxAreas {
		d.fail(d.ref.at(key), d.ref.name(key), "join some", "it has %d entries, at most %d", len(nodes), maxAreas)
		return nil
	}
	var areas []inspection.Area
	for i, n := range nodes {
		o := d.object(n, d.ref.name(key)+"["+strconv.Itoa(i)+"]", keysOf[areaKeys]()...)
		areas = append(areas, inspection.Area{Template: o.text("template"), Polygon: d.outline(o)})
	}
	return areas
}

// outline reads the "box" or "polygon" key of o and returns the corners of that shape.
func (d *recipeParser) outline(o object) []inspection.Point {
	switch {
	case o.has("box") && o.has("polygon"):
		d.fail(o.at("polygon"), o.name("polygon"), "remove one of them", "there is a box too")
	case o.has("box"):
		return d.boxCorners(o.at("box"), o.name("box"))
	case o.require("polygon", "write its corners in pixels, as in [[0, 0], [640, 0], [640, 480]], or a box"):
		return d.polygon(o.at("polygon"), o.name("polygon"))
	}
	return nil
}

func (d *recipeParser) boxCorners(n *yaml.Node, field string) []inspection.Point {
	const remedy = "write [left, top, right, bottom] in pixels"
	nodes := d.elements(n, field)
	if len(nodes) != 4 {
		if n.Kind == yaml.SequenceNode {
			d.fail(n, field, remedy, "it has %d numbers", len(nodes))
		}
		return nil
	}
	var sides [4]float64
	for i, side := range nodes {
		var ok bool
		if sides[i], ok = d.value(side, field, -maxCoordinate, maxCoordinate); !ok {
			return nil
		}
	}
	b := inspection.Box{X1: sides[0], Y1: sides[1], X2: sides[2], Y2: sides[3]}
	if b.W() <= 0 || b.H() <= 0 {
		d.fail(n, field, remedy, "it has no area")
		return nil
	}
	return inspection.BoxArea(b).Polygon
}

// checkAreaTemplates records an error for each area that names an unknown template. Otherwise, an area with a mistyped
// template name would be ignored silently.
func (d *recipeParser) checkAreaTemplates() {
	spec := &d.recipe.Reference
	keys := slices.Sorted(maps.Keys(spec.Templates))
	check := func(key string, areas []inspection.Area) {
		for _, a := range areas {
			if a.Template != "" && !slices.Contains(keys, a.Template) {
				d.fail(d.ref.at(key), d.ref.name(key), suggest(a.Template, keys), "there is no template %q", a.Template)
			}
		}
	}
	check("patterns", spec.Patterns)
	check("mask", spec.Mask)
	check("window", spec.Window)
	check("fixtures", spec.Fixtures)
}

// checkOnMask records an error if the centre of region g lies outside the part's outline (reference.mask), where a tool
// would see only a blank background. It considers only the masks that apply to g's view.
func (d *recipeParser) checkOnMask(o object, g inspection.Region) {
	mask := slices.DeleteFunc(slices.Clone(d.recipe.Reference.Mask), func(a inspection.Area) bool {
		return a.Template != "" && a.Template != g.View
	})
	if len(mask) == 0 || g.Exclude || g.Polygon == nil {
		return
	}
	b := g.Box()
	centre := inspection.Point{X: (b.X1 + b.X2) / 2, Y: (b.Y1 + b.Y2) / 2}
	if !slices.ContainsFunc(mask, func(a inspection.Area) bool { return a.Polygon == nil || a.Contains(centre) }) {
		d.fail(o.node, o.path, "draw it in px of the template, or widen the mask",
			"its centre is outside reference.mask, where nothing is inspected")
	}
}
