// Package count is the kind of tool that counts dark or bright objects in a region, and checks the area of each. It
// separates round objects that touch, and needs no model.
package count

import (
	"cmp"
	"fmt"
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "count", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool gives the `count` of objects in each region, with their `smallest_area` and `largest_area`. Only the
	// area within the region counts, so leave room around the objects. Required.
	Count countKeys `yaml:"count"`
}

type countKeys struct {
	// How the objects look against their background. Values: `dark`, `bright`. Required.
	Object string `yaml:"object"`
	// Fewer objects are FAIL. Values: 0 to 10000. Required without `max`.
	Min float64 `yaml:"min"`
	// More objects are FAIL. Values: 0 to 10000. Required without `min`.
	Max float64 `yaml:"max"`
	// The objects are round, and this is the smallest diameter. They may then touch, and round holes count as part of
	// them. A blob that holds no such object is the defect `unknown_object`. Values: px, 8 to 10000. Default: any shape.
	DiameterPx float64 `yaml:"diameter_px"`
	// A smaller object is FAIL. A blob below a fifth of this is ignored as dust. Values: square px. Default: 80 % of the
	// circle of `diameter_px`, and required without it.
	MinAreaPx float64 `yaml:"min_area_px"`
	// A larger object is FAIL. Without `diameter_px` it must be less than twice `min_area_px`, or two objects that touch
	// could pass as one. Values: square px. Default: 1.6 times `min_area_px`.
	MaxAreaPx float64 `yaml:"max_area_px"`
	// The highest grey value that is dark. It must be stated if an empty region may pass, or if the objects cover
	// very little of it. Values: 1 to 254. Default: chosen for each image by Otsu's method.
	Threshold float64 `yaml:"threshold"`
}

// ClassUnknownObject is the defect of a blob that is too large for dust, and holds no round object.
const ClassUnknownObject = "unknown_object"

const (
	maxCount  = 10_000
	maxArea   = 1e8
	dustShare = 0.2 // of the smallest object's area
	// minContrast is the least difference of the mean grey values of objects and background. Otsu's method also splits
	// the noise of an empty region.
	minContrast = 20
)

type checker struct {
	bright           bool
	min, max         *float64
	radius           float64 // px; 0: any shape
	minArea, maxArea float64
	threshold        uint8 // 0: by Otsu's method
}

func parse(tool recipe.Settings) inspection.Tool {
	s := tool.Mapping("count", countKeys{})
	s.Require("object", "write dark or bright")
	c := checker{
		bright:    s.Choice("object", "dark", "bright") == "bright",
		radius:    s.Number("diameter_px", 8, 10_000) / 2,
		threshold: uint8(s.Number("threshold", 1, 254)),
	}
	c.min, c.max = s.Limits(0, maxCount)
	if c.min == nil || *c.min == 0 {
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
	case c.radius == 0 && c.minArea > 0 && c.maxArea >= 2*c.minArea:
		s.Fail("max_area_px", "keep it below twice min_area_px", "two objects that touch would pass as one")
	}
	return inspection.Tool{Checker: c}
}

// census has areas in square px.
type census struct{ objects, unknown []int }

func (checker) Load(inspection.NetworkRuntime) error { return nil }

// Run finds the objects among the pixels whose centres lie in the region.
func (c checker) Run(crop inspection.Crop) (any, error) {
	grey, err := crop.Grey()
	if err != nil {
		return nil, err
	}
	m := c.segment(grey, crop.Region())
	var found census
	if c.radius > 0 {
		found = m.roundObjects(c.radius)
	} else {
		for blob := range m.components(true) {
			found.objects = append(found.objects, len(blob))
		}
	}
	isDust := func(area int) bool { return float64(area) < dustShare*c.minArea }
	return census{slices.DeleteFunc(found.objects, isDust), slices.DeleteFunc(found.unknown, isDust)}, nil
}

// segment marks the pixels of objects.
func (c checker) segment(grey *image.Gray, region inspection.Region) mask {
	area := region.Rect()
	m := mask{width: area.Dx(), set: make([]bool, area.Dx()*area.Dy())}
	pixels := func(visit func(at int, v uint8)) {
		for span := range (inspection.Area{Polygon: region.Polygon}).Spans(area) {
			from := span.Min.Sub(area.Min)
			for i, v := range grey.Pix[grey.PixOffset(from.X, from.Y):][:span.Dx()] {
				visit(from.Y*m.width+from.X+i, v)
			}
		}
	}
	threshold := c.threshold
	if threshold == 0 {
		var histogram [256]float64
		pixels(func(_ int, v uint8) { histogram[v]++ })
		var contrast float64
		if threshold, contrast = otsu(&histogram); contrast < minContrast {
			return m
		}
	}
	pixels(func(at int, v uint8) { m.set[at] = (v > threshold) == c.bright })
	return m
}

// otsu returns the highest grey value of the darker class, and the difference of the classes' means (Otsu 1979).
func otsu(histogram *[256]float64) (threshold uint8, contrast float64) {
	var all, sum float64
	for v, n := range histogram {
		all += n
		sum += n * float64(v)
	}
	var dark, darkSum, best float64
	for v, n := range histogram {
		dark += n
		darkSum += n * float64(v)
		gap := (sum-darkSum)/(all-dark) - darkSum/dark // NaN while a class is empty
		if variance := dark * (all - dark) * gap * gap; variance > best {
			best = variance
			threshold = uint8(v)
			contrast = gap
		}
	}
	return threshold, contrast
}

// Judge gives the count, and the extreme areas if there is an object.
func (c checker) Judge(o inspection.Observation) (r inspection.ToolResult) {
	found, ran := o.Output.(census)
	if !ran {
		return r
	}
	r.Values = []inspection.Value{{Name: "count", Number: new(float64(len(found.objects))), Min: c.min, Max: c.max}}
	if len(found.objects) > 0 {
		smallest := float64(slices.Min(found.objects))
		largest := float64(slices.Max(found.objects))
		r.Values = append(r.Values,
			inspection.Value{Name: "smallest_area", Number: &smallest, Unit: "px²", Min: &c.minArea},
			inspection.Value{Name: "largest_area", Number: &largest, Unit: "px²", Max: &c.maxArea})
	}
	if len(found.unknown) > 0 {
		detail := fmt.Sprintf("a blob of %d px² holds no round object", slices.Max(found.unknown))
		r.Defects = []inspection.RegionDefect{{Class: ClassUnknownObject, Detail: detail}}
	}
	return r
}
