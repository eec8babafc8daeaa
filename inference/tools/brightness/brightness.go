// Package brightness implements the tool that checks a region's mean grey value against limits. It can detect, for
// example, an unlit lamp or a missing label, and needs no model.
package brightness

import (
	"math"

	"github.com/assay-vision/assay/inference/tools/internal/blank"
	"github.com/assay-vision/assay/inference/tools/internal/noise"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "brightness", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool measures the mean grey value in each of its regions. A frame that shows only noise never passes. An
	// entirely black frame can pass only if `min` is set, and an entirely white frame only if `max` is set. Required.
	Brightness limitKeys `yaml:"brightness"`
}

type limitKeys struct {
	// The lowest mean that passes. A darker region is FAIL. Values: grey value, 0 to 255. Required without `max`.
	Min float64 `yaml:"min"`
	// The highest mean that passes. A brighter region is FAIL. Values: grey value, 0 to 255. Required without `min`.
	Max float64 `yaml:"max"`
}

func parse(s recipe.Settings) inspection.Tool {
	var c checker
	c.min, c.max = s.Mapping("brightness", limitKeys{}).Limits(0, math.MaxUint8)
	return inspection.Tool{Checker: c}
}

type checker struct{ min, max *float64 }

// total contains the sum of a region's grey values and its pixel count.
type total struct {
	sum, pixels int64
	// refusal explains why the frame is unusable, for example because it is all black. It is empty for a usable frame.
	refusal inspection.Problem
}

func (checker) Load(inspection.NetworkRuntime) error { return nil }

// Run adds up the pixels whose centres lie in the region.
func (c checker) Run(crop inspection.Crop) (any, error) {
	grey, err := crop.Grey()
	if err != nil {
		return nil, err
	}
	region := crop.Region()
	area := region.Rect()
	var t total
	for span := range (inspection.Area{Polygon: region.Polygon}).Spans(area) {
		from := span.Min.Sub(area.Min)
		for _, v := range grey.Pix[grey.PixOffset(from.X, from.Y):][:span.Dx()] {
			t.sum += int64(v)
		}
		t.pixels += int64(span.Dx())
	}
	t.refusal = c.checkFrame(crop, t.sum/max(t.pixels, 1))
	return t, nil
}

// Grey values at or beyond these limits are treated as pure black or white, to allow for noise and JPEG rounding.
const black, white = 4, 251

// checkFrame returns an explanation if the frame is blank or only noise. Without this check, a failed lamp would pass a
// recipe that has only an upper limit. The argument `mean` is the region's mean grey value.
func (c checker) checkFrame(crop inspection.Crop, mean int64) (refusal inspection.Problem) {
	frame, _ := crop.Frame()
	switch {
	case c.min == nil && mean <= black && blank.Is(crop, 0):
		return inspection.Problemf("ALL_BLACK",
			"the whole frame is black: check the light, or state min: 0 if a good part looks like that")
	case c.max == nil && mean >= white && blank.Is(crop, math.MaxUint8):
		return inspection.Problemf("ALL_WHITE",
			"the whole frame is white: shorten the exposure, or state max: 255 if a good part looks like that")
	case noise.Fills(frame):
		return noise.Refusal
	}
	return inspection.Problem{}
}

// NumberNames implements inspection.Measurer.
func (checker) NumberNames() []string { return []string{"brightness"} }

// Judge reports the region's mean grey value under the name "brightness", rounded to one decimal place.
func (c checker) Judge(o inspection.Observation) inspection.ToolResult {
	t, _ := o.Output.(total)
	if t.pixels == 0 {
		return inspection.Refused(
			inspection.Problemf("REGION_TOO_SMALL", "it is too thin to contain a pixel: draw it larger"),
		)
	}
	mean := inspection.Rounded(float64(t.sum)/float64(t.pixels), 1)
	value := inspection.Value{Name: "brightness", Number: mean, Min: c.min, Max: c.max}
	if !t.refusal.IsZero() && value.Fault() == "" {
		return inspection.Refused(t.refusal)
	}
	return inspection.ToolResult{Values: []inspection.Value{value}}
}
