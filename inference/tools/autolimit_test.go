package tools_test

import (
	"math"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const (
	ribbedPlateBox   = "box: [40, 10, 360, 70]"
	ribbedPlateGauge = "gauge: {measure: width, object: bright, unit: px, nominal: 200, tolerance: 2, max_deviation: 3, " +
		"caliper: {pick: strongest}, grey_outside: [0, 255]}"
)

// ribbedPlate renders a plate on a belt whose ribs, with the grey levels 30 and 90, run along the plate's edges.
func ribbedPlate(shift, width, grey float64) tooltest.Frame {
	noise := rand.New(rand.NewPCG(1, uint64(shift)))
	cover := func(distance float64) float64 { return math.Erfc(distance/1.2) / 2 }
	return tooltest.Frame{Pixels: tooltest.Render(400, 80, func(x, _ float64) float64 {
		belt := 30 + 60*cover(math.Abs(math.Mod(x+shift, 14)-7)-3.5)
		return belt + (grey-belt)*cover(math.Abs(x-200)-width/2) + 1.5*noise.NormFloat64()
	})}
}

func sevenPlates() (plates []tooltest.Frame) {
	for shift := 0.0; shift < 14; shift += 2 {
		plates = append(plates, ribbedPlate(shift, 200, 200))
	}
	return plates
}

func TestGreyLevelsFromSevenPlatesSuitEveryRib(t *testing.T) {
	plates := sevenPlates()
	stoppedBefore := 0
	for _, template := range plates {
		first, err := template.Propose(t, ribbedPlateBox, ribbedPlateGauge)
		if err != nil {
			t.Fatal(err)
		}
		tool, p := tooltest.ProposeLimits(t, ribbedPlateBox, first, plates...)
		if len(p.Outliers) > 0 {
			t.Errorf("good plates are outliers: %+v", p.Outliers)
		}
		for _, plate := range plates {
			if plate.Judge(t, ribbedPlateBox, first).Verdict != inspection.Pass {
				stoppedBefore++
			}
			plate.Judge(t, ribbedPlateBox, tool).Want(t, inspection.Pass, "")
		}
		ribbedPlate(0, 204, 200).Judge(t, ribbedPlateBox, tool).Want(t, inspection.Fail, "width")
		if ribbedPlate(0, 200, 135).Judge(t, ribbedPlateBox, tool).Verdict == inspection.Pass {
			t.Errorf("a dull plate passes %s", tool)
		}
	}
	t.Logf("with the limits from one template, %d of 49 good plates were stopped", stoppedBefore)
	if stoppedBefore == 0 {
		t.Error("one template was enough, so these plates prove nothing")
	}
}

func TestLimitsFromPartsLeaveMillimetresAlone(t *testing.T) {
	plates := sevenPlates()
	for i := range plates {
		plates[i].PxPerMM = 10
	}
	first, err := plates[0].Propose(t, ribbedPlateBox, ribbedPlateGauge)
	if err != nil {
		t.Fatal(err)
	}
	_, p := tooltest.ProposeLimits(t, ribbedPlateBox, first, plates...)
	for _, change := range p.Tools[0].Changes {
		if !strings.HasPrefix(change.Key, "grey_") {
			t.Errorf("%s has changed", change.Key)
		}
	}
}

const rowOfTabletsBox = "box: [0, 0, 800, 80]"

// rowOfTablets renders nine round tablets, and a tenth whose shape is given by the distance from its edge.
func rowOfTablets(radius float64, last func(x, y float64) float64) tooltest.Frame {
	return tooltest.Frame{Pixels: tooltest.Render(800, 80, func(x, y float64) float64 {
		distance := math.Hypot(math.Mod(x, 80)-40, y-40) - radius
		if x > 720 && last != nil {
			distance = last(x-760, y-40)
		}
		return 70 + 155*math.Erfc(distance)/2
	})}
}

func squareTablet(x, y float64) float64 { return max(math.Abs(x), math.Abs(y)) - 24 }

func TestLimitsFromPartsLeaveTheCountAlone(t *testing.T) {
	noTablet := func(_, _ float64) float64 { return 9 }
	mislabelled := rowOfTablets(26, noTablet)
	large := rowOfTablets(28, nil)
	good := []tooltest.Frame{rowOfTablets(25, nil), rowOfTablets(26, nil), rowOfTablets(27, nil), large, mislabelled}
	first, err := good[0].Propose(t, rowOfTabletsBox, firstCount)
	if err != nil {
		t.Fatal(err)
	}
	large.Judge(t, rowOfTabletsBox, first).Want(t, inspection.Fail, "largest_area")
	tool, _ := tooltest.ProposeLimits(t, rowOfTabletsBox, first, good...)
	large.Judge(t, rowOfTabletsBox, tool).Want(t, inspection.Pass, "")
	mislabelled.Judge(t, rowOfTabletsBox, tool).Want(t, inspection.Fail, "count 9")
	rowOfTablets(26, squareTablet).Judge(t, rowOfTabletsBox, tool).Want(t, inspection.Fail, "circularity")
}

func TestTheGuidesTabletRecipeFailsASquareTablet(t *testing.T) {
	guide, err := os.ReadFile("../../docs/how-to/count.md")
	if err != nil {
		t.Fatal(err)
	}
	tool := string(regexp.MustCompile(`tablets:\n +(count: .*)`).FindSubmatch(guide)[1])
	rowOfTablets(26, nil).Judge(t, rowOfTabletsBox, tool).Want(t, inspection.Pass, "")
	rowOfTablets(26, squareTablet).Judge(t, rowOfTabletsBox, tool).Want(t, inspection.Fail, "circularity")
}

func TestANamedFaultKeepsItsClassAndItsConstants(t *testing.T) {
	const names = ", faults: {too_low: {code: N1}, too_high: {code: 12, label: {en: Too wide, zh-CN: 过宽}}}"
	// No edge is as straight as this gauge demands, and that fault must not get the name of a wrong width.
	gauge := strings.Replace(ribbedPlateGauge, "max_deviation: 3", "max_deviation: 0.001, two_point_px: 10", 1)
	for width, want := range map[float64]map[string]string{
		190: {"below_limit r/width": "N1", "below_limit r/smallest_two_point": "N1", "above_limit r/deviation": ""},
		210: {"above_limit r/width": "12", "above_limit r/largest_two_point": "12", "above_limit r/deviation": ""},
	} {
		codes := map[string]string{}
		defects := ribbedPlate(0, width, 200).Judge(t, ribbedPlateBox, gauge+names).Defects
		if defects[0].Code == "" {
			t.Errorf("width %g: %s comes before the named faults", width, defects[0].Kind())
		}
		for _, d := range defects {
			codes[d.Kind()] = d.Code
		}
		if !reflect.DeepEqual(codes, want) {
			t.Errorf("width %g: got %v, want %v", width, codes, want)
		}
	}
	plain := tooltest.Recipe(t, gauge).ConstantsOf("", inspection.Optics{})
	if named := tooltest.Recipe(t, gauge+names).ConstantsOf("", inspection.Optics{}); !reflect.DeepEqual(plain, named) {
		t.Errorf("the names have changed the constants from %v to %v", plain, named)
	}
	tooltest.WantRefused(t, gauge+", faults: {too_lo: {code: N1}}", "too_low")
	tooltest.WantRefused(t, "model: m, classes: {a: {reject_at: 0.5}}"+names, "its classes")
}
