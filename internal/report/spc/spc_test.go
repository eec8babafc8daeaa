package spc

import (
	"fmt"
	"slices"
	"testing"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func wantIndices(t *testing.T, c *assayv1.Characteristic, want string) {
	t.Helper()
	if got := fmt.Sprintf("%.3f %.3f %.3f %.3f", c.GetCp(), c.GetCpk(), c.GetPp(), c.GetPpk()); got != want {
		t.Errorf("got Cp, Cpk, Pp and Ppk %s, want %s", got, want)
	}
}

func measured(camera string, lower *float64, numbers ...float64) (results []inspection.MeasuredFrame) {
	for _, x := range numbers {
		g := inspection.RegionResult{Values: []inspection.Value{{Number: &x, Min: lower, Max: new(16.0)}, {Text: "a"}}}
		r := inspection.Result{
			Judgements: []inspection.Judgement{{Source: inspection.SourceModel, Regions: []inspection.RegionResult{g}}},
		}
		r.Frame.Key.Camera = camera
		results = append(results, r.MeasuredFrame())
	}
	return results
}

func TestEachCameraAndToleranceHasItsFigures(t *testing.T) {
	zigzag := slices.Repeat([]float64{9, 11}, 10) // This series has a moving range of 2 and a variance of 20/19.
	all := characteristics(slices.Concat(
		measured("a", new(7.0), zigzag...),
		measured("a", nil, zigzag...),
		measured("b", nil, slices.Repeat([]float64{0.1}, 30)...),
		measured("c", nil, 17, 2, 1),
	))
	if len(all) != 4 {
		t.Fatalf("got %v", all)
	}
	wantIndices(t, all[0], "0.846 0.564 1.462 0.975")
	wantIndices(t, all[1], "0.000 1.128 0.000 1.949")
	if got := fmt.Sprintf("%.2f %.3f", all[0].UpperControlLimit, all[0].MovingRangeLimit); got != "15.32 6.534" {
		t.Errorf("got the control limits %s", got)
	}
	if all[2].Cpk != nil || all[3].Cpk != nil || all[3].Outside != 1 ||
		!slices.Equal(all[3].Latest, []float64{1, 2, 17}) {
		t.Errorf("got %v", all[2:])
	}
}

func TestRoundedValuesMakeNoComb(t *testing.T) {
	c := characteristics(measured("a", nil, slices.Repeat([]float64{4.01, 4.02, 4.03, 4.04}, 50)...))[0]
	if !slices.Equal(c.Histogram, []int32{50, 50, 50, 50}) {
		t.Errorf("got %v", c.Histogram)
	}
}
