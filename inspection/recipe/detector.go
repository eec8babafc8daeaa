package recipe

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
)

// detector parses the key "detector" of a recipe or a tool.
func (d *recipeParser) detector(o object) inspection.DetectorUse {
	if !o.has("detector") {
		return ""
	}
	if o.has("sort") {
		d.fail(o.at("detector"), o.name("detector"), "keep one of the two", "sort is set as well")
	}
	return inspection.DetectorUse(o.choice("detector",
		string(inspection.DetectorCount), string(inspection.DetectorFinder), string(inspection.DetectorDefects)))
}

// Detector reads the key "detector". The result is empty if the key is absent.
func (s Settings) Detector() inspection.DetectorUse { return s.parser.detector(s.object) }

// detectorKeys declares the keys of "objects".
type detectorKeys struct {
	// How many objects of all classes together each region must contain. Any other number gives FAIL. The number is
	// recorded as the value `total_objects`. Values: a count, or a range such as `{min: 1, max: 4}`. Default: any number.
	Total any `yaml:"total"`
	// A total that teaching has offered because it confuses some classes. It works together with `offered` under
	// `classes`. To accept it, rename it to `total`. Values: as for `total`. Default: none.
	OfferedTotal any `yaml:"offered_total"`
	// The sides at which an object that the border cuts is not counted. The number of such objects is recorded as the
	// value `ignored_objects`. Values: a list of `left`, `top`, `right`, `bottom`. Default: every object counts.
	IgnoreBorder []string `yaml:"ignore_border"`
	// The length of the longest good object, which teaching writes. A longer object at the border is never ignored.
	// Values: px. Required with `ignore_border`.
	MaxLengthPx float64 `yaml:"max_length_px"`
	// The ranges of each class's measures, which teaching writes. A counted object outside a range gives REVIEW. An
	// object that the border cuts may be smaller. Default: any object.
	Ranges []rangeKeys `yaml:"ranges"`
	// Switches `ranges` off. Teaching again does not change this key.
	IgnoreRanges bool `yaml:"ignore_ranges"`
	// The colour of the background, which teaching writes. Grey levels and contrasts refer to the light in which the
	// background has this colour. Values: `[red, green, blue]` from 0 to 255. Default: no pixels are measured.
	Background []float64 `yaml:"background"`
	// The contrast from which a blob with a sharp edge between the boxes gives REVIEW, as the defect `unknown_object`.
	// Teaching writes 0 if the background is not plain. It needs `background`. Values: grey levels, 0 to 150. Default: 0,
	// so that nothing between the boxes is checked.
	ForeignContrast float64 `yaml:"foreign_contrast"`
	// The largest blob between the boxes that is ignored as dust. Values: square px. Required with `foreign_contrast`.
	MaxDustPx float64 `yaml:"max_dust_px"`
	// Switches `foreign_contrast` off. Teaching again does not change this key.
	IgnoreForeign bool `yaml:"ignore_foreign"`
}

// countOnlyKeys are the keys of "objects" that a finder has under "each" instead.
var countOnlyKeys = []string{"total", "offered_total", "ignore_border", "max_length_px", "ranges", "ignore_ranges"}

// detectorRules parses the key "objects" of a recipe or a tool.
func (d *recipeParser) detectorRules(owner object, use inspection.DetectorUse) (rules inspection.DetectorRules) {
	if !owner.has("objects") {
		return rules
	}
	if !use.LearnsParts() {
		d.fail(owner.at("objects"), owner.name("objects"), "remove it, or write detector: count",
			"only a taught detector of parts has objects")
		return rules
	}
	o := d.object(owner.at("objects"), owner.name("objects"), keysOf[detectorKeys]()...)
	s := Settings{d, o}
	for _, key := range countOnlyKeys {
		if use == inspection.DetectorFinder && s.Has(key) {
			s.Fail(key, "remove it", "a finder's objects are limited under each, in the region that checks them")
		}
	}
	rules.Total = d.count(o, "total")
	rules.OfferedTotal = d.count(o, "offered_total")
	rules.IgnoreBorder, rules.MaxLengthPx = d.objectBorder(o)
	rules.Ranges = objectRanges(s, inspection.Tool{Detector: use})
	rules.IgnoreRanges = s.Flag("ignore_ranges")
	rules.IgnoreForeign = s.Flag("ignore_foreign")
	rules.Background = d.background(s)
	needsPixels := func(r inspection.ObjectRanges) bool {
		return r.Limits[inspection.MeasureGreyLevel].Max+r.Limits[inspection.MeasureSilhouette].Max > 0
	}
	if slices.ContainsFunc(rules.Ranges, needsPixels) {
		s.Require("background", "teach the detector again, because grey and silhouette_px are measured against it")
	}
	return rules
}

// background parses the keys of "objects" that describe the background. It returns nil if they are absent.
func (d *recipeParser) background(s Settings) *inspection.Background {
	b := &inspection.Background{
		ForeignContrast: s.Number("foreign_contrast", 0, inspection.MaxForeignContrast),
		MaxDustPx:       s.Number("max_dust_px", 1, maxCoordinate*maxCoordinate),
	}
	if b.ForeignContrast > 0 {
		s.Require("background", "teach the detector again, which measures the background's colour")
		s.Require("max_dust_px", "write the area of the largest speck that may pass")
	}
	if !s.Has("background") {
		return nil
	}
	if d.recipe.Tiling != (inspection.Tiling{}) {
		s.Fail("background", "remove it, or remove tiling", "the background of tiles is not measured")
	}
	for i, level := range s.Numbers("background", len(b.Colour), 0, math.MaxUint8) {
		b.Colour[i] = int(level)
	}
	return b
}

// DetectorRules reads the key "objects" of a model with the given use.
func (s Settings) DetectorRules(use inspection.DetectorUse) inspection.DetectorRules {
	return s.parser.detectorRules(s.object, use)
}

// inTool returns the path of a key below a tool. The tool is empty for a recipe without tools.
func inTool(tool string, keys ...string) []string {
	if tool == "" {
		return keys
	}
	return append([]string{"tools", tool}, keys...)
}

// AddCount returns a recipe's YAML with a new rule, which expects exactly n objects of a class from a taught detector.
// The tool is empty for a recipe without tools, and must have no rule for the class yet. The errors are as in SetLimit.
func AddCount(text []byte, tool, class string, n int) ([]byte, error) {
	rule := fmt.Sprintf("{expect: %d, doubtful_at: %g}", n, inspection.DoubtfulScore)
	return setScalars(text, inTool(tool, "classes", strconv.Quote(class)), rule)
}

// OfferCount is like AddCount for the key "offered" of a class that has a rule. The limits must include any that are
// offered already.
func OfferCount(text []byte, tool, class string, limits inspection.Count) ([]byte, error) {
	return widenCount(text, inTool(tool, "classes", class, "offered"), limits)
}

// OfferTotal is like OfferCount for the key "offered_total". The tool must have the key "objects".
func OfferTotal(text []byte, tool string, limits inspection.Count) ([]byte, error) {
	return widenCount(text, inTool(tool, "objects", "offered_total"), limits)
}

func widenCount(text []byte, path []string, limits inspection.Count) (_ []byte, err error) {
	if old := nodeAt((&reader{}).document(text), path); old == nil || old.Kind != yaml.MappingNode {
		return setScalars(text, path, fmt.Sprintf("{min: %d, max: %d}", limits.Min, limits.Max))
	}
	if text, err = setScalars(text, append(slices.Clip(path), "min"), strconv.Itoa(limits.Min)); err != nil {
		return nil, err
	}
	return setScalars(text, append(slices.Clip(path), "max"), strconv.Itoa(limits.Max))
}

// SetGuards is like AddCount for the keys below "objects" that teaching measures. The rules must have a Background.
func SetGuards(text []byte, tool string, rules inspection.DetectorRules) (_ []byte, err error) {
	b := rules.Background
	text = withObjects(text, tool)
	// Each new key is inserted first, and must leave a valid recipe.
	set := func(key string, written ...string) {
		if err == nil {
			text, err = setScalars(text, inTool(tool, "objects", key), written...)
		}
	}
	set("background", formatNumbers([]float64{float64(b.Colour[0]), float64(b.Colour[1]), float64(b.Colour[2])})...)
	set("max_dust_px", formatNumbers([]float64{b.MaxDustPx})...)
	set("foreign_contrast", formatNumbers([]float64{b.ForeignContrast})...)
	if rules.MaxLengthPx > 0 {
		set("ranges", formatRanges(rules.Ranges))
		set("max_length_px", formatNumbers([]float64{rules.MaxLengthPx})...)
	}
	return text, err
}

// withObjects inserts the key "objects" before a tool's "classes", unless the tool has that key already.
func withObjects(text []byte, tool string) []byte {
	owner := nodeAt((&reader{}).document(text), inTool(tool))
	before, _ := child(owner, "classes")
	if key, _ := child(owner, "objects"); key != nil || before == nil {
		return text
	}
	e := editor{text: string(text), newline: "\n"}
	if strings.Contains(e.text, "\r\n") {
		e.newline = "\r\n"
	}
	const placeholder = "background: [0, 0, 0]"
	nextLine := e.newline + strings.Repeat(" ", before.Column-1)
	section := "objects:" + nextLine + "  " + placeholder + nextLine
	if owner.Style&yaml.FlowStyle != 0 {
		section = "objects: {" + placeholder + "}, "
	}
	e.replace(e.offset(before), e.offset(before), section)
	return []byte(e.text)
}
