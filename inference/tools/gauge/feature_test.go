package gauge

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// wantPlace checks that a defect's box contains the point (x, y) and is no larger than maxSide.
func wantPlace(t *testing.T, got tooltest.Ruling, x, y, maxSide float64) {
	t.Helper()
	for _, d := range got.Defects {
		if b := d.Box; x >= b.X1 && x <= b.X2 && y >= b.Y1 && y <= b.Y2 && max(b.X2-b.X1, b.Y2-b.Y1) <= maxSide {
			return
		}
	}
	t.Errorf("got %+v, want a defect of at most %g px around (%g, %g)", got.Defects, maxSide, x, y)
}

func TestLargeFaultIsMeasuredAndMarked(t *testing.T) {
	for height, shades := range map[float64][]float64{18: burrShades, -18: chipShades} {
		for _, shade := range shades {
			t.Run(fmt.Sprintf("height %g in shade %g", height, shade), func(t *testing.T) {
				f := scene(plain, flawed(round(35), height, 5, shade)...)
				f.Pose = inspection.Pose{X: 128, Angle: 90}
				// Expect a diameter of 69 instead of the true 70, so that the gauge reports two faults: the wrong
				// diameter and the flaw on the edge.
				got := f.Judge(t, sceneRegion, inPx(diameter, 69, "object: dark"))
				got.Want(t, inspection.Fail, "deviation")
				got.WantNear(t, diameter, 70, 0.2)
				got.WantNear(t, "deviation", 18, 1.5)
				wantPlace(t, got, 30, 98, 84)
				wantPlace(t, got, 29-height, 64, 30) // The box surrounds the whole flaw, which is 18 px high.
			})
		}
	}
}

func TestRibsAlongTheEdgeAreNoEdge(t *testing.T) {
	tool := strings.Replace(inPx(width, 60, "object: dark"), "tolerance: 0.5", "tolerance: 1", 1)
	for shift := 0.0; shift < 9; shift += 2 {
		ribs := func(x, _ float64) float64 { return 21 * math.Sin((x+shift)*2*math.Pi/9) }
		scene(ribs, layer{strip(30), partShade}).Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
		got := scene(ribs, flawed(strip(30), -25, 11, groundShade)...).Judge(t, sceneRegion, tool)
		got.WantNear(t, "deviation", 25, 1.5)
		broken := func(x, y float64) float64 { return max(math.Abs(x)-30, 99*(4-math.Abs(y))) }
		scene(ribs, layer{broken, partShade}).Judge(t, sceneRegion, tool).Want(t, inspection.Fail, "has a gap")
	}
}

func TestWhatIsNoFaultOfTheEdgePasses(t *testing.T) {
	at := func(x0, radius float64) part {
		return func(x, y float64) float64 { return math.Hypot(x-x0, y) - radius }
	}
	good := layer{round(35), partShade}
	shadow := func(x, y float64) float64 { return -25 * math.Erfc((math.Hypot(x-70, y-64)-35)/9) }
	for name, f := range map[string]tooltest.Frame{
		"dust on the ground": scene(plain, good, layer{at(50, 4), partShade}),
		"a hole":             scene(plain, good, layer{at(20, 6), groundShade}),
		"a bore":             scene(plain, good, layer{round(28), groundShade}),
		"a fibre":            scene(plain, flawed(round(35), 8, 1.5, 160)...),
		"uneven light":       scene(func(x, _ float64) float64 { return 0.7 * (x - 64) }, good),
		"a soft shadow":      scene(shadow, good),
	} {
		t.Run(name, func(t *testing.T) {
			f.Judge(t, sceneRegion, inPx(diameter, 70, "object: dark")).Want(t, inspection.Pass, "")
		})
	}
}

func TestPickChoosesTheEdgeOfAChamferThatIsInspected(t *testing.T) {
	for measure, shape := range map[string]func(float64) part{diameter: round, width: strip, largestWidth: strip} {
		for _, shade := range []float64{165, 125, 85} {
			rim := layer{shape(38), shade}
			core := layer{shape(30), partShade}
			noise := map[string]float64{largestWidth: 0.3}[measure] // Noise makes the largest width a little larger.
			outside := inPx(measure, 76+noise, "object: dark, caliper: {pick: first}")
			inside := inPx(measure, 60+noise, "object: dark, caliper: {pick: last}")
			scene(plain, rim, core).Judge(t, sceneRegion, outside).Want(t, inspection.Pass, "")
			scene(plain, rim, core).Judge(t, sceneRegion, inside).Want(t, inspection.Pass, "")
			for _, height := range []float64{6, 20} {
				burr := flawed(rim.outside, height, 6, shade)[0]
				scene(plain, burr, rim, core).Judge(t, sceneRegion, outside).Want(t, inspection.Fail, "deviation")
				chip := flawed(core.outside, -height, 6, shade)[1]
				scene(plain, rim, core, chip).Judge(t, sceneRegion, inside).Want(t, inspection.Fail, "deviation")
			}
		}
	}
}

func TestRaggedFlashAllAroundDoesNotPass(t *testing.T) {
	flash := func(x, y float64) float64 { return math.Hypot(x, y) - 48 - 7*math.Sin(5*math.Atan2(y, x)) }
	f := scene(plain, layer{flash, 160}, layer{round(35), partShade})
	f.Judge(t, sceneRegion, inPx(diameter, 70, "object: dark, caliper: {pick: first}")).Want(t, inspection.Fail, "")
}

func TestLargestAndSmallestWidth(t *testing.T) {
	// thread is a screw thread: a band 60 pixels wide that snakes from side to side, so that its overall width is more
	// than 60.
	thread := func(x, y float64) float64 { return math.Abs(x-4*math.Sin(y/3)) - 30 }
	neck := func(x, y float64) float64 { return math.Abs(x) - 30 + 12*math.Exp(-(y-20)*(y-20)/100) }
	for _, turn := range []float64{0, 4, -11} {
		sin, cos := math.Sincos(turn * degree)
		judge := func(p part, measure string) tooltest.Ruling {
			turned := func(x, y float64) float64 { return p(x*cos+y*sin, y*cos-x*sin) }
			return scene(plain, layer{turned, partShade}).Judge(t, sceneRegion, inPx(measure, 0, "object: dark"))
		}
		judge(thread, largestWidth).WantNear(t, largestWidth, 68, 0.3)
		judge(thread, smallestWidth).WantNear(t, smallestWidth, 52, 0.3)
		judge(neck, largestWidth).WantNear(t, largestWidth, 60, 0.3)
		got := judge(neck, smallestWidth)
		got.WantNear(t, smallestWidth, 36, 0.3)
		wantPlace(t, got, 64, 84, 50)
	}
}

func TestWideFaultIsNeitherTextureNorUnevenLight(t *testing.T) {
	for measure, good := range map[string]part{width: strip(30), diameter: round(30)} {
		for halfWidth := 20.0; halfWidth < 55; halfWidth += 5 {
			for height, shade := range map[float64]float64{10: 90, 50: 90, -10: 160} {
				f := scene(plain, flawed(good, height, halfWidth, shade)...)
				if f.Judge(t, sceneRegion, inPx(measure, 60, "object: dark")).Verdict == inspection.Pass {
					t.Errorf("%s: a fault of %g x %g px passes", measure, height, 2*halfWidth)
				}
			}
		}
	}
}

func TestNarrowFaultFailsAtEveryHeight(t *testing.T) {
	for _, height := range []float64{3, 4, 5, 6, 10, 20} {
		for height, shade := range map[float64]float64{height: partShade, -height: groundShade} {
			f := scene(plain, flawed(round(35), height, 1.5, shade)...)
			f.Judge(t, sceneRegion, inPx(diameter, 70, "object: dark")).Want(t, inspection.Fail, "deviation")
		}
	}
}

func TestWidthsAtAShoulderOnOneSide(t *testing.T) {
	sin, cos := math.Sincos(5 * degree)
	stepped := func(x, y float64) float64 {
		x, y = x*cos+y*sin, y*cos-x*sin
		return max(math.Abs(x)-35, min(x-15, y-6))
	}
	for shift := range 9 {
		ribs := func(x, _ float64) float64 { return 21 * math.Sin((x+float64(shift))*2*math.Pi/9) }
		f := scene(ribs, layer{stepped, partShade})
		for measure, size := range map[string]float64{largestWidth: 70, smallestWidth: 50} {
			f.Judge(t, sceneRegion, inPx(measure, size, "object: dark")).WantNear(t, measure, size, 2)
		}
	}
}
