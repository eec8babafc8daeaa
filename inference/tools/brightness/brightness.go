// Package brightness is the kind of tool that checks the mean grey value of a region against limits. It finds a lamp
// that is off or a label that is missing, and needs no model.
package brightness

import (
	"math"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "brightness", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The tool measures the mean grey value within each of its regions. Required.
	Brightness limitKeys `yaml:"brightness"`
}

type limitKeys struct {
	// A darker region is FAIL. Values: grey value, 0 to 255. Required without `max`.
	Min float64 `yaml:"min"`
	// A brighter region is FAIL. Values: grey value, 0 to 255. Required without `min`.
	Max float64 `yaml:"max"`
}

func parse(s recipe.Settings) inspection.Tool {
	var c checker
	c.min, c.max = s.Mapping("brightness", limitKeys{}).Limits(0, math.MaxUint8)
	return inspection.Tool{Checker: c}
}

type checker struct{ min, max *float64 }

// total is the sum of the grey values of a region, and their number.
type total struct{ sum, pixels int64 }

func (checker) Load(inspection.NetworkRuntime) error { return nil }

// Run adds up the pixels whose centres lie in the region.
func (checker) Run(crop inspection.Crop) (any, error) {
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
	return t, nil
}

// Judge gives the value "brightness", rounded to a tenth of a grey value.
func (c checker) Judge(o inspection.Observation) inspection.ToolResult {
	t, _ := o.Output.(total)
	if t.pixels == 0 {
		return inspection.ToolResult{Undetermined: "it is too thin to hold a pixel: draw it larger"}
	}
	mean := inspection.Rounded(float64(t.sum)/float64(t.pixels), 1)
	return inspection.ToolResult{
		Values: []inspection.Value{{Name: "brightness", Number: mean, Min: c.min, Max: c.max}},
	}
}
