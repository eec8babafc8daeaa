package gauge

import (
	"cmp"
	"math"
	"math/cmplx"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{
		Name:       "gauge",
		Keys:       toolKeys{},
		Parse:      parse,
		Local:      []string{"masters"},
		NeedsDatum: true,
	})
}

type toolKeys struct {
	// The tool measures one dimension in each region. It also reports the `deviation` from the fitted shape, and the
	// uncorrected `reading` in px. The result is UNDETERMINED if fewer than 70 % of the scan lines find a clear edge on
	// the fitted shape. With the key `caliper`, the tool only measures. Required.
	Gauge gaugeKeys `yaml:"gauge"`
}

type gaugeKeys struct {
	// The dimension to measure. For a width, draw the region across both edges. For a circle's diameter or centre, draw
	// the region around the circle. Leave 10 px beyond each edge. A centre uses the same coordinates as the regions. A
	// distance or an angle needs `from` and `to`. The largest width is measured over the outermost points of both
	// sides, such as a thread's crests, and the smallest width over the innermost points, such as a neck. With `caliper`,
	// one straight edge has a `position`, which grows upwards or to the right, and an `edge_angle`, which is 0 at a
	// right angle to the scan and grows clockwise. Values: `width`, `largest_width`, `smallest_width`, `diameter`,
	// `centre_x`, `centre_y`, `distance`, `angle`, `position`, `edge_angle`. Required.
	Measure string `yaml:"measure"`
	// Selects the caliper mode, which suits parts that are lit from the front. It measures, and does not look for burrs
	// or chips. A missing edge is FAIL with the defect `edge_not_found`. The mode needs `grey_outside`, and allows none
	// of `max_deviation`, `two_point_px`, `thread`, `edges`, `edge`, `grey_inside` and the gauge's own `min_contrast`.
	// Default: none, in which case the gauge inspects the edge too.
	Caliper caliperKeys `yaml:"caliper"`
	// The unit of all lengths. Millimetres need a calibrated camera, `px_per_mm`, or masters of two different sizes.
	// Values: `mm`, `px`. Required.
	Unit string `yaml:"unit"`
	// The drawing's nominal size. With `tolerance`, it is the middle of the range that passes. With `min` or `max`, it
	// changes no verdict, and is only reported. Values: in `unit`, or degrees. Required with `tolerance`.
	Nominal float64 `yaml:"nominal"`
	// How far the value may be above or below `nominal` and still pass. Values: in `unit`, or degrees. Required without
	// `min` and `max`.
	Tolerance float64 `yaml:"tolerance"`
	// The smallest value that passes. Use `min` and `max` in place of `tolerance` for unequal or one-sided limits. For
	// example, 24 +0.05/-0 is `nominal: 24, min: 24, max: 24.05`. Values: in `unit`, or degrees. Default: no limit, but
	// a negative distance or angle gives REVIEW.
	Min float64 `yaml:"min"`
	// The largest value that passes. Values: in `unit`, or degrees. Default: no limit.
	Max float64 `yaml:"max"`
	// Makes the limits of a width or diameter apply to every pair of opposite points, which is the two-point size of
	// ISO 14405-1. The tool then also reports `smallest_two_point` and `largest_two_point`. The number is the length of
	// edge over which a median is taken first, so a speck of less than half that length counts only for
	// `max_deviation`. An arc must span more than 180 degrees. Values: px, 2 to 10000, or `none` to judge only the
	// fitted size. Default: like `none`, with a warning in the status.
	TwoPointPx any `yaml:"two_point_px"`
	// Measures a `largest_width` as a thread, pitch by pitch. The gauge's limits then also apply to the diameters
	// `lowest_crest` and `highest_crest`, and the tool reports `highest_root`, `pitch` and `crests` too. Write `none`
	// for a part without a thread. Default: like `none`, with a warning in the status.
	Thread threadKeys `yaml:"thread"`
	// The good part's number of edges, in all of the gauge's features. A disc has 1, a washer or a bar has 2, and a
	// glass tube that is seen from the side has 4. Another number gives REVIEW with the defect `wrong_feature`. A bore
	// that the gauge does not measure may be left out. Values: 1 to 100. Default: any, with a warning in the status.
	Edges int `yaml:"edges"`
	// The good part's grey level just inside the measured circle, or on the object's side of a straight edge, with a
	// margin for the light. Another level gives REVIEW with the defect `wrong_feature`. The editor takes this key from
	// the template. Values: `[low, high]`, 0 to 255. Default: any, with a warning in the status.
	GreyInside []float64 `yaml:"grey_inside"`
	// Like `grey_inside`, for the other side of the edge. With `caliper`, it is the grey level in which each caliper
	// must begin, or else that caliper finds no edge. Values: `[low, high]`, 0 to 255. Default: any, with a warning
	// in the status.
	GreyOutside []float64 `yaml:"grey_outside"`
	// How far an edge point may be from the fitted shape and still pass. This limit detects burrs, notches and taper. A
	// burr or chip is detected if its grey level differs from its surroundings by `min_contrast`, and by more than
	// their texture. A gap in the edge gives REVIEW with the defect `edge_gap`, and a textured patch beyond this limit
	// gives REVIEW with `rough_patch`. For the largest or smallest width, the fitted shape is a straight line along
	// each side, so allow for the depth of the thread or neck. Values: in `unit`. Required without `caliper`.
	MaxDeviation float64 `yaml:"max_deviation"`
	// Whether the area between the edges, or inside the circle, is darker or brighter than its surroundings. For a single
	// edge, this is the area behind the edge. Values: `dark`, `bright`, or `any` with `caliper`. Required without `from`.
	Object string `yaml:"object"`
	// Which edge to measure if several run side by side, as at a chamfer or a glass tube. The inner edge is nearest to
	// the object's middle, and the outer edge is furthest. `max_deviation` applies to all of the edges. Values:
	// `inner`, `outer`. Default: none, in which case finding several edges gives UNDETERMINED.
	Edge string `yaml:"edge"`
	// The direction in which a distance or angle counts as positive. Choose it so that a good part is positive and a
	// mirrored part is negative. For a distance, look along the edge's scan direction, and say whether the other
	// feature is ahead or behind. For an angle, picture an arrow into the object at each edge, and say which way the
	// first arrow turns to match the second. Values: `ahead`, `behind`, `clockwise`, `anticlockwise`. Default: inferred
	// from the boxes and their scan directions. If that is not possible for every image, the status warns, and the
	// recipe's release is blocked. A result whose value has no sign has the warning `unsigned`.
	Side string `yaml:"side"`
	// The direction in which a width or a single edge is scanned: 0 is to the right, and 90 is down. Values: degrees,
	// -360 to 360. Default: 0.
	DirectionDeg float64 `yaml:"direction_deg"`
	// The arc of the circle that is scanned, measured clockwise from the right. Values: `[from, to]` in degrees, 130 to
	// 360 apart. Default: the whole circle.
	ArcDeg []float64 `yaml:"arc_deg"`
	// The smallest change in grey level that is detected as an edge, a burr or a chip. Values: grey values, 5 to 250.
	// Default: 20.
	MinContrast float64 `yaml:"min_contrast"`
	// The edge or circle to measure from. Between two circles, the distance is measured from centre to centre. Any
	// other distance is measured perpendicular to the first edge. An angle is measured through the object between two
	// edges, up to 180 degrees. See `side` for the sign. Required for a distance or an angle.
	From featureKeys `yaml:"from"`
	// The edge or circle to measure to. Required for a distance or an angle.
	To featureKeys `yaml:"to"`
	// Parts of known size, which correct the gauge's offset. If their sizes differ by at least 20 %, they also
	// determine the scale. Measure the masters again after any change of light, exposure or focus. A frame uses the
	// masters that were taken with the same camera, sensor settings and calibration. If no master matches, the result
	// is UNDETERMINED until you confirm the gauge with a known part. An image file is assumed to come from the same
	// camera as the last master. Default: none, in which case a width can be off by more than 1 px.
	Masters []master `yaml:"masters"`
	// Makes every result UNDETERMINED until you add a master or confirm the gauge with a known part. Assay 0.1.0 set
	// this key when importing a recipe. Later versions set `imported` instead.
	NeedsSetup bool `yaml:"needs_setup"`
}

type featureKeys struct {
	// The shape to fit. Values: `edge`, `circle`. Required.
	Shape string `yaml:"shape"`
	// The area in which to search for the feature. It must lie within the region. Values: `[left, top, right, bottom]`,
	// as for a region. Required.
	Box []float64 `yaml:"box"`
	// Whether the area behind the edge, or inside the circle, is darker or brighter than its surroundings. Values:
	// `dark`, `bright`, or `any` with `caliper`. Required.
	Object string `yaml:"object"`
	// Which edge is measured if there are several. For straight edges, the inner edge is the deepest in the object.
	// Values: `inner`, `outer`. Default: the gauge's `edge`.
	Edge string `yaml:"edge"`
	// The direction in which an edge is scanned, pointing into the object. Values: degrees, -360 to 360. Default: 0.
	DirectionDeg float64 `yaml:"direction_deg"`
	// The arc of the circle that is scanned. Values: `[from, to]` in degrees. Default: the whole circle.
	ArcDeg []float64 `yaml:"arc_deg"`
	// Like the gauge's `grey_inside`, for this feature. Values: `[low, high]`, 0 to 255. Default: any, with a warning
	// in the status.
	GreyInside []float64 `yaml:"grey_inside"`
	// Like the gauge's `grey_outside`, for this feature. Values: `[low, high]`, 0 to 255. Default: any, with a warning
	// in the status.
	GreyOutside []float64 `yaml:"grey_outside"`
	// Overrides keys of the gauge's `caliper` for this feature. Values: a mapping like the gauge's `caliper`. Default:
	// none.
	Caliper any `yaml:"caliper"`
}

// pairKeys are the keys of the two features of a distance or an angle.
var pairKeys = [2]string{"from", "to"}

type master struct {
	// The master's true dimension. Values: in `unit`. Required.
	Size float64 `yaml:"size"`
	// The size in pixels that this tool measured on the master part. Copy it from the `reading` in the result. Values:
	// px. Required.
	Reading float64 `yaml:"reading"`
	// The camera that took the master's image. Values: `LINE/STATION/CAMERA`. Default: any uncalibrated camera for
	// which the tool has been confirmed.
	Camera string `yaml:"camera"`
	// The camera's crop and binning when the master part was measured. Copy the value from the result of that
	// measurement. Default: none. If `camera` is not set either, any crop and binning match.
	Sensor string `yaml:"sensor"`
	// The revision of the camera's calibration, as shown in the result for the master's image. Default: 0.
	Calibration int `yaml:"calibration"`
}

// These are the values of the recipe key `measure`.
const (
	width    = "width"
	diameter = "diameter"
	centreX  = "centre_x"
	centreY  = "centre_y"
	distance = "distance"
	angle    = "angle"

	largestWidth  = "largest_width"
	smallestWidth = "smallest_width"

	position  = "position"
	edgeAngle = "edge_angle"
)

// These are the values of the recipe key `edge`, which selects one of several parallel edges.
const (
	inner = "inner"
	outer = "outer"
)

// none is the value with which a recipe declines a recommended key.
const none = "none"

const (
	longest  = 1e6
	shortest = 1e-4
	degree   = math.Pi / 180
)

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("gauge", gaugeKeys{})
	measures := []string{
		width, largestWidth, smallestWidth, diameter, centreX, centreY, distance, angle, position, edgeAngle,
	}
	s.Require("measure", "write one of "+strings.Join(measures, ", "))
	s.Require("unit", "write mm or px")
	hasCalipers := s.Has("caliper")
	c := &checker{
		measure:      s.Choice("measure", measures...),
		unit:         s.Choice("unit", "mm", "px"),
		needsSetup:   s.Flag("needs_setup"),
		limits:       parseLimits(s),
		edgeCount:    int(s.Number("edges", 1, 100)),
		maxDeviation: s.Number("max_deviation", shortest, longest),
		minContrast:  cmp.Or(s.Number("min_contrast", 5, 250), defaultContrast),
	}
	switch c.measure {
	case width, largestWidth, smallestWidth:
		forbid(s, "from", "to", "side")
		near := parseFeature(s, false, hasCalipers)
		near.isContour = c.measure != width
		c.features = []feature{near, near.reversed()}
	case position, edgeAngle:
		forbid(s, "from", "to", "side")
		s.Require("caliper", "write caliper: {pick: first}, because only calipers measure a single edge")
		c.features = []feature{parseFeature(s, false, hasCalipers)}
	case diameter, centreX, centreY:
		forbid(s, "from", "to", "side")
		c.features = []feature{parseFeature(s, true, hasCalipers)}
	case distance:
		c.features = parsePair(s, "edge", "circle")
		c.side = parseSide(s, "ahead", "behind")
		if len(c.features) == 2 && c.features[0].arcDeg > 0 && c.features[1].arcDeg > 0 {
			forbid(s, "side")
		}
	case angle:
		c.features = parsePair(s, "edge")
		c.side = parseSide(s, "clockwise", "anticlockwise")
	}
	c.parseMasters(s)
	if hasCalipers {
		return inspection.Tool{Checker: parseCaliperMode(s, c)}
	}
	s.Require("max_deviation", "write the height of the largest burr that may pass")
	c.parseTwoPoint(s)
	c.parseThread(s)
	return inspection.Tool{Checker: c}
}

func (c *checker) parseMasters(s recipe.Settings) {
	if c.isAngle() {
		forbid(s, "masters")
	}
	leastReading := 0.0
	if c.measure == position { // An edge may lie on either side of its datum.
		leastReading = -longest
	}
	for _, m := range s.Mappings("masters", master{}) {
		m.Require("size", "write the master's true dimension")
		m.Require("reading", "try an image of the master, and copy its reading")
		c.masters = append(c.masters, master{
			Size:        m.Number("size", -longest, longest),
			Reading:     m.Number("reading", leastReading, longest),
			Camera:      m.Text("camera", "write LINE/STATION/CAMERA"),
			Sensor:      m.Text("sensor", "copy it from the master's result"),
			Calibration: int(m.Number("calibration", 0, math.MaxInt32)),
		})
	}
}

func parseSide(s recipe.Settings, positive, negative string) float64 {
	return map[string]float64{positive: 1, negative: -1}[s.Choice("side", positive, negative)]
}

func parsePair(s recipe.Settings, shapes ...string) (pair []feature) {
	forbid(s, "object", "direction_deg", "arc_deg", "grey_inside", "grey_outside")
	choice := s.Choice("edge", inner, outer)
	for _, key := range pairKeys {
		if !s.Require(key, "write a feature, as in {shape: edge, box: [10, 10, 60, 90], object: dark}") {
			continue
		}
		of := s.Mapping(key, featureKeys{})
		of.Require("shape", "write edge or circle")
		of.Require("box", "write [left, top, right, bottom] within the region")
		f := parseFeature(of, of.Choice("shape", shapes...) == "circle", s.Has("caliper"))
		f.choice = cmp.Or(f.choice, choice)
		f.box = of.Box("box")
		pair = append(pair, f)
	}
	return pair
}

func parseFeature(s recipe.Settings, round, hasCalipers bool) feature {
	s.Require("object", "write dark or bright")
	f := feature{choice: s.Choice("edge", inner, outer)}
	if hasCalipers {
		f.setObject(s.Choice("object", "dark", "bright", anyObject))
	} else {
		forbid(s, "caliper")
		f.setObject(s.Choice("object", "dark", "bright"))
	}
	f.grey = parseGrey(s)
	if !round {
		forbid(s, "arc_deg")
		f.direction = cmplx.Rect(1, degree*s.Number("direction_deg", -360, 360))
		return f
	}
	forbid(s, "direction_deg")
	ends := []float64{0, 360}
	if s.Has("arc_deg") {
		ends = s.Numbers("arc_deg", 2, -360, 720)
	}
	f.direction = cmplx.Rect(1, degree*ends[0])
	f.arcDeg = ends[1] - ends[0]
	if f.arcDeg < minArcDeg || f.arcDeg > 360 {
		s.Fail("arc_deg", "let it span 130 to 360 degrees: a shorter arc gives no radius", "it spans %g", f.arcDeg)
	}
	return f
}

func forbid(s recipe.Settings, keys ...string) {
	for _, key := range keys {
		if s.Has(key) {
			s.Fail(key, "remove it", "it has no effect on this measurement")
		}
	}
}
