package gauge

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

const onGround = "object: dark, grey_outside: [150, 250]"

func withCalipers(measure string, nominal float64, calipers, more string) string {
	const format = "gauge: {measure: %s, unit: px, nominal: %g, tolerance: 1, caliper: {%s}, %s}"
	return fmt.Sprintf(format, measure, nominal, calipers, more)
}

// liquid fills the scene up to a height above its centre, which lies at the position 60 of sceneRegion.
func liquid(height float64) part { return func(_, y float64) float64 { return -height - y } }

func slope(angleDeg float64) part {
	sin, cos := math.Sincos(angleDeg * degree)
	return func(x, y float64) float64 { return x*sin - y*cos }
}

var levelGauge = withCalipers(position, 60, "", onGround+", direction_deg: 90")

func propose(t *testing.T, f tooltest.Frame, tool string) string {
	t.Helper()
	proposed, err := f.Propose(t, sceneRegion, tool)
	if err != nil {
		t.Fatal(err)
	}
	return proposed
}

func TestSweepsOfProposedCalipers(t *testing.T) {
	sides := strings.ReplaceAll(bothSides, "object: dark", onGround)
	wider := func(off float64) part { return strip(30 + off/2) }
	for _, c := range []struct {
		measure, more string
		want          float64
		sized         func(off float64) part
	}{
		{position, onGround + ", direction_deg: 90", 60, func(off float64) part { return liquid(2 * off) }},
		{edgeAngle, onGround, 0, slope},
		{diameter, onGround, 80, func(off float64) part { return round(40 + off/2) }},
		{centreX, onGround, 64, func(off float64) part {
			return func(x, y float64) float64 { return round(40)(x-off, y) }
		}},
		{width, onGround, 60, wider},
		{largestWidth, onGround, 60, wider},
		{smallestWidth, onGround, 60, wider},
		{distance, sides, 60, wider},
		{angle, sides, 10, func(off float64) part { return wedge(10 + off) }},
	} {
		t.Run(c.measure, func(t *testing.T) {
			good := darkPart(c.sized(0))
			tool := propose(t, good, withCalipers(c.measure, 0, "", c.more))
			good.Judge(t, sceneRegion, tool).WantNear(t, c.measure, c.want, 0.15)
			tooltest.RunSweeps(t, subject(tool),
				sizeSweep("too large", 1, c.sized, 4, 20, 75), sizeSweep("too small", -1, c.sized, 4, 20, 75))
		})
	}
}

func TestCalipersFollowThePartAndIgnoreABurr(t *testing.T) {
	for _, angleDeg := range []float64{0, 31, 200} {
		shoot(bar, angleDeg, 1).Judge(t, region, withCalipers(width, 40, "", onGround)).WantNear(t, width, 40.3, 0.05)
	}
	burred := scene(plain, flawed(round(30), 9, 12, partShade)...)
	// The burr is more than half as wide as the median filter, so a micrometer would read it.
	burred.Judge(t, sceneRegion, withCalipers(diameter, 60, "", onGround)).Want(t, inspection.Fail, largestTwoPoint)
	got := burred.Judge(t, sceneRegion, withCalipers(diameter, 60, "", onGround+", two_point_px: none"))
	got.Want(t, inspection.Pass, "")
	got.WantNear(t, diameter, 60, 0.15)
	got.WantNear(t, agreementName, 88, 3)
	burred.Judge(t, sceneRegion, withCalipers(diameter, 60, "min_agreement: 95", onGround)).
		Want(t, inspection.Fail, "95 % must")
}

func TestPickAndRingChooseTheCircle(t *testing.T) {
	f := scene(plain, layer{round(50), 165}, layer{round(35), 70}, layer{round(20), 30})
	for calipers, want := range map[string]float64{
		"pick: first":                   100,
		"pick: strongest":               70,
		"pick: last":                    40,
		"pick: last, ring: 0.45":        70,
		"pick: first, min_contrast: 50": 70,
	} {
		f.Judge(t, sceneRegion, withCalipers(diameter, want, calipers, onGround)).WantNear(t, diameter, want, 0.15)
	}
	// A new proposal keeps what a person has chosen.
	kept := propose(t, f, withCalipers(diameter, 1, "pick: last, min_contrast: 20, ring: 0.45", onGround))
	if !strings.Contains(kept, `"pick":"last"`) {
		t.Errorf("got %s, want the last edge", kept)
	}
}

func TestPositionGrowsUpwardsFromItsDatum(t *testing.T) {
	low := darkPart(liquid(-10))
	low.Judge(t, sceneRegion, levelGauge).Want(t, inspection.Fail, inspection.ClassBelowLimit)
	upwards := withCalipers(position, 60, "", "object: bright, grey_outside: [0, 99], direction_deg: 270")
	low.Judge(t, sceneRegion, upwards).WantNear(t, position, 50, 0.05)
	low.Judge(t, "box: [20, 30, 90, 100]", propose(t, low, levelGauge)).WantNear(t, position, 50, 0.05)

	low.PxPerMM = 10
	mastered := strings.Replace(levelGauge, "unit: px", "unit: mm, masters: [{size: 180, reading: 60}]", 1)
	tooltest.WantRefused(t, mastered, "datum")
	mastered = strings.Replace(mastered, "caliper: {}", "caliper: {datum: [4, 124]}", 1)
	low.Judge(t, sceneRegion, mastered).WantNear(t, position, 179, 0.01)
}

func TestCalipersUseTheCalibration(t *testing.T) {
	f := shoot(bar, 0, 1)
	f.Optics = calibrated
	f.Calibration = doubling()
	for measure, want := range map[string]float64{width: 8.06, position: 9.97} {
		tool := strings.Replace(withCalipers(measure, want, "", onGround), "unit: px", "unit: mm", 1)
		f.Judge(t, region, tool).WantNear(t, measure, want, 0.02)
	}
}

func TestReflectionInAnOverfilledBottleIsNoLevel(t *testing.T) {
	overfilled := scene(plain, layer{liquid(99), partShade}, layer{liquid(8), 190}, layer{liquid(0), partShade})
	overfilled.Judge(t, sceneRegion, strings.Replace(levelGauge, "[150, 250]", "[0, 255]", 1)).
		Want(t, inspection.Pass, "")
	overfilled.Judge(t, sceneRegion, propose(t, darkPart(liquid(0)), levelGauge)).
		Want(t, inspection.Fail, "the level is too high")
}

func TestDistanceToAPaleLiquidMustBeginInTheAir(t *testing.T) {
	const side = "{shape: edge, " + onGround + ", direction_deg: 90, box: [4, %d, 124, %d]}"
	first := withCalipers(distance, 0, "", fmt.Sprintf("from: "+side+", to: "+side, 4, 64, 70, 124))
	good := []layer{{liquid(25), 140}, {liquid(-35), 20}}
	tool := propose(t, scene(plain, good...), first)
	scene(plain, good...).Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
	scene(plain, layer{liquid(99), 140}, layer{liquid(33), 205}, good[0], good[1]).Judge(t, sceneRegion, tool).
		Want(t, inspection.Fail, "do not begin in the grey levels")
}

func TestMissingEdgeNeverPasses(t *testing.T) {
	r := tooltest.Recipe(t, levelGauge)
	r.PLCValues = []inspection.ValueRef{{Region: "r", Value: position}}
	resultOf := func(f tooltest.Frame) inspection.Result {
		got := f.Judge(t, sceneRegion, levelGauge)
		j := inspection.Judgement{Kind: inspection.JudgementPrimary, Verdict: got.Verdict, Source: got.Source}
		j.Defects = got.Defects
		j.Regions = got.Regions
		cleared := []inspection.Disposition{{Kind: inspection.FalseCall, DefectID: 1}}
		result := inspection.Result{Judgements: []inspection.Judgement{j}, Dispositions: cleared}
		result.Effective = inspection.Effective(result.Judgements, nil, cleared)
		return result
	}
	scene(plain).Judge(t, sceneRegion, levelGauge).Want(t, inspection.Fail, inspection.ClassEdgeNotFound)
	for want, f := range map[inspection.Verdict]tooltest.Frame{
		inspection.Undetermined: scene(plain),
		inspection.Pass:         darkPart(liquid(-10)),
	} {
		result := resultOf(f)
		if result.Effective.Verdict != want || result.State().HasFinding() {
			t.Errorf("after a false call: got %+v, want %v without a finding", result.State(), want)
		}
		if got := r.PLCValuesOf([]inspection.Result{result})[0]; got.Valid != (want == inspection.Pass) {
			t.Errorf("got the PLC value %+v for the part that is now %v", got, want)
		}
	}

	output, _ := r.Tools["t"].Checker.Run(&inspection.SavedCrop{Of: r.Regions[0], Pixels: scene(plain).Pixels})
	r.Image.MinMean = new(50.0)
	for mean, want := range map[float64]inspection.Verdict{10: inspection.Undetermined, 100: inspection.Fail} {
		got := r.Judge(inspection.Observation{
			Completed: true,
			Facts:     &inspection.ImageFacts{Width: 9, Height: 9, Mean: mean, Contrast: 50},
			Regions:   map[string]inspection.Observation{"r": {Completed: true, Output: output}},
		})
		if got.Verdict != want || got.Regions[0].Verdict != want ||
			(len(got.Defects) > 0) != (want == inspection.Fail) {
			t.Errorf("at a mean of %g: got %v with %v, want %v", mean, got.Verdict, got.Defects, want)
		}
	}
}

func TestCalipersProposeNothingWithoutAnEdge(t *testing.T) {
	for _, ground := range []tooltest.Ground{plain, tooltest.Grounds()[2], tooltest.Grain(1, 4, 20)} {
		for _, measure := range []string{position, diameter, width} {
			if tool, err := scene(ground).Propose(t, sceneRegion, withCalipers(measure, 0, "", onGround)); err == nil {
				t.Errorf("got %s, want a reason", tool)
			}
		}
	}
}

func TestStartShadeIsBoundAndWidenedByGoodParts(t *testing.T) {
	tool := withCalipers(edgeAngle, 0, "", onGround+", direction_deg: 90")
	if got := tooltest.Recipe(t, tool).ConstantsOf("", calibrated)["t"].Values; !strings.Contains(got, "150 to 250") {
		t.Errorf("got the constants %q, want the grey levels among them", got)
	}
	var good []tooltest.Frame
	for _, gain := range []float64{0.7, 0.8, 0.9, 1, 1.1} {
		good = append(good, inLight(darkPart(liquid(0)), gain))
	}
	good[0].Judge(t, sceneRegion, tool).Want(t, inspection.Fail, inspection.ClassEdgeNotFound)
	tool, _ = tooltest.ProposeLimits(t, sceneRegion, tool, good...)
	good[0].Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
}

func TestCaliperKeysAreChecked(t *testing.T) {
	for tool, want := range map[string]string{
		withCalipers(width, 9, "", onGround+", edge: inner"): "unknown key",
		withCalipers(width, 9, "ring: 0.5", onGround):        "no effect",
		withCalipers(width, 9, "", "object: dark"):           "grey_outside",
		withCalipers(distance, 9, "", "side: ahead"):         "from",
	} {
		tooltest.WantRefused(t, tool, want)
	}
}
