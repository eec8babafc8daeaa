// Package count implements the tool that counts dark or bright objects in a region and checks the area of each. It can
// separate round objects that touch, and needs no model. It can also find loose objects for another check.
package count

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "count", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool reports the `count` of objects in each region, and their `smallest_area` and `largest_area`. Only pixels
	// inside the region are measured, so leave room around the objects. The tool also reports two grey levels:
	// `darkest_grey` is the lower quartile in the darkest object, and `brightest_grey` is the upper quartile in the
	// brightest object. Required.
	Count countKeys `yaml:"count"`
}

type countKeys struct {
	// Only find the objects, for a region whose key `each` has them checked one by one. The objects may have any size
	// and shape above `min_area_px`. Their holes count as a part of them, and objects that touch are one object.
	// Whatever else stands out from the background, such as a fragment or a burnt part, is the defect `unknown_object`.
	// Such a count reports `count`, `smallest_area` and `largest_area`. It takes only the keys `object`, `grey`,
	// `min_area_px`, `background`, `min_contrast`, `foreign_contrast` and `max_dust_px`.
	FindOnly bool `yaml:"find_only"`
	// With `find_only`: the colour of the background. The contrasts refer to the light in which the background has this
	// colour. An image is UNDETERMINED if its background has less than 55 % or more than 160 % of that light. From a
	// difference of 30 %, so is an image that has no object, or that would fail. Values: `[red, green, blue]` from 0 to 255. Default: any background.
	Background []float64 `yaml:"background"`
	// With `find_only`: by how much an object differs from the background in at least one colour channel. Values: grey
	// levels, 1 to 254. Default: 50.
	MinContrast float64 `yaml:"min_contrast"`
	// With `find_only`: the contrast from which any other blob with a sharp edge is a defect, whether it is brighter or
	// darker than the background. Values: grey levels, 1 to 150. Default: 30.
	ForeignContrast float64 `yaml:"foreign_contrast"`
	// With `find_only`: the largest blob that is ignored as dust. More than 500 specks are a defect. Values: square px.
	// Default: a fifth of `min_area_px`.
	MaxDustPx float64 `yaml:"max_dust_px"`
	// How the objects look against their background. Values: `dark`, `bright`; with `find_only` also `any`, which is
	// then the default. Required without `tones` or `find_only`.
	Object string `yaml:"object"`
	// The range of grey levels of a good part's objects, with a margin for changes in the lighting. Anything darker or
	// brighter, such as an empty pocket, is not counted. The console fills in this key from the template image. If
	// neither `grey` nor `threshold` is set, the recipe's release is blocked and the status shows a warning. Values:
	// `[low, high]`, 0 to 255. Default: any grey level.
	Grey []float64 `yaml:"grey"`
	// The smallest number of objects that passes. Values: 0 to 10000. Required without `max`.
	Min float64 `yaml:"min"`
	// The largest number of objects that passes. Values: 0 to 10000. Required without `min`.
	Max float64 `yaml:"max"`
	// The smallest diameter of round objects. With this key, the objects may touch each other. A blob that contains no
	// round object, or is more than half hollow, is reported as the defect `unknown_object`. Values: px, 8 to 10000.
	// Default: any shape.
	DiameterPx float64 `yaml:"diameter_px"`
	// Include holes in an object's area, for example to count washers. With `diameter_px`, only round holes are
	// included. Note that an object with a crater, or just a shiny rim, can then pass. `smallest_net_area` reports the
	// area without holes.
	FillHoles bool `yaml:"fill_holes"`
	// Count only what the part encloses, such as its holes. Whatever reaches the region's border is ignored, so the
	// region may include the background around the part. `object` and `grey` then describe the holes.
	Enclosed bool `yaml:"enclosed"`
	// Correct uneven light, such as dark corners or a slope, by fitting the background in each frame. All grey levels
	// then refer to the light at the region's centre. If the fit fails, the frame is judged without the correction.
	ShadingCorrection bool `yaml:"shading_correction"`
	// Ignore straight rails that cross the whole region, as long as their total area is at most this large. This key
	// implies `shading_correction`. Values: square px. Default: a rail is a blob like any other.
	MaxRailAreaPx float64 `yaml:"max_rail_area_px"`
	// The smallest object area that passes. Blobs below a fifth of this area are ignored as dust. Values: square px.
	// Default: 80 % of the circle of `diameter_px`, and required without it. With `find_only`, the default is 100.
	MinAreaPx float64 `yaml:"min_area_px"`
	// The largest object area that passes. Without `diameter_px` or `enclosed` it must be less than twice
	// `min_area_px`, because two touching objects could otherwise pass as one. Values: square px. Default: 1.6
	// times `min_area_px`.
	MaxAreaPx float64 `yaml:"max_area_px"`
	// The highest grey value that is treated as dark. Set it if an empty region may pass, or if the objects cover very
	// little of the region. Values: 1 to 254. Default: chosen for each image by Otsu's method.
	Threshold float64 `yaml:"threshold"`
	// The grey levels of which the region consists, in place of `object`, `grey` and `threshold`. Use it for tablets in
	// shining pockets, or for capsules with a dark and a bright half. Each pixel belongs to the nearest tone. The tones
	// follow the light by up to 25 %.
	Tones []toneKeys `yaml:"tones"`
	// The limits of an object's length divided by its width, from its second moments. A disc has 1. An object of
	// another shape is the defect `unknown_object`. Values: `[low, high]`, or `any`. Default: `any`.
	AspectRatio any `yaml:"aspect_ratio"`
	// The limits of the share that an object fills of the circle around it. A disc has 1, and a square about 0.73.
	// Values: `[low, high]`, or `any`. Default: `any`.
	Circularity any `yaml:"circularity"`
	// With `fill_holes`: the limits of the share of an object's area that its holes take. Values: `[low, high]`, or
	// `any`. Default: `any`.
	HoleShare any `yaml:"hole_share"`
	// The mean colour of a good object, whose brightness does not matter. An object of another colour is the defect
	// `unknown_object`. A grey frame is UNDETERMINED, unless the three values are equal. Values: `[red, green, blue]`
	// from 0 to 255, or `any`. Default: `any`.
	Colour any `yaml:"colour"`
	// The largest difference from `colour` that passes. Values: CIEDE2000, 1 to 50. Default: 8.
	MaxDeltaE float64 `yaml:"max_delta_e"`
}

const (
	maxCount    = 10_000
	maxArea     = 1e8
	minDiameter = 8   // px
	dustShare   = 0.2 // blobs below this fraction of the minimum area are dust
	// minSolidShare is the minimum filled fraction of a round object. It stops a hollow shape, such as a shiny rim,
	// from being counted.
	minSolidShare = 0.5
	// maxElongation is the largest length² / area at which an oversized shape still counts as an object, rather than as
	// a strip of lit background. A disc has 1.3.
	maxElongation = 6
	// minContrast is the minimum difference between the mean grey values of objects and background. Without it, Otsu's
	// method would find objects in the noise of an empty region.
	minContrast = 20
)

type checker struct {
	bright   bool
	min, max *float64
	// radius is the smallest radius of a round object, in pixels. If it is 0, objects may have any shape.
	radius           float64
	minArea, maxArea float64
	// threshold is the highest grey value that counts as dark. If it is 0, Otsu's method chooses a value for each
	// image.
	threshold  uint8
	grey       levels
	fillHoles  bool
	enclosed   bool
	tones      palette // If tones is not nil, it replaces bright, threshold and grey.
	correction correction
	handsOn    bool // handsOn is true if another check looks at each object.
	appearance
}

// passesTwoAsOne reports whether two objects that touch would be within the limits of one object's area.
func (c checker) passesTwoAsOne() bool {
	return c.radius == 0 && !c.enclosed && c.minArea > 0 && c.maxArea >= 2*c.minArea
}

// smallestRadius returns the radius, in pixels, of a disc whose area is c.minArea.
func (c checker) smallestRadius() float64 { return math.Sqrt(c.minArea / math.Pi) }

// levels is a range of grey levels or of another feature, both ends included.
type levels struct{ low, high float64 }

var anyGrey = levels{0, math.MaxUint8}

func (l levels) contains(v uint8) bool { return l.low <= float64(v) && float64(v) <= l.high }

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("count", countKeys{})
	if s.Flag("find_only") {
		return parseFinder(s)
	}
	for _, key := range findKeys {
		if s.Has(key) {
			s.Fail(key, "remove it, or set find_only: true", "an ordinary count does not subtract the background")
		}
	}
	c := checker{
		bright:    s.Choice("object", objectDark, objectBright) == objectBright,
		radius:    s.Number("diameter_px", minDiameter, 10_000) / 2,
		threshold: uint8(s.Number("threshold", 1, 254)),
		fillHoles: s.Flag("fill_holes"),
		enclosed:  s.Flag("enclosed"),
		correction: correction{
			shading:     s.Flag("shading_correction"),
			maxRailArea: s.Number("max_rail_area_px", 1, maxArea),
		},
	}
	if s.Has("tones") {
		c.tones = parseTones(s)
	} else {
		s.Require("object", "write dark or bright")
	}
	c.grey = parseGrey(s)
	if s.Has("grey") && (c.bright && c.grey.low == anyGrey.low || !c.bright && c.grey.high == anyGrey.high) {
		s.Fail("grey", "narrow it to the objects of a good part", "it includes every background")
	}
	c.parseLimits(s)
	return inspection.Tool{Checker: c, Colour: c.maxDeltaE > 0}
}

// parseLimits reads the limits of the objects' number, areas and appearance.
func (c *checker) parseLimits(s recipe.Settings) {
	c.appearance = parseAppearance(s)
	c.min, c.max = s.Limits(0, maxCount)
	if c.tones == nil && (c.min == nil || *c.min == 0) {
		s.Require("threshold", "state it, or set min: otherwise a full region looks like an empty one")
	}
	if !s.Has("diameter_px") {
		s.Require("min_area_px", "write the smallest area of an object, or diameter_px for round ones")
	}
	c.minArea = cmp.Or(s.Number("min_area_px", 1, maxArea), math.Round(0.8*math.Pi*c.radius*c.radius))
	c.maxArea = cmp.Or(s.Number("max_area_px", 1, maxArea), math.Floor(1.6*c.minArea))
	switch {
	case c.maxArea < c.minArea:
		s.Fail("max_area_px", "raise it", "it is below the smallest area of %g: no part would pass", c.minArea)
	case c.passesTwoAsOne():
		s.Fail("max_area_px", "keep it below twice min_area_px, or have each object checked with find_only",
			"two objects that touch would pass as one")
	}
}

func parseGrey(s recipe.Settings) levels {
	if !s.Has("grey") {
		return anyGrey
	}
	ends := s.Numbers("grey", 2, anyGrey.low, anyGrey.high)
	grey := levels{ends[0], ends[1]}
	if grey.low >= grey.high {
		s.Fail("grey", "write [low, high], with a margin for the light", "it is no range of grey levels")
	}
	return grey
}

// Risk implements inspection.RiskReporter.
func (c checker) Risk() inspection.Problem {
	if c.threshold != 0 || c.grey != anyGrey || c.tones != nil {
		return inspection.Problem{}
	}
	return inspection.Problemf("RISK_EMPTY_POCKET",
		"its automatic threshold can count an empty pocket as an object: "+
			"add the objects' grey levels as grey: [low, high], which the product's page takes from the template")
}

// blob is an object, or something else that stands out from the background.
type blob struct {
	// area is the number of pixels in the blob. Holes count only if the recipe sets fill_holes.
	area    int
	netArea int             // netArea is the area without holes.
	bounds  image.Rectangle // bounds is the bounding box within the cropped region.
	place   inspection.Box  // place is the bounding box within the whole frame.
	// lower, median and upper are the quartiles of the blob's grey levels.
	lower, median, upper uint8
	// toneShares, shape and colour are measured only if the recipe checks them.
	toneShares [maxTones]float64
	shape      [len(shapeKeys)]float64
	colour     rgb
	// fault explains why the blob does not count as an object, for example "contains no round object". It is empty for
	// a valid object.
	fault string
	// object describes the blob for another check. An ordinary count fills it in only if there is such a check.
	object inspection.Object
}

const (
	hollow    = "is hollow: if the objects are rings, set fill_holes"
	notRound  = "contains no round object"
	otherGrey = "does not have the grey levels of an object"
	// These two faults are followed by a colon and the measured value.
	otherShape  = "has another shape"
	otherColour = "has another colour"
)

// census lists the blobs found in a region, excluding dust.
type census struct {
	objects, unknown []blob
	refusal          inspection.Problem // refusal says why the frame cannot be judged, or is empty.
	specks           int                // specks is the number of specks of dust. Only a finder counts them.
}

func (c *census) add(b blob) {
	if b.fault == "" {
		c.objects = append(c.objects, b)
	} else {
		c.unknown = append(c.unknown, b)
	}
}

// defects returns a defect for each blob that is no object, largest first.
func (c *census) defects() (all []inspection.RegionDefect) {
	for _, b := range slices.Backward(slices.SortedStableFunc(slices.Values(c.unknown), byArea)) {
		detail := fmt.Sprintf("a blob of %d px² with the grey level %d %s", b.area, b.median, b.fault)
		all = append(all, inspection.RegionDefect{Class: inspection.ClassUnknownObject, Detail: detail, Place: b.place})
	}
	return all
}

func (checker) Load(inspection.NetworkRuntime) error { return nil }

// Run finds the objects among the pixels whose centres lie in the region.
func (c checker) Run(crop inspection.Crop) (any, error) {
	grey, err := crop.Grey()
	if err != nil {
		return nil, err
	}
	frame, pose := crop.Frame()
	if noise.Fills(frame) {
		return census{refusal: noise.Refusal}, nil
	}
	if frame.Channels == 1 && !c.colour.isNeutral() {
		return census{refusal: inspection.Problemf("NO_COLOUR",
			"the frame has no colour: set the camera to a colour format, or write colour: any")}, nil
	}
	var found census
	input := &inspection.SavedCrop{Of: crop.Region(), Luma: grey, Pixels: frame, Pose: pose}
	input, _ = c.correction.apply(input)
	var handed []vision.Region
	c.visitBlobs(pictureOf(input), func(b blob, pixels vision.Region) {
		b.place = pose.BoxToFrame(inspection.BoxOf(b.bounds.Add(crop.Region().Rect().Min)))
		found.add(b)
		if c.handsOn && b.fault == "" {
			handed = append(handed, pixels)
		}
	})
	describeObjects(found.objects, handed, input)
	return found, nil
}

// visitBlobs measures each blob that is larger than dust, and passes it to visit.
func (c checker) visitBlobs(p *picture, visit func(b blob, pixels vision.Region)) {
	s := c.segment(p)
	add := func(pixels, material vision.Region, fault string) {
		outlined := pixels.Area()
		if outlined < dustShare*c.minArea {
			return
		}
		b := s.measure(pixels, material)
		b.bounds = pixels.Bounds()
		if c.fillHoles {
			b.area = int(outlined)
		}
		b.fault = cmp.Or(fault, c.faultOf(b, int(outlined), max(b.bounds.Dx(), b.bounds.Dy())))
		// A broken object has another shape too, but "too small" says more.
		if b.fault == "" && c.minArea <= float64(b.area) && float64(b.area) <= c.maxArea {
			c.compare(&b, pixels, s)
		}
		visit(b, pixels)
	}
	candidates, rest := c.separate(s.material, s.size)
	for _, pixels := range candidates {
		add(pixels, s.material, "")
	}
	for _, pixels := range rest {
		add(pixels, s.material, notRound)
	}
	if c.grey != anyGrey {
		for _, pixels := range s.foreignBlobs(candidates, c.smallestRadius()) {
			add(pixels, s.foreground, otherGrey)
		}
	}
}

// separate splits m into candidate objects. If the tool looks for round objects (c.radius > 0), rest contains the blobs
// in which it found none.
func (c checker) separate(m vision.Region, size image.Point) (candidates, rest []vision.Region) {
	if c.radius > 0 {
		return roundObjects(m, c.radius, size)
	}
	if c.fillHoles {
		m = m.FillUp()
	}
	return m.Components(), nil
}

// faultOf returns the reason why b is not a valid object, or "" if b is valid. The argument `outlined` is the blob's
// area including holes, and `length` is the longer side of its bounding box.
func (c checker) faultOf(b blob, outlined, length int) string {
	switch {
	case float64(b.area) < minSolidShare*float64(outlined):
		return hollow
	case c.radius > 0 && float64(b.area) > c.maxArea && length*length > maxElongation*outlined:
		return notRound
	case !c.grey.contains(b.median), !c.tones.accepts(b):
		return otherGrey
	}
	return ""
}

func byArea(a, b blob) int { return cmp.Compare(a.area, b.area) }

// Judge reports the count and, if any objects were found, their smallest and largest areas and grey levels.
func (c checker) Judge(o inspection.Observation) (r inspection.ToolResult) {
	found, ran := o.Output.(census)
	if !ran {
		return r
	}
	if !found.refusal.IsZero() {
		return inspection.Refused(found.refusal)
	}
	r.Values = []inspection.Value{{Name: "count", Number: new(float64(len(found.objects))), Min: c.min, Max: c.max}}
	if len(found.objects) > 0 {
		r.Values = append(r.Values, c.extremes(found.objects)...)
	}
	r.Defects = found.defects()
	r.OtherPlaces = c.otherWrongAreas(found.objects, r.Values)
	return r
}

// otherWrongAreas returns the area of each object that is too small or too large, worst first. It leaves out the
// objects that the recorded values already mark.
func (c checker) otherWrongAreas(objects []blob, recorded []inspection.Value) (areas []inspection.Value) {
	excess := func(b blob) float64 { return max(c.minArea-float64(b.area), float64(b.area)-c.maxArea) }
	wrong := slices.DeleteFunc(slices.Clone(objects), func(b blob) bool { return excess(b) <= 0 })
	slices.SortStableFunc(wrong, func(a, b blob) int { return cmp.Compare(excess(b), excess(a)) })
	for _, b := range wrong {
		for _, v := range c.extremes([]blob{b}) {
			isSame := func(other inspection.Value) bool { return other.Name == v.Name && other.Place == v.Place }
			if v.Fault() != "" && !slices.ContainsFunc(recorded, isSame) {
				areas = append(areas, v)
			}
		}
	}
	return areas
}

// NumberNames implements inspection.Measurer.
func (c checker) NumberNames() []string {
	names := []string{"count"}
	for _, v := range c.extremes([]blob{{}}) {
		names = append(names, v.Name)
	}
	return names
}

// MainValue implements inspection.MultiValueChecker.
func (checker) MainValue() string { return "count" }

// extremes returns the smallest and largest area and grey level among objects, which must not be empty.
func (c checker) extremes(objects []blob) []inspection.Value {
	small := slices.MinFunc(objects, byArea)
	large := slices.MaxFunc(objects, byArea)
	dark := slices.MinFunc(objects, func(a, b blob) int { return cmp.Compare(a.lower, b.lower) })
	bright := slices.MaxFunc(objects, func(a, b blob) int { return cmp.Compare(a.upper, b.upper) })
	values := []inspection.Value{
		{Name: "smallest_area", Number: new(float64(small.area)), Unit: "px²", Min: &c.minArea, Place: small.place},
		{Name: "largest_area", Number: new(float64(large.area)), Unit: "px²", Max: &c.maxArea, Place: large.place},
		{Name: "darkest_grey", Number: new(float64(dark.lower)), Place: dark.place},
		{Name: "brightest_grey", Number: new(float64(bright.upper)), Place: bright.place},
	}
	if c.fillHoles {
		b := slices.MinFunc(objects, func(a, b blob) int { return cmp.Compare(a.netArea, b.netArea) })
		values = append(values,
			inspection.Value{Name: "smallest_net_area", Number: new(float64(b.netArea)), Unit: "px²", Place: b.place})
	}
	return values
}
