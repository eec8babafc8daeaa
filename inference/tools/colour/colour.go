// Package colour implements the tool that compares a region's mean colour with a target colour, using the CIEDE2000
// formula. The recipe specifies the camera's tone curve, and sRGB primaries are assumed.
package colour

import (
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/lucasb-eyer/go-colorful"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "colour", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool reports each region's mean colour as `L`, `a` and `b`, and its difference from the taught colour as
	// `delta_e`. The result is UNDETERMINED if the frame is grey or only noise, or if the region is mostly overexposed.
	// Required.
	Colour colourKeys `yaml:"colour"`
}

type colourKeys struct {
	// The target colour, as measured by the tool on a good part. Values: CIELAB under D65, as `[L, a, b]`. Required.
	Lab []float64 `yaml:"lab"`
	// The largest colour difference that passes. Without a white patch, 10 % more light causes a difference of about 2.
	// Values: CIEDE2000, 0.1 to 50. Required.
	MaxDeltaE float64 `yaml:"max_delta_e"`
	// The camera's tone curve. Industrial cameras and raw Bayer formats are usually `linear`, and webcams `srgb`. A
	// number is the exponent that converts pixel values to linear light, so write 2.2 for a camera whose GenICam Gamma
	// is 0.45. With the wrong curve, a difference of 4.3 can be measured as 1.0. Teach the colour again after changing
	// the curve. Values: `srgb`, `linear`, or 1 to 4. Default: `srgb`.
	Gamma any `yaml:"gamma"`
	// A white patch on the machine, which is used to compensate for changes in the lighting. Its position is fixed and
	// does not follow the part. Teach the colour again after setting this key. Values: `[left, top, right, bottom]` in
	// px of the frame. Default: none.
	White []float64 `yaml:"white"`
}

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("colour", colourKeys{})
	s.Require("lab", "write [50, 0, 0], try a good part, and copy its L, a and b")
	s.Require("max_delta_e", "write the largest difference that passes, such as 5")
	return inspection.Tool{Colour: true, Checker: checker{
		taught: lab(s.Numbers("lab", 3, -400, 400)),
		limit:  s.Number("max_delta_e", 0.1, 50),
		white:  s.Box("white"),
		curve:  parseCurve(s),
	}}
}

// curve maps each 8-bit channel value to linear light, from 0 to 1.
type curve [256]float64

func parseCurve(s recipe.Settings) *curve {
	exponent := 0.0 // 0 selects the sRGB curve, which is not a pure power function
	if !s.IsText("gamma") {
		exponent = s.Number("gamma", 0.25, 4)
	} else if s.Choice("gamma", "srgb", "linear") == "linear" {
		exponent = 1
	}
	if 0 < exponent && exponent < 1 {
		s.Fail("gamma", fmt.Sprintf("write its reciprocal, %.2f", 1/exponent),
			"%g is the exponent with which a camera encodes light", exponent)
	}
	var c curve
	for value := range c {
		encoded := float64(value) / math.MaxUint8
		if exponent == 0 {
			c[value], _, _ = colorful.Color{R: encoded}.LinearRgb()
		} else {
			c[value] = math.Pow(encoded, exponent)
		}
	}
	return &c
}

// lab is a colour in CIELAB, with L = 100 for white.
type lab [3]float64

// labUnit converts go-colorful's Lab values, in which white has L = 1, to the usual scale.
const labUnit = 100

func (c lab) colour() colorful.Color { return colorful.Lab(c[0]/labUnit, c[1]/labUnit, c[2]/labUnit) }

func (c lab) deltaE(other lab) float64 { return labUnit * c.colour().DistanceCIEDE2000(other.colour()) }

type checker struct {
	taught lab
	limit  float64
	// white is the area of the frame that is used for white balance. The zero value disables white balance.
	white inspection.Box
	curve *curve
}

type measurement struct {
	mean    lab
	refusal inspection.Problem
}

const (
	// These are the largest allowed fractions of overexposed pixels. The inspected region may contain highlights. The
	// white reference patch has a stricter limit, because overexposure would hide changes in the lighting.
	maxClippedOfRegion = 0.5
	maxClippedOfWhite  = 0.05
	// minWhite is how bright the white reference patch must be in each channel, on a linear scale from 0 to 1. It
	// corresponds to a grey value of 100 in sRGB.
	minWhite = 0.127
)

func (checker) Load(inspection.NetworkRuntime) error { return nil }

// Run measures the region's mean colour. It averages in linear RGB, which matches how light mixes optically.
func (c checker) Run(crop inspection.Crop) (any, error) {
	frame, pose := crop.Frame()
	rgb, clipped := c.curve.average(&frame, pose.AreaToFrame(crop.Region().Polygon))
	var m measurement
	switch {
	case math.IsNaN(clipped):
		m.refusal = inspection.Problemf("REGION_TOO_SMALL",
			"it is too thin to contain a pixel: draw it larger")
	case clipped > maxClippedOfRegion:
		m.refusal = inspection.Problemf("OVEREXPOSED",
			"it is overexposed, which changes its colour: shorten the exposure")
	case blank.LacksColour(crop):
		m.refusal = blank.NoColour
	case noise.Fills(frame):
		m.refusal = noise.Refusal
	case c.white != inspection.Box{}:
		crop.Uses(inspection.Region{Polygon: inspection.BoxArea(c.white).Polygon}.Rect())
		m.refusal = c.balance(&frame, &rgb)
	}
	l, a, b := colorful.XyzToLab(colorful.LinearRgbToXyz(rgb[0], rgb[1], rgb[2]))
	m.mean = lab{labUnit * l, labUnit * a, labUnit * b}
	return m, nil
}

// balance white-balances rgb, dividing it by the colour of the white reference patch in the frame. If that patch is
// unusable, it returns the reason.
func (c checker) balance(frame *inspection.Pixels, rgb *[3]float64) (refusal inspection.Problem) {
	white, clipped := c.curve.average(frame, inspection.BoxArea(c.white))
	switch {
	case math.IsNaN(clipped), c.white.X2 > float64(frame.Width), c.white.Y2 > float64(frame.Height):
		return inspection.Problemf("WHITE_PATCH",
			"the frame does not show the white patch: correct its box")
	case clipped > maxClippedOfWhite:
		return inspection.Problemf("OVEREXPOSED",
			"the white patch is overexposed: shorten the exposure")
	case slices.Min(white[:]) < minWhite:
		return inspection.Problemf("WHITE_PATCH",
			"the white patch is dark: uncover it, or add light")
	}
	for i := range rgb {
		rgb[i] /= white[i]
	}
	return inspection.Problem{}
}

// average returns the mean linear RGB of an area, and the fraction of the area's pixels that are overexposed in any
// channel. All results are NaN if the area contains no pixel.
func (c *curve) average(frame *inspection.Pixels, area inspection.Area) (rgb [3]float64, clipped float64) {
	const clippedFrom = 254 // allow for JPEG rounding
	var histogram [256][3]int
	pixels := 0.0
	for span := range area.Spans(image.Rect(0, 0, frame.Width, frame.Height)) {
		pixels += float64(span.Dx())
		for x := span.Min.X; x < span.Max.X; x++ {
			r, g, b := frame.RGB(x, span.Min.Y)
			histogram[r][0]++
			histogram[g][1]++
			histogram[b][2]++
			if max(r, g, b) >= clippedFrom {
				clipped++
			}
		}
	}
	for value, counts := range histogram {
		for i, n := range counts {
			rgb[i] += c[value] * float64(n) / pixels
		}
	}
	return rgb, clipped / pixels
}

// NumberNames implements inspection.Measurer.
func (checker) NumberNames() []string { return []string{"delta_e", "L", "a", "b"} }

// Judge reports the measured colour as the values L, a and b, and its difference from the target colour as delta_e.
func (c checker) Judge(o inspection.Observation) inspection.ToolResult {
	m, ran := o.Output.(measurement)
	if !ran || !m.refusal.IsZero() {
		return inspection.Refused(m.refusal)
	}
	return inspection.ToolResult{Values: []inspection.Value{
		{Name: "delta_e", Number: inspection.Rounded(c.taught.deltaE(m.mean), 2), Max: &c.limit},
		{Name: "L", Number: inspection.Rounded(m.mean[0], 2)},
		{Name: "a", Number: inspection.Rounded(m.mean[1], 2)},
		{Name: "b", Number: inspection.Rounded(m.mean[2], 2)},
	}}
}
