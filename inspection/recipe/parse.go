package recipe

import (
	"fmt"
	"math"
	"path/filepath"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// Limits and defaults of the schema.
const (
	MaxYAML         = 1 << 20 // MaxYAML is the maximum size of a recipe file, in bytes.
	DefaultReportAt = 0.05    // DefaultReportAt is the lowest score at which a detection is recorded.
	// DefaultMaxCandidates is how many detections are recorded in addition to the reported defects.
	DefaultMaxCandidates = 100
	DefaultSeverity      = 3 // DefaultSeverity is midway between 1 (cosmetic) and 5 (safety).
	// DefaultPresentAt is the lowest score at which an expected object counts as present.
	DefaultPresentAt = 0.5
	// DefaultMinIgnoredScore is how sure a classifier must be, by default, that a part is good. The scores of the
	// ignored classes, which stand for good parts, must add up to at least this value.
	DefaultMinIgnoredScore = 0.5

	minBudget, maxBudget           = time.Millisecond, time.Hour
	minPartTimeout, maxPartTimeout = time.Second, 24 * time.Hour
	maxCount                       = 1_000_000
)

// Parse builds a recipe from its YAML and its template images. The argument `source`, such as a file name, appears only
// in error messages. Each template needs Key, Format and Data. If a template has a Digest, the Digest must match Data.
//
// The returned error has type Errors, lists all problems, and matches inspection.ErrInvalid. Unlike FromRevision, Parse
// leaves Recipe.Revision at 0.
func Parse(source string, yaml []byte, templates []inspection.Template) (*inspection.Recipe, error) {
	d := read(source, yaml)
	// Refuse a folder outside the recipe's directory, because an export could not write the templates there.
	if d.folder != "" && !filepath.IsLocal(d.folder) {
		const remedy = "name a folder inside the recipe's own directory, relative to its file"
		d.fail(d.ref.at("folder"), "reference.folder", remedy, "%q lies outside", clip(d.folder))
	}
	d.addTemplates(templates)
	return d.finish(yaml)
}

// recipeParser holds a partly parsed recipe and its errors.
type recipeParser struct {
	*reader
	recipe inspection.Recipe
	folder string // folder is the value of reference.folder, or "" if that key is missing.
	root   object
	ref    object // ref is the "reference" section. If the recipe has no such section, ref.node is nil.

	// cellsOf[i] lists the regions made from entry i of "regions". An entry with a "repeat" key makes a grid of
	// regions.
	cellsOf [][]inspection.Region
}

// finish returns the recipe, or all collected errors.
func (d *recipeParser) finish(yaml []byte) (*inspection.Recipe, error) {
	if len(d.errs) > 0 {
		d.errs.sort()
		if d.more > 0 {
			d.errs = append(
				d.errs,
				&Error{
					Source:  d.source,
					Problem: fmt.Sprintf("%d more faults", d.more),
					Remedy:  "fix these first",
				},
			)
		}
		return nil, d.errs
	}
	d.recipe.Digest = digest(content(yaml), Templates(&d.recipe))
	return &d.recipe, nil
}

// read parses everything but the templates.
func read(source string, data []byte) *recipeParser {
	d := &recipeParser{reader: &reader{source: source}}
	if len(data) > MaxYAML {
		d.fail(nil, "", "move regions or classes that are not needed out of it",
			"the file has %d bytes, at most %d are read", len(data), MaxYAML)
		return d
	}
	n := d.document(data)
	if n == nil {
		return d
	}
	if !utf8.Valid(data) { // YAML allows UTF-16, but the API carries a recipe as UTF-8
		d.fail(nil, "", "save it with that encoding", "the file is not in UTF-8")
		return d
	}
	d.root = d.object(n, "", keysOf[Schema]()...)
	if n.Kind != yaml.MappingNode || !d.checkToolCounts() {
		return d
	}
	d.names()
	d.release()
	d.reference()
	d.views()
	d.viewUnits()
	d.cameraSettings()
	d.image()
	d.belt()
	d.tiling()
	d.scale()
	d.scaleOrigin()
	d.setup()
	d.report()
	d.tools()
	d.regions()
	for name, tool := range d.recipe.Tools {
		if user, ok := tool.Checker.(inspection.LayoutUser); ok {
			tool.Checker = user.WithLayout(&d.recipe, name)
			d.recipe.Tools[name] = tool
		}
	}
	d.plcValues()
	d.challenge()
	d.policies()
	d.checkDatum()
	d.checkCoverage()
	return d
}

func (d *recipeParser) names() {
	d.recipe.Number = uint16(
		d.root.integer("number", 1, math.MaxUint16, 0, "write a number that fits a PLC's register"),
	)
	if d.root.require("name", "name the recipe as the frames will, as in name: board-top") {
		d.recipe.Name = d.root.text("name")
		if strings.ContainsAny(d.recipe.Name, `/\`) {
			d.fail(d.root.at("name"), "name", "use another separator", "%q contains a slash", d.recipe.Name)
		}
		if inspection.TestSetRecipe(d.recipe.Name) != d.recipe.Name {
			d.fail(d.root.at("name"), "name", "use another separator", "%q contains a colon", d.recipe.Name)
		}
	}
}

func (d *recipeParser) image() {
	n := d.root.fields["image"]
	if n == nil {
		return
	}
	o := d.object(n, "image", keysOf[imageKeys]()...)
	l := &d.recipe.Image
	*l = d.imageNumbers(o)
	if o.has("size") {
		l.Size = d.sizes(o.at("size"))
	}
	l.Profile = d.profileLimit(o)
	l.RefuseRepeated = o.flag("refuse_repeated")
	l.AllowRepeated = o.has("refuse_repeated") && !l.RefuseRepeated
	if o.has("proposed") {
		d.object(o.at("proposed"), o.name("proposed"))
	}
}

// imageNumbers reads the limits of brightness, contrast and sharpness.
func (d *recipeParser) imageNumbers(o object) (l inspection.ImageLimits) {
	for _, f := range []struct {
		key string
		top float64
		to  **float64
	}{
		{"min_mean", 255, &l.MinMean},
		{"max_mean", 255, &l.MaxMean},
		{"min_contrast", 255, &l.MinContrast},
		{"min_sharpness", 1e9, &l.MinSharpness},
		{"min_sharpness_from_contrast", 255, &l.MinSharpnessFromContrast},
		{"max_sharpness", 1e9, &l.MaxSharpness},
	} {
		if o.has(f.key) {
			x := o.number(f.key, 0, f.top, 0)
			*f.to = &x
		}
	}
	l.SharpnessScale = o.integer("sharpness_scale", 1, inspection.MaxSharpnessScale, 0,
		"copy it from the image_stats from which the limits of sharpness were taken")
	if l.MinMean != nil && l.MaxMean != nil && *l.MinMean >= *l.MaxMean {
		d.fail(o.at("min_mean"), o.name("min_mean"), "lower it, or raise max_mean",
			"%g is not below max_mean %g: no image would pass", *l.MinMean, *l.MaxMean)
	}
	return l
}

func (d *recipeParser) views() {
	d.recipe.PartTimeout = inspection.DefaultPartTimeout
	if d.root.has("part_timeout") {
		d.recipe.PartTimeout = d.root.duration("part_timeout", minPartTimeout, maxPartTimeout)
	}
	seen := map[string]bool{}
	for i, n := range d.root.list("views") {
		field := "views[" + strconv.Itoa(i) + "]"
		o := object{reader: d.reader, fields: map[string]*yaml.Node{field: n}}
		view := o.text(field)
		switch {
		case view == "":
		case seen[view]:
			d.fail(n, field, "remove one of them", "view %q appears twice", view)
		case view == "*":
			d.fail(n, field, "name the views that make a part complete", "* is not a view")
		default:
			seen[view] = true
			d.recipe.Views = append(d.recipe.Views, view)
		}
	}
}

func (d *recipeParser) viewUnits() {
	n := d.root.fields["view_units"]
	if n == nil || !d.root.require("views", "list the views that view_units names, so that a missing one is noticed") {
		return
	}
	o := d.object(n, "view_units")
	d.recipe.ViewUnits = map[string]string{}
	for _, view := range o.keys {
		d.checkView(o.at(view), o.name(view), view)
		if o.require(view, "name the unit that the view shows") {
			d.recipe.ViewUnits[view] = o.text(view)
		}
	}
}

// checkView reports an error if the recipe has a "views" list and view is not in it. Otherwise the settings for a
// misspelt view would be silently ignored.
func (d *recipeParser) checkView(n *yaml.Node, field, view string) {
	if len(d.recipe.Views) == 0 {
		return
	}
	for _, v := range d.recipe.Views {
		if v == view {
			return
		}
	}
	d.fail(n, field, suggest(view, d.recipe.Views)+", or add it to views", "%q is not among the recipe's views", view)
}

// setup parses the "imported" and "calibration" keys.
func (d *recipeParser) setup() {
	d.recipe.Imported = d.root.flag("imported")
	n := d.root.scalar("calibration", "a name", inspection.CalibrationNameRule, "!!str", "!!int", "!!float")
	if n == nil {
		return
	}
	if d.recipe.Calibration = n.Value; !inspection.IsCalibrationName(n.Value) {
		d.fail(n, "calibration", inspection.CalibrationNameRule, "it is not a valid name")
	}
}

func (d *recipeParser) scale() {
	n := d.root.fields["px_per_mm"]
	if n == nil {
		return
	}
	const lowest, highest = 1e-6, 1e6
	if n.Kind != yaml.MappingNode {
		if x, ok := d.value(n, "px_per_mm", lowest, highest); ok {
			d.recipe.PxPerMM = map[string]float64{"*": x}
		}
		return
	}
	o := d.object(n, "px_per_mm")
	d.recipe.PxPerMM = map[string]float64{}
	for _, view := range o.keys {
		if view != "*" {
			d.checkView(o.at(view), o.name(view), view)
		}
		d.recipe.PxPerMM[view] = o.number(view, lowest, highest, 1)
	}
	if len(o.keys) == 0 {
		d.fail(n, "px_per_mm", "write a number, or view: number lines", "it is empty")
	}
}

func (d *recipeParser) regions() {
	seen := map[string]bool{}
	claim := func(o object, name string) {
		if name != "" && seen[name] {
			d.fail(o.at("name"), o.name("name"), "give every region a name of its own", "%q appears twice", name)
		}
		seen[name] = true
	}
	for i, n := range d.root.list("regions") {
		path := "regions[" + strconv.Itoa(i) + "]"
		o := d.object(n, path, keysOf[regionKeys]()...)
		g := inspection.Region{View: o.text("view"), Unit: o.text("unit")}
		if o.require("name", "name the region; defects in it will say so") {
			g.Name = o.text("name")
			claim(o, g.Name)
		}
		if g.View != "" {
			d.checkView(o.at("view"), o.name("view"), g.View)
		}
		d.regionTool(o, &g)
		g.Demand = d.demand(o, g.Tool)
		if o.has("each") {
			o.require("tool", "name the tool that checks each object")
			d.each(o, &g)
		} else {
			g.Polygon = d.outline(o)
		}
		cells := d.cells(o, g)
		d.checkCells(cells, func(cell inspection.Region) {
			if cell.Name != g.Name {
				claim(o, cell.Name)
			}
			// For a region that is divided into cells, only the region as a whole has to lie on the part. On a round
			// part, for example, the corner cells may lie outside.
			if cell.Divided {
				cell = g
			}
			d.checkOnMask(o, cell)
		})
		d.cellsOf = append(d.cellsOf, cells)
		d.recipe.Regions = append(d.recipe.Regions, cells...)
	}
}

func (d *recipeParser) polygon(n *yaml.Node, field string) []inspection.Point {
	nodes := d.elements(n, field)
	before := len(d.errs)
	if n.Kind == yaml.SequenceNode && (len(nodes) < 3 || len(nodes) > maxPoints) {
		d.fail(n, field, "write its corners in order, the last one joins the first",
			"it has %d points: want 3 to %d", len(nodes), maxPoints)
		return nil
	}
	var points []inspection.Point
	for i, p := range nodes {
		at := field + "[" + strconv.Itoa(i) + "]"
		xy := d.elements(p, at)
		if len(xy) != 2 {
			if p.Kind == yaml.SequenceNode {
				d.fail(p, at, "write [x, y]", "it has %d numbers", len(xy))
			}
			continue
		}
		x, _ := d.value(xy[0], at, -maxCoordinate, maxCoordinate)
		y, _ := d.value(xy[1], at, -maxCoordinate, maxCoordinate)
		points = append(points, inspection.Point{X: x, Y: y})
	}
	if len(d.errs) > before || n.Kind != yaml.SequenceNode {
		return nil
	}
	if problem := PolygonProblem(points); problem != "" {
		d.fail(n, field, "write the corners in order around the region, each once", "%s", problem)
	}
	return points
}

func (d *recipeParser) report() {
	d.recipe.ReportAt = d.root.number("report_at", 0, 1, DefaultReportAt)
	d.recipe.MinIgnoredScore = d.root.number("min_ignored_score", 0, 1, DefaultMinIgnoredScore)
	d.recipe.MaxCandidates = d.root.integer("max_candidates", 0, 10_000, DefaultMaxCandidates, "write 0 to 10000")
	d.recipe.MaxDefects = d.root.integer("max_defects", 1, maxCount, 0,
		"write 1 or more, or remove the line for no limit; to fail on the first defect use reject_at")
}

func (d *recipeParser) policies() {
	if d.root.require("budget", "state the time from receipt to verdict, as in budget: 150ms") {
		d.recipe.Budget = d.root.duration("budget", minBudget, maxBudget)
	}
	if n := d.root.fields["fallback"]; n != nil && n.Kind == yaml.ScalarNode && strings.EqualFold(n.Value, "PASS") {
		d.fail(n, "fallback", "write FAIL, REVIEW or UNDETERMINED",
			"PASS is refused: it means that the model ran and found nothing, and a fallback answers when nobody judged")
	} else if v, err := inspection.ParseVerdict(d.root.choice("fallback", "FAIL", "REVIEW", "UNDETERMINED")); err == nil {
		d.recipe.Fallback = v
	}
	if n := d.root.fields["noun"]; n != nil {
		d.recipe.Noun = d.labels(d.object(n, "noun"))
	}
	if n := d.root.fields["keep"]; n != nil {
		d.keep(d.object(n, "keep", keysOf[keepKeys]()...))
	}
	d.recipe.EjectOnly = d.root.flag("eject_only")
	d.spotCheck()
	d.reviewShare()
}

func (d *recipeParser) spotCheck() {
	const remedy = "write none, all, or 1/50 for one passed frame in fifty"
	n := d.root.scalar("spot_check", "none, all or 1/N", remedy, "!!str")
	if n == nil {
		return
	}
	share, ok := parseKeep(n.Value)
	if !ok || share.PassBytesPerSecond > 0 {
		d.fail(n, "spot_check", remedy, "%q is not allowed", clip(n.Value))
	}
	// Enable spot checks only if the recipe uses a model. In a spot check, an operator looks at a passed frame for
	// missed defects. That does not work for measurements, which cannot be verified by eye.
	if len(d.recipe.ModelTools()) > 0 {
		d.recipe.SpotCheckEvery = share.PassEvery
	}
}

func (d *recipeParser) keep(o object) {
	const remedy = "write none, all, 1/10 for every tenth, or 1MB/s for all up to that rate"
	d.recipe.Keep.Reduced = o.flag("reduced")
	n := o.scalar("pass", "none, all, 1/N or a rate", remedy, "!!str")
	if n == nil {
		return
	}
	policy, ok := parseKeep(n.Value)
	if !ok {
		d.fail(n, "keep.pass", remedy, "%q is not allowed", clip(n.Value))
	}
	policy.Reduced = d.recipe.Keep.Reduced
	d.recipe.Keep = policy
}

func parseKeep(text string) (_ inspection.KeepPolicy, ok bool) {
	if share, ok := strings.CutPrefix(text, "1/"); ok {
		every, err := strconv.ParseUint(share, 10, 31)
		return inspection.KeepPolicy{PassEvery: int(every)}, err == nil && every > 0
	}
	if number, ok := strings.CutSuffix(text, "MB/s"); ok {
		const megabyte, least, most = 1e6, 0.001, 1e6
		rate, err := strconv.ParseFloat(strings.TrimSpace(number), 64)
		policy := inspection.KeepPolicy{PassEvery: 1, PassBytesPerSecond: rate * megabyte}
		return policy, err == nil && rate >= least && rate <= most
	}
	if text == "all" {
		return inspection.KeepPolicy{PassEvery: 1}, true
	}
	return inspection.KeepPolicy{}, text == "none"
}
