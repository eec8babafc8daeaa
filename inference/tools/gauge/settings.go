package gauge

import (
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
	// The tool measures one dimension in each region with calipers. It also reports the `agreement` of the calipers,
	// and the uncorrected `reading` in px. A missing edge is FAIL with the defect `edge_not_found`. Required.
	Gauge gaugeKeys `yaml:"gauge"`
}

type gaugeKeys struct {
	// The dimension to measure. For a width, draw the region across both edges. For a circle's diameter or centre, draw
	// the region around the circle. Leave 10 px beyond each edge. A centre uses the same coordinates as the regions. A
	// distance or an angle needs `from` and `to`. The largest width is measured over the outermost points of both
	// sides, such as a thread's crests, and the smallest width over the innermost points, such as a neck. A single
	// straight edge has a `position`, which grows upwards or to the right, and an `edge_angle`, which is 0 at a
	// right angle to the scan and grows clockwise. Values: `width`, `largest_width`, `smallest_width`, `diameter`,
	// `centre_x`, `centre_y`, `distance`, `angle`, `position`, `edge_angle`. Required.
	Measure string `yaml:"measure"`
	// How the calipers search for each edge. Write `{}` for the defaults. Required.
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
	// The limits of a width or diameter apply to every pair of opposite points, which is the two-point size of
	// ISO 14405-1. The tool also reports `smallest_two_point` and `largest_two_point`. The number is the length of
	// edge over which a median is taken first, so a speck of less than half that length counts only for
	// `max_deviation`. An arc must span more than 180 degrees. With a number, a gap in the edge is FAIL with the defect
	// `edge_gap`. Values: px, 2 to 10000, or `none` to judge only the fitted size. Default: a twelfth of the edge that
	// has opposite points, within 20 to 60 px, and at most a quarter of that edge. An edge without opposite points has
	// only its fitted size.
	TwoPointPx any `yaml:"two_point_px"`
	// Measures a `largest_width` as a thread, pitch by pitch. The gauge's limits then also apply to the diameters
	// `lowest_crest` and `highest_crest`, and the tool reports `highest_root`, `pitch` and `crests` too. Write `none`
	// for a part without a thread. Default: `none`.
	Thread threadKeys `yaml:"thread"`
	// The least number of edges that a caliper crosses on a good part. Edges of both polarities count if they reach
	// `caliper.min_contrast`, and the numbers of `from` and `to` are added. A disc has 1, a washer or a bar has 2, and
	// a glass tube that is seen from the side has 4. A smaller number gives REVIEW with the defect `wrong_feature`.
	// Values: 1 to 100. Default: any.
	Edges int `yaml:"edges"`
	// The grey level that each caliper must see just behind its edge, or else that caliper finds no edge. For example,
	// it fails a bore that is closed by a skin of flash. For a `position`, or a straight edge of a `distance` without
	// `max_deviation`, it is the median over 12 px, so that a bottle's rib does not pass for the liquid. Leave a margin
	// for the light. Values: `[low, high]`, 0 to 255. Default: any.
	GreyInside []float64 `yaml:"grey_inside"`
	// The grey level in which each caliper must begin, or else that caliper finds no edge. Values: `[low, high]`, 0 to
	// 255. Required without `from`.
	GreyOutside []float64 `yaml:"grey_outside"`
	// How far the edge may lie from the fitted shape and still pass. This limit detects burrs, chips and taper.
	// Calipers that are 2 px wide then trace the whole edge side by side, and the tool reports their largest
	// `deviation`. A caliper that finds no edge is FAIL with the defect `edge_gap`. A burr counts only if its shade is
	// nearer to the object's than to the background's, and a chip only in the opposite case. For the largest or
	// smallest width, the fitted shape is a straight line along each side, so allow for the depth of the thread or
	// neck. Values: in `unit`. Default: none, in which case the gauge does not look for burrs or chips.
	MaxDeviation float64 `yaml:"max_deviation"`
	// Whether the area between the edges, or inside the circle, is darker or brighter than its surroundings. For a
	// single edge, this is the area behind the edge. Values: `dark`, `bright`, `any`. Required without `from`.
	Object string `yaml:"object"`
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
	// Makes every result UNDETERMINED until you add a master or confirm the gauge with a known part.
	NeedsSetup bool `yaml:"needs_setup"`
}

type featureKeys struct {
	// The shape to fit. Values: `edge`, `circle`. Required.
	Shape string `yaml:"shape"`
	// The area in which to search for the feature. It must lie within the region. Values: `[left, top, right, bottom]`,
	// as for a region. Required.
	Box []float64 `yaml:"box"`
	// Whether the area behind the edge, or inside the circle, is darker or brighter than its surroundings. Values:
	// `dark`, `bright`, `any`. Required.
	Object string `yaml:"object"`
	// The direction in which an edge is scanned, pointing into the object. Values: degrees, -360 to 360. Default: 0.
	DirectionDeg float64 `yaml:"direction_deg"`
	// The arc of the circle that is scanned. Values: `[from, to]` in degrees. Default: the whole circle.
	ArcDeg []float64 `yaml:"arc_deg"`
	// Like the gauge's `grey_inside`, for this feature. Values: `[low, high]`, 0 to 255. Default: any.
	GreyInside []float64 `yaml:"grey_inside"`
	// Like the gauge's `grey_outside`, for this feature. Values: `[low, high]`, 0 to 255. Required.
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
	// px. Default: none, in which case every result is UNDETERMINED until the master has been measured.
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

// none is the value with which a recipe declines a recommended key.
const none = "none"

const (
	longest  = 1e6
	shortest = 1e-4
	degree   = math.Pi / 180
)

func parse(tool recipe.Settings) inspection.Tool {
	if tool.HasBelow("gauge", "max_deviation") && !tool.HasBelow("gauge", "caliper") {
		return inspection.OutdatedTool(inspection.Problemf("GAUGE_OUTDATED",
			"the gauge has no calipers, and the edge finder of Assay 0.4 has been removed, so no part passes: "+
				"replace the check in the product's editor; in a new recipe, add the keys caliper and grey_outside"))
	}
	s := tool.Mapping("gauge", gaugeKeys{})
	measures := []string{
		width, largestWidth, smallestWidth, diameter, centreX, centreY, distance, angle, position, edgeAngle,
	}
	s.Require("measure", "write one of "+strings.Join(measures, ", "))
	s.Require("unit", "write mm or px")
	g := &checker{
		measure:      s.Choice("measure", measures...),
		unit:         s.Choice("unit", "mm", "px"),
		needsSetup:   s.Flag("needs_setup"),
		limits:       parseLimits(s),
		edgeCount:    int(s.Number("edges", 1, 100)),
		maxDeviation: s.Number("max_deviation", shortest, longest),
	}
	switch g.measure {
	case width, largestWidth, smallestWidth:
		forbid(s, "from", "to", "side")
		near := parseFeature(s, false)
		near.isContour = g.measure != width
		g.features = []feature{near, near.reversed()}
	case position, edgeAngle:
		forbid(s, "from", "to", "side")
		g.features = []feature{parseFeature(s, false)}
	case diameter, centreX, centreY:
		forbid(s, "from", "to", "side")
		g.features = []feature{parseFeature(s, true)}
	case distance:
		g.features = parsePair(s, "edge", "circle")
		g.side = parseSide(s, "ahead", "behind")
		if len(g.features) == 2 && g.features[0].arcDeg > 0 && g.features[1].arcDeg > 0 {
			forbid(s, "side")
		}
	case angle:
		g.features = parsePair(s, "edge")
		g.side = parseSide(s, "clockwise", "anticlockwise")
	}
	g.parseMasters(s)
	g.parseTwoPoint(s)
	g.parseThread(s)
	g.parseCalipers(s)
	return inspection.Tool{Checker: g, Colour: g.needsColour()}
}

func (g *checker) parseMasters(s recipe.Settings) {
	if g.isAngle() {
		forbid(s, "masters")
	}
	leastReading := 0.0
	if g.measure == position { // An edge may lie on either side of its datum.
		leastReading = -longest
	}
	for _, m := range s.Mappings("masters", master{}) {
		m.Require("size", "write the master's true dimension")
		parsed := master{
			Size:        m.Number("size", -longest, longest),
			Reading:     m.Number("reading", leastReading, longest),
			Camera:      m.Text("camera", "write LINE/STATION/CAMERA"),
			Sensor:      m.Text("sensor", "copy it from the master's result"),
			Calibration: int(m.Number("calibration", 0, math.MaxInt32)),
		}
		if m.Has("reading") {
			g.masters = append(g.masters, parsed)
		} else {
			g.unmeasured = append(g.unmeasured, parsed)
		}
	}
}

func parseSide(s recipe.Settings, positive, negative string) float64 {
	return map[string]float64{positive: 1, negative: -1}[s.Choice("side", positive, negative)]
}

func parsePair(s recipe.Settings, shapes ...string) (pair []feature) {
	forbid(s, "object", "direction_deg", "arc_deg", "grey_inside", "grey_outside")
	for _, key := range pairKeys {
		if !s.Require(key, "write a feature, as in {shape: edge, box: [10, 10, 60, 90], object: dark}") {
			continue
		}
		of := s.Mapping(key, featureKeys{})
		of.Require("shape", "write edge or circle")
		of.Require("box", "write [left, top, right, bottom] within the region")
		f := parseFeature(of, of.Choice("shape", shapes...) == "circle")
		f.box = of.Box("box")
		pair = append(pair, f)
	}
	return pair
}

func parseFeature(s recipe.Settings, round bool) feature {
	s.Require("object", "write dark or bright")
	f := feature{grey: parseGrey(s)}
	f.setObject(s.Choice("object", "dark", "bright", anyObject))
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
