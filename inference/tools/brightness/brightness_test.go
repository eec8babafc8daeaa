package brightness

import (
	"fmt"
	"image"
	"image/color"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func parseLamp(outline, limits string) (*inspection.Recipe, error) {
	const text = `{name: lamp, budget: 1s, image: {size: [100, 100]},
regions: [{name: led, tool: lit, %s}], tools: {lit: {brightness: %s}}}`
	return recipe.Parse("lamp.yaml", fmt.Appendf(nil, text, outline, limits), nil)
}

// ramp is a crop of an image whose pixel (x, y) has the grey value x + y.
type ramp struct{ region inspection.Region }

func (r ramp) Region() inspection.Region { return r.region }

func (r ramp) Grey() (*image.Gray, error) {
	area := r.region.Rect()
	im := image.NewGray(image.Rectangle{Max: area.Size()})
	for y := range area.Dy() {
		for x := range area.Dx() {
			im.SetGray(x, y, color.Gray{Y: uint8(area.Min.X + x + area.Min.Y + y)})
		}
	}
	return im, nil
}

// The mean of a ramp is its value at the centroid, which is x + y - 1 in the coordinates of regions.
func TestMeanIsThatOfThePixelsInTheRegion(t *testing.T) {
	const letterU = "[[0, 0], [10, 0], [10, 20], [20, 20], [20, 0], [30, 0], [30, 30], [0, 30]]"
	for outline, want := range map[string]string{
		"box: [10, 20, 30, 40]":                       "[brightness 49 (at least 5)]",
		"box: [10.6, 20, 30.4, 40]":                   "[brightness 49.5 (at least 5)]",
		"polygon: " + letterU:                         "[brightness 30.4 (at least 5)]",
		"polygon: [[0, 0], [60, 0], [0, 30]]":         "[brightness 29 (at least 5)]",
		"polygon: [[0, 10.6], [90, 10.6], [0, 11.4]]": "[]",
	} {
		r, err := parseLamp(outline, "{min: 5}")
		if err != nil {
			t.Fatal(err)
		}
		c := r.Tools["lit"].Checker
		output, err := c.Run(ramp{r.Regions[0]})
		got := c.Judge(inspection.Observation{Output: output})
		if err != nil || fmt.Sprint(got.Values) != want || (got.Undetermined != "") != (want == "[]") {
			t.Errorf("%s: got %+v, %v; want %s", outline, got, err, want)
		}
	}
}

func TestLimitsMustDecideSomething(t *testing.T) {
	for limits, want := range map[string]string{
		"{}":                 "every value from 0 to 255 would pass",
		"{min: 0, max: 255}": "every value from 0 to 255 would pass",
		"{min: 9, max: 8}":   "no part would pass",
		"{max: 256}":         "out of range",
		"{min: 9, mx: 20}":   "unknown key",
		"100":                "want a mapping",
	} {
		if _, err := parseLamp("box: [0, 0, 9, 9]", limits); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", limits, err, want)
		}
	}
}
