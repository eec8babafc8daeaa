package gauge

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestLevelThatIsNotFoundSaysWhetherItsBoxIsFullOrEmpty(t *testing.T) {
	const (
		common    = "gauge: {measure: position, unit: px, nominal: 40, tolerance: 4, caliper: {pick: first}, "
		downwards = common + "direction_deg: 90, object: dark, grey_outside: [60, 140], grey_inside: [0, 45]}"
		upwards   = common + "direction_deg: 270, object: bright, grey_outside: [0, 45], grey_inside: [60, 140]}"
		notFound  = ", faults: {not_found: {code: N}}"
		named     = ", faults: {not_found: {code: N}, full: {code: F}, empty: {code: E}}"
		overfull  = 5
	)
	clearLiquid := strings.Replace(downwards, "[0, 45]", "[50, 130]", 1)
	tooStrict := strings.Replace(downwards, "pick: first", "min_contrast: 200", 1)
	for name, c := range map[string]struct {
		tool string
		row  float64
		fill inspection.Fault
		code string
	}{
		"full":                      {downwards + named, overfull, inspection.FaultFull, "F"},
		"empty":                     {downwards + named, emptyRow, inspection.FaultEmpty, "E"},
		"full, searched upwards":    {upwards + named, overfull, inspection.FaultFull, "F"},
		"empty, searched upwards":   {upwards + named, emptyRow, inspection.FaultEmpty, "E"},
		"without a name of its own": {downwards + notFound, overfull, inspection.FaultFull, "N"},
		"a clear liquid":            {clearLiquid + named, emptyRow, "", "N"},
		"a missed level in the box": {tooStrict + named, fullRow, "", "N"},
	} {
		t.Run(name, func(t *testing.T) {
			got := bottles(1, cola, ribAt(fullRow+10, 20), c.row)[0].Judge(t, bottleBox, c.tool)
			got.Want(t, inspection.Fail, "edge not found")
			if d := got.Defects[0]; d.Fill != c.fill || d.Code != c.code {
				t.Errorf("got the fill %q and the code %q, want %q and %q", d.Fill, d.Code, c.fill, c.code)
			}
		})
	}
}
