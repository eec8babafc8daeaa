package gauge

import (
	"errors"
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// screw returns an upright screw with a major diameter of 60 px. The argument phase turns it about its axis, in px.
func screw(pitch, depth, phase float64) part {
	return func(x, y float64) float64 {
		turn := math.Mod(y+phase+math.Copysign(pitch/4, x)+20*pitch, pitch) / pitch
		groove := min(max(1.3*math.Abs(2*turn-1)-0.15, 0), 1)
		return 0.7 * (math.Abs(x) - 30 + depth*groove)
	}
}

func TestThreadIsMeasuredPitchByPitch(t *testing.T) {
	good := screw(14, 8, 0)
	tool, err := darkPart(good).Propose(t, sceneRegion, sixtyPx(largestWidth))
	if err != nil {
		t.Fatal(err)
	}
	for phase := 0.0; phase < 14; phase += 1.3 {
		sin, cos := math.Sincos((phase - 7) / 2 * degree)
		turned := func(x, y float64) float64 { return screw(14, 8, phase)(x*cos+y*sin, y*cos-x*sin) }
		got := darkPart(turned).Judge(t, sceneRegion, tool)
		got.Want(t, inspection.Pass, "")
		got.WantNear(t, threadPitch, 14, 0.3)
		got.WantNear(t, lowestCrest, 60, 0.5)
		got.WantNear(t, highestCrest, 60, 0.5)
		got.WantNear(t, highestRoot, 44, 0.5)
		got.WantNear(t, crestCount, 8, 1)
	}
	half := func(x, y float64) float64 { return min(good(x, y), max(math.Abs(x)-30, y)) }
	for name, test := range map[string]struct {
		part  part
		value string
	}{
		"a blank":         {strip(30), crestCount},
		"half a thread":   {half, highestRoot},
		"shallow grooves": {screw(14, 5, 0), highestRoot},
		"another pitch":   {screw(15.2, 8, 0), threadPitch},
		"stripped crests": {func(x, y float64) float64 { return max(good(x, y), min(math.Abs(x)-25, y)) }, lowestCrest},
		"one flat crest": {
			func(x, y float64) float64 { return max(good(x, y), min(x-27, 7-math.Abs(y-3.5))) },
			lowestCrest,
		},
		"one filled root": {withSpecks(good, [3]float64{23, -3.5, 5}), highestRoot},
	} {
		got := darkPart(test.part).Judge(t, sceneRegion, tool)
		isFound := false
		for _, d := range got.Defects {
			isFound = isFound || d.ValueName() == test.value
		}
		if got.Verdict != inspection.Fail || !isFound {
			t.Errorf("%s: got %v with %v, want FAIL for %s", name, got.Verdict, got.Regions[0].Values, test.value)
		}
	}
	for want, p := range map[error]part{errNoThread: strip(30), errPartialThread: half} {
		if _, err := darkPart(p).Propose(t, sceneRegion, tool); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}
