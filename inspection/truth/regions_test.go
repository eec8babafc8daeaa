package truth_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/truth"
)

func TestEscapeBelongsToTheModelAroundASmallerTool(t *testing.T) {
	j := inspection.Judgement{Regions: []inspection.RegionResult{
		{Name: "label", Crop: inspection.Box{X2: 10, Y2: 10}},
		{Name: "face", Crop: inspection.Box{X2: 90, Y2: 90}, Model: inspection.ModelRef{Name: "surface"}},
	}}
	if got := truth.RegionAt(j, inspection.Box{X2: 4, Y2: 4}).Name; got != "face" {
		t.Errorf("got region %s, want face", got)
	}
}
