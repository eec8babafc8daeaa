package gauge

import (
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

func darkPart(p part) tooltest.Frame { return scene(plain, layer{p, partShade}) }

// withSpecks adds round specks to a part. Each speck is given as x, y and radius.
func withSpecks(p part, specks ...[3]float64) part {
	return func(x, y float64) float64 {
		d := p(x, y)
		for _, s := range specks {
			d = min(d, length(complex(x-s[0], y-s[1]))-s[2])
		}
		return d
	}
}

func wantDefects(t *testing.T, got tooltest.Ruling, want int) {
	t.Helper()
	if len(got.Defects) != want {
		t.Errorf("got %d defects (%s), want %d", len(got.Defects), got.Detail, want)
	}
}

func TestEachPlaceIsADefect(t *testing.T) {
	got := darkPart(withSpecks(round(30), [3]float64{-30, 0, 5}, [3]float64{30, 0, 7}, [3]float64{0, 30, 2})).
		Judge(t, sceneRegion, strings.Replace(sixtyPx(diameter), "unit:", "two_point_px: none, unit:", 1))
	wantDefects(t, got, 2)
	wantPlace(t, got, 29, 64, 26)
	wantPlace(t, got, 101, 64, 26)
	got.WantNear(t, "deviation", 7, 0.5)

	broken := func(x, y float64) float64 { return max(math.Abs(x)-30, 99*(4-math.Abs(math.Abs(y)-30))) }
	wantDefects(t, darkPart(broken).Judge(t, sceneRegion, sixtyPx(width)), 4)

	onlySize := strings.Replace(sixtyPx(largestWidth), "max_deviation: 3", "max_deviation: 20", 1)
	got = darkPart(withSpecks(strip(30), [3]float64{30, -35, 7}, [3]float64{30, 35, 5})).Judge(t, sceneRegion, onlySize)
	wantDefects(t, got, 2)
	wantPlace(t, got, 99, 99, 84)
}

func TestTwoPointSizeHoldsEverywhere(t *testing.T) {
	oval := func(x, y float64) float64 { return 40 * (math.Hypot(x/41.5, y/38.5) - 1) }
	taper := func(x, y float64) float64 { return math.Abs(x) - 40 - y*1.5/50 }
	// A shape with three lobes has the same two-point size in every direction, and so has a bent bar.
	lobed := func(x, y float64) float64 { return math.Hypot(x, y) - 40 - math.Sin(3*math.Atan2(y, x)) }
	bent := func(x, y float64) float64 { return math.Abs(x-y*y/2000) - 40 }
	for _, test := range []struct {
		name, keys string
		part       part
		spread     float64
	}{
		{"an oval", "measure: diameter", oval, 3},
		{"an arc of an oval", "measure: diameter, arc_deg: [-30, 300]", oval, 3},
		{"a taper", "measure: width", taper, 3},
		{"three lobes", "measure: diameter", lobed, 0},
		{"a bent bar", "measure: width", bent, 0},
		{"a speck on a disc", "measure: diameter", withSpecks(round(40), [3]float64{40, 0, 3}), 0},
		{"a speck at the end of a bar", "measure: width", withSpecks(strip(40), [3]float64{40, 58, 3}), 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			tool := "object: dark, unit: px, nominal: 80, tolerance: 1, max_deviation: 4, " + test.keys
			f := darkPart(test.part)
			f.Judge(t, sceneRegion, gaugeOf(tool+", two_point_px: none")).Want(t, inspection.Pass, "")
			got := f.Judge(t, sceneRegion, gaugeOf(tool+", two_point_px: 20"))
			got.WantNear(t, smallestTwoPoint, 80-test.spread, 0.3)
			got.WantNear(t, largestTwoPoint, 80+test.spread, 0.3)
			if test.spread > 0 {
				got.Want(t, inspection.Fail, "two_point")
			} else {
				got.Want(t, inspection.Pass, "")
			}
			f.Judge(t, sceneRegion, gaugeOf(tool+", two_point_px: 99")).
				Want(t, inspection.Undetermined, "lower two_point_px")
		})
	}
}

func TestMasterCorrectsTheTwoPointSizeOfATubesBore(t *testing.T) {
	tube := scene(plain, layer{strip(38), partShade}, layer{strip(30), 190})
	const keys = "object: bright, caliper: {pick: first}, two_point_px: 20, masters: [{size: 62, reading: 60}]"
	got := tube.Judge(t, sceneRegion, inPx(width, 62, keys))
	got.Want(t, inspection.Pass, "")
	got.WantNear(t, smallestTwoPoint, 62, 0.1)
}

func TestUnequalAndOneSidedLimits(t *testing.T) {
	const tool = "measure: width, object: dark, unit: px, max_deviation: 2, two_point_px: 20, "
	for keys, passes := range map[string][3]bool{
		"nominal: 60, min: 60, max: 62": {false, true, false},
		"min: 60":                       {false, true, true},
		"max: 62":                       {true, true, false},
	} {
		for i, size := range []float64{59.7, 61, 62.3} {
			got := darkPart(strip(size/2)).Judge(t, sceneRegion, gaugeOf(tool+keys))
			if (got.Verdict == inspection.Pass) != passes[i] {
				t.Errorf("%s: a width of %g is %v", keys, size, got.Verdict)
			}
		}
	}
	step := gaugeOf("measure: distance, unit: px, max: 12, max_deviation: 2, side: ahead, " + legs(0))
	darkPart(shoulder(10)).Judge(t, sceneRegion, step).Want(t, inspection.Pass, "")
	darkPart(shoulder(-20)).Judge(t, sceneRegion, step).Want(t, inspection.Review, "mirrored")
}

func TestContradictoryKeysAreRefused(t *testing.T) {
	const thread = "object: dark, thread: {pitch: 9, pitch_tolerance: 1, max_root: 5, crests: 5}"
	for tool, want := range map[string]string{
		inPx(width, 9, "object: dark, min: 3"):                                "stated twice",
		"gauge: {measure: width, min: 3, max: 2}":                             "no part would pass",
		inPx(diameter, 9, "object: dark, arc_deg: [0, 180], two_point_px: 9"): "no opposite points",
		inPx(centreX, 9, "object: dark, two_point_px: 9"):                     "no effect",
		inPx(width, 9, "object: dark, grey_inside: [9, 3]"):                   "no range",
		inPx(width, 9, thread):                                                "largest_width",
		"gauge: {measure: largest_width, max: 9, " + thread + "}":             "stripped crests",
	} {
		tooltest.WantRefused(t, tool, want)
	}
}
