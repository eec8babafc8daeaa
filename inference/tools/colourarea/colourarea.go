// Package colourarea implements the tool that measures how much of a region has a given colour or grey. It checks, for
// example, that a cap, a label or a bead of glue is present. Colours are compared in HSV, because a shadow changes a
// pixel's brightness but hardly its hue or saturation. See ADRs 0140 and 0175.
package colourarea

import (
	"fmt"
	"image"
	"iter"
	"math"
	"sort"
	"sync"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "colour_area", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool reports as `coverage` the share of each region whose pixels lie within the ranges of `hue`, `saturation`
	// and `brightness`. The result is UNDETERMINED if no range is stated, if the whole frame is black, white or noise, or
	// if a hue or saturation is stated and the frame is grey. Required.
	ColourArea areaKeys `yaml:"colour_area"`
}

type areaKeys struct {
	// The range of hues, where 0 is red, 120 is green and 240 is blue. The range may wrap around, as `[345, 15]` does for
	// red. Values: `[from, to]` in degrees, 0 to 360. Default: any.
	Hue []float64 `yaml:"hue"`
	// The range of saturations, where 0 is grey and 100 is a pure colour. Values: `[low, high]` in percent. Required with
	// `hue`.
	Saturation []float64 `yaml:"saturation"`
	// The range of a pixel's brightest channel, which is its grey value in a grey image. Values: `[low, high]`, 0 to 255.
	// Default: any.
	Brightness []float64 `yaml:"brightness"`
	// The range for the median brightness of the pixels that `coverage` counts, which the tool then reports as
	// `median_brightness`. It tells a dark variant from a light one of the same hue, even if the shadows of the light
	// variant are as dark as the dark one. It needs `min`, and is checked only if the coverage passes. Values:
	// `[low, high]`, 0 to 255. Default: any.
	MedianBrightness []float64 `yaml:"median_brightness"`
	// Restricts the region to a ring. The outer circle is the largest that fits the region's box, and the number is the
	// inner radius as a fraction of the outer radius. Values: 0.01 to 0.98. Default: the whole region.
	Ring float64 `yaml:"ring"`
	// The smallest coverage that passes. Values: percent. Required without `max`.
	Min float64 `yaml:"min"`
	// The largest coverage that passes. Values: percent. Required without `min`.
	Max float64 `yaml:"max"`
}

// These are the indices of the channels in an hsv and in a colourRange.
const (
	hue = iota
	saturation
	brightness
)

var channelKeys = [3]string{"hue", "saturation", "brightness"}

// hsv is a colour, in the units of areaKeys.
type hsv [3]float64

func hsvOf(red, green, blue uint8) hsv {
	top := max(red, green, blue)
	chroma := float64(top - min(red, green, blue))
	var h float64
	switch {
	case chroma == 0:
		return hsv{brightness: float64(top)}
	case top == red:
		h = 60 * (float64(green) - float64(blue)) / chroma
	case top == green:
		h = 120 + 60*(float64(blue)-float64(red))/chroma
	default:
		h = 240 + 60*(float64(red)-float64(green))/chroma
	}
	if h < 0 {
		h += 360
	}
	return hsv{h, 100 * chroma / float64(top), float64(top)}
}

// interval includes both of its ends. An interval of hues wraps around if from is above to.
type interval struct{ from, to float64 }

func (i interval) contains(x float64) bool {
	if i.from > i.to {
		return x >= i.from || x <= i.to
	}
	return i.from <= x && x <= i.to
}

type colourRange [3]interval

var anyColour = colourRange{{0, 360}, {0, 100}, {0, math.MaxUint8}}

func (r *colourRange) contains(c hsv) bool {
	return r[brightness].contains(c[brightness]) && r[saturation].contains(c[saturation]) && r[hue].contains(c[hue])
}

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("colour_area", areaKeys{})
	c := checker{colours: anyColour, ring: s.Number("ring", 0.01, 0.98)}
	c.min, c.max = s.Limits(0, 100)
	for channel, key := range channelKeys {
		if !s.Has(key) {
			continue
		}
		ends := s.Numbers(key, 2, 0, anyColour[channel].to)
		if ends[0] == ends[1] || channel != hue && ends[0] > ends[1] {
			s.Fail(key, "write [low, high], with a margin for the light", "it is no range")
		}
		c.colours[channel] = interval{ends[0], ends[1]}
	}
	if s.Has(medianName) {
		ends := s.Numbers(medianName, 2, 0, math.MaxUint8)
		if ends[0] >= ends[1] {
			s.Fail(medianName, "write [low, high], with a margin for the light", "it is no range")
		}
		c.median = interval{ends[0], ends[1]}
	}
	if s.Has("hue") && c.colours[saturation].from == 0 {
		s.Fail("hue", "add a saturation that begins above 0, such as [40, 100]", "grey pixels have no hue")
	}
	c.table = sync.OnceValue(c.colours.table)
	return inspection.Tool{Colour: true, Checker: c}
}

type checker struct {
	colours  colourRange
	ring     float64
	min, max *float64
	median   interval // median limits the median brightness. It is zero if the recipe lacks that key.
	// table returns the table of the recipe's colours. It is built only for a recipe that is used.
	table func() *colourTable
}

type measurement struct {
	coverage float64 // in percent
	// shades is the range of brightness of the chosen pixels, without their darkest and their brightest tenth.
	shades  interval
	median  float64 // median is the median brightness of the chosen pixels.
	refusal inspection.Problem
}

// These are the names of the tool's values.
const (
	coverageName = "coverage"
	medianName   = "median_brightness"
)

var tooSmall = inspection.Problemf("REGION_TOO_SMALL", "it is too thin to contain a pixel: draw it larger")

func (c checker) Load(inspection.NetworkRuntime) error {
	c.table()
	return nil
}

// runs yields the runs of pixels in the region or its ring, each with the column at which the region's span begins.
func (c checker) runs(crop inspection.Crop) iter.Seq2[vision.Run, int] {
	frame, pose := crop.Frame()
	box := crop.Region().Box()
	centre := pose.ToFrame(inspection.Point{X: (box.X1 + box.X2) / 2, Y: (box.Y1 + box.Y2) / 2})
	outer := min(box.W(), box.H()) / 2
	squaredRadii := interval{c.ring * c.ring * outer * outer, outer * outer}
	return func(yield func(vision.Run, int) bool) {
		for span := range pose.AreaToFrame(crop.Region().Polygon).Spans(image.Rect(0, 0, frame.Width, frame.Height)) {
			runs := [2]vision.Run{{Y: span.Min.Y, X1: span.Min.X, X2: span.Max.X}}
			if c.ring != 0 {
				runs = withinRing(runs[0], centre, squaredRadii)
			}
			for _, r := range runs {
				if r.X1 < r.X2 && !yield(r, span.Min.X) {
					return
				}
			}
		}
	}
}

// withinRing returns the parts of a run that lie in a ring, to the left and to the right of its centre.
func withinRing(r vision.Run, centre inspection.Point, squaredRadii interval) [2]vision.Run {
	dy := float64(r.Y) + 0.5 - centre.Y
	first := func(from, end int, holds func(dx, squared float64) bool) int {
		return from + sort.Search(end-from, func(i int) bool {
			dx := float64(from+i) + 0.5 - centre.X
			return holds(dx, dx*dx+dy*dy)
		})
	}
	middle := first(r.X1, r.X2, func(dx, _ float64) bool { return dx >= 0 })
	left, right := r, r
	left.X1 = first(r.X1, middle, func(_, squared float64) bool { return squared <= squaredRadii.to })
	left.X2 = first(r.X1, middle, func(_, squared float64) bool { return squared < squaredRadii.from })
	right.X1 = first(middle, r.X2, func(_, squared float64) bool { return squared >= squaredRadii.from })
	right.X2 = first(middle, r.X2, func(_, squared float64) bool { return squared > squaredRadii.to })
	return [2]vision.Run{left, right}
}

// pixels yields the pixels of the region or its ring, row by row. It takes only each stride-th row and column.
func (c checker) pixels(crop inspection.Crop, stride int) iter.Seq2[image.Point, hsv] {
	frame, _ := crop.Frame()
	return func(yield func(image.Point, hsv) bool) {
		for r, start := range c.runs(crop) {
			if r.Y%stride != 0 {
				continue
			}
			for x := start + (r.X1-start+stride-1)/stride*stride; x < r.X2; x += stride {
				if !yield(image.Pt(x, r.Y), hsvOf(frame.RGB(x, r.Y))) {
					return
				}
			}
		}
	}
}

// Run counts the pixels whose colours lie within the range.
func (c checker) Run(crop inspection.Crop) (any, error) { return c.measure(crop, c.table()), nil }

// measure counts the pixels whose colours are in the table, which must be that of c.colours.
func (c checker) measure(crop inspection.Crop, table *colourTable) measurement {
	frame, _ := crop.Frame()
	var all, chosen float64
	var counts shadeCounts
	for r := range c.runs(crop) {
		all += float64(r.X2 - r.X1)
		table.count(&counts, &frame, r.Y, r.X1, r.X2)
	}
	var shades vision.Histogram
	for v := range shades {
		shades[v] = float64(counts[0][v] + counts[1][v])
		chosen += shades[v]
	}
	m := measurement{coverage: 100 * chosen / all}
	m.shades = interval{float64(shades.Quantile(0.1)), float64(shades.Quantile(0.9))}
	m.median = float64(shades.Quantile(0.5))
	switch {
	case all == 0:
		m.refusal = tooSmall
	case c.colours == anyColour:
		m.refusal = inspection.Problemf(inspection.CauseCheckRefused,
			"the range includes every colour: click the colour in the editor")
	case blank.Is(crop, 0):
		m.refusal = inspection.Problemf("ALL_BLACK", "the whole frame is black: check the light")
	case blank.Is(crop, math.MaxUint8):
		m.refusal = inspection.Problemf("ALL_WHITE", "the whole frame is white: shorten the exposure")
	case c.colours[saturation] != anyColour[saturation] && blank.LacksColour(crop):
		m.refusal = blank.NoColour
	case noise.Fills(frame):
		m.refusal = noise.Refusal
	}
	return m
}

// NumberNames implements inspection.Measurer.
func (c checker) NumberNames() []string {
	if c.limitsMedian() {
		return []string{coverageName, medianName}
	}
	return []string{coverageName}
}

func (c checker) limitsMedian() bool {
	return c.median != interval{} && c.median != anyColour[brightness] && c.needsColour()
}

// Judge reports the share of the chosen pixels as the value "coverage", in percent.
func (c checker) Judge(o inspection.Observation) inspection.ToolResult {
	m, ran := o.Output.(measurement)
	if !ran || !m.refusal.IsZero() {
		return inspection.Refused(m.refusal)
	}
	coverage := inspection.Rounded(m.coverage, 2)
	values := []inspection.Value{{Name: coverageName, Number: coverage, Unit: "%", Min: c.min, Max: c.max}}
	if c.limitsMedian() && m.coverage > 0 {
		median := inspection.Value{Name: medianName, Number: &m.median}
		// The few chosen pixels of an absent part have any brightness, which would only add a misleading second fault.
		if *coverage >= *c.min && (c.max == nil || *coverage <= *c.max) {
			median.Min = &c.median.from
			median.Max = &c.median.to
		}
		values = append(values, median)
	}
	return inspection.ToolResult{NeedsUsableImage: true, Values: values}
}

// Constants implements inspection.ConstantUser. Cameras see colours differently, so each camera must be confirmed with
// a good part. The limits are left out, so that editing them needs no new confirmation.
func (c checker) Constants(*inspection.Recipe, string, inspection.Optics) inspection.Constants {
	values := "colour area"
	for channel, i := range c.colours {
		values += fmt.Sprintf(", %s %g to %g", channelKeys[channel], i.from, i.to)
	}
	return inspection.Constants{Values: values}
}
