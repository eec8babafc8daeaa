package collection

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestLimitsWidenOnlyForImagesThatTheyThenAdmit(t *testing.T) {
	size := func(area, length float64) []measurement {
		return []measurement{{areaPx, area, interval{850, 1150}}, {lengthPx, length, interval{94, 106}}}
	}
	atLeast := func(key string, value float64) []measurement {
		return []measurement{{key, value, interval{50, math.Inf(1)}}}
	}
	limits, stillRefused := proposeLimits([]refusedImage{
		{"two parts", size(1700, 140)},
		{"half a part", size(500, 90)},
		{"larger", size(1200, 110)},
		{"softer", atLeast(minSharpness, 10)},
		{"black", atLeast(minMean, 3)},
		{"white", []measurement{{maxMean, 255, interval{math.Inf(-1), 180}}}},
		{"flatter, but that limit is kept", atLeast(minContrast, 45)},
		{"not located", nil},
	}, []string{minContrast})
	want := map[string][]float64{areaPx: {850, 1248}, lengthPx: {94, 113}, minSharpness: {7}}
	for key := range margins {
		if l, found := limits[key]; (found || want[key] != nil) && !slices.Equal(l.to.numbers(), want[key]) {
			t.Errorf("%s: got %v, want %v", key, l, want[key])
		}
	}
	if len(stillRefused) != 6 {
		t.Errorf("got %q, want all but the larger and the softer image", stillRefused)
	}
}

func TestRepeatedWideningNeverAdmitsTwoParts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := interval{850, 1150}
		for range 5 {
			var images []refusedImage
			for _, area := range rapid.SliceOf(rapid.Float64Range(300, 2500)).Draw(t, "areas") {
				if !limit.has(area) {
					images = append(images, refusedImage{fmt.Sprint(area), []measurement{{areaPx, area, limit}}})
				}
			}
			if limits, _ := proposeLimits(images, nil); len(limits) > 0 {
				limit = limits[areaPx].to
			}
			if limit.has(2*limit.low) || !limit.has(850) || !limit.has(1150) {
				t.Fatalf("got %v, want all that was admitted before, but not two of the smallest parts", limit)
			}
		}
	})
}
