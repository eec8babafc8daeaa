package brightness

import (
	"fmt"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
)

// The mean of a ramp is its value at the centroid, which is x + y - 1 in the coordinates of regions.
func TestMeanIsThatOfThePixelsInTheRegion(t *testing.T) {
	ramp := tooltest.Render(100, 100, func(x, y float64) float64 { return x + y - 1 })
	const letterU = "[[0, 0], [10, 0], [10, 20], [20, 20], [20, 0], [30, 0], [30, 30], [0, 30]]"
	for outline, want := range map[string]string{
		"box: [10, 20, 30, 40]":                       "[brightness 49 (at least 5)]",
		"box: [10.6, 20, 30.4, 40]":                   "[brightness 49.5 (at least 5)]",
		"polygon: " + letterU:                         "[brightness 30.4 (at least 5)]",
		"polygon: [[0, 0], [60, 0], [0, 30]]":         "[brightness 29 (at least 5)]",
		"polygon: [[0, 10.6], [90, 10.6], [0, 11.4]]": "[]",
	} {
		got := tooltest.Frame{Pixels: ramp}.Judge(t, outline, "brightness: {min: 5}")
		if fmt.Sprint(got.Regions[0].Values) != want || (got.Reason != "") != (want == "[]") {
			t.Errorf("%s: got %+v, want %s", outline, got, want)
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
		tooltest.WantRefused(t, "brightness: "+limits, want)
	}
}
