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

func TestLargeFaultInItsOwnShadeIsMeasuredAndMarked(t *testing.T) {
	for _, height := range []float64{18, -18} {
		for _, shade := range []float64{10, 85, 125, 170, 245} {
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
	for _, more := range []string{"", ", edge: outer", ", edge: inner"} {
		tool := strings.Replace(inPx(width, 60, "object: dark"+more), "tolerance: 0.5", "tolerance: 1", 1)
		for shift := 0.0; shift < 9; shift += 2 {
			ribs := func(x, _ float64) float64 { return 21 * math.Sin((x+shift)*2*math.Pi/9) }
			scene(ribs, layer{strip(30), partShade}).Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
			got := scene(ribs, flawed(strip(30), -25, 11, groundShade)...).Judge(t, sceneRegion, tool)
			got.WantNear(t, "deviation", 25, 1.5)
			broken := func(x, y float64) float64 { return max(math.Abs(x)-30, 99*(4-math.Abs(y))) }
			scene(ribs, layer{broken, partShade}).Judge(t, sceneRegion, tool).Want(t, inspection.Review, "has a gap")
		}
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

func TestKeyChoosesAmongSeveralEdges(t *testing.T) {
	for _, test := range []struct {
		name, measure string
		shape         func(float64) part
		rim, core     float64
	}{
		{"a faint chamfer", diameter, round, 165, partShade},
		{"a half-lit chamfer", diameter, round, 125, partShade},
		{"a dark chamfer", width, strip, 85, partShade},
		{"a glass tube", width, strip, partShade, 190},
		{"the largest width of a chamfer", largestWidth, strip, 125, partShade},
	} {
		t.Run(test.name, func(t *testing.T) {
			rim := layer{test.shape(38), test.rim}
			core := layer{test.shape(30), test.core}
			good := scene(plain, rim, core)
			got := good.Judge(t, sceneRegion, inPx(test.measure, 76, "object: dark"))
			got.Want(t, inspection.Undetermined, "set edge to inner or outer")
			for choice, size := range map[string]float64{inner: 60, outer: 76} {
				tool := inPx(test.measure, size, "object: dark, edge: "+choice)
				good.Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
				for _, halfWidth := range []float64{6, 33} {
					for _, height := range []float64{6, 40} {
						burr := flawed(rim.outside, height, halfWidth, test.rim)[0]
						chip := flawed(core.outside, -height, halfWidth, test.rim)[1]
						for name, layers := range map[string][]layer{"burr": {burr, rim, core}, "chip": {rim, core, chip}} {
							if scene(plain, layers...).Judge(t, sceneRegion, tool).Verdict == inspection.Pass {
								t.Errorf("edge: %s hides a %s of %g x %g px", choice, name, height, 2*halfWidth)
							}
						}
					}
				}
			}
		})
	}
	chamfered := scene(plain, layer{strip(38), 125}, layer{strip(30), partShade})
	mixed := "edge: outer, " + strings.Replace(bothSides, "{", "{edge: inner, ", 1)
	chamfered.Judge(t, sceneRegion, inPx(distance, 68, mixed)).Want(t, inspection.Pass, "")
}

func TestRaggedFlashAllAroundDoesNotPass(t *testing.T) {
	flash := func(x, y float64) float64 { return math.Hypot(x, y) - 48 - 7*math.Sin(5*math.Atan2(y, x)) }
	f := scene(plain, layer{flash, 160}, layer{round(35), partShade})
	f.Judge(t, sceneRegion, inPx(diameter, 70, "object: dark, edge: inner")).Want(t, inspection.Undetermined, "ragged")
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
			for height, shade := range map[float64]float64{10: 160, 50: 160, -10: 90} {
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
		for height, shade := range map[float64]float64{height: 85, -height: 165} {
			f := scene(plain, flawed(round(35), height, 1.5, shade)...)
			f.Judge(t, sceneRegion, inPx(diameter, 70, "object: dark")).Want(t, inspection.Fail, "deviation")
		}
	}
}

func TestNarrowFaultInAMidGreyIsNoLint(t *testing.T) {
	for height, halfWidth := range map[float64]float64{12: 2.5, 22: 1.5} {
		for height, shade := range map[float64]float64{height: 140, -height: 110} {
			layers := flawed(strip(30), height, halfWidth, shade)
			// Test two positions of the defect: on one of the gauge's scan lines, and between two of them.
			for _, shift := range []float64{0, 1} {
				f := scene(plain, layers...)
				f.Pose.Y = shift
				f.Judge(t, sceneRegion, inPx(width, 60, "object: dark")).WantNear(t, "deviation", math.Abs(height), 2)
			}
		}
	}
}

func TestFaultWhoseOnlyStepIsAtItsFarEnd(t *testing.T) {
	const bands = 24
	for measure, good := range map[string]part{width: strip(30), diameter: round(30)} {
		for sign, around := range map[float64]float64{1: groundShade, -1: partShade} {
			var layers []layer
			for height := float64(bands); height > 0; height-- {
				pair := flawed(good, sign*height, 12, mix(around, 125, (height-0.5)/bands))
				// For a chip (sign < 0), pair[0] is the whole part. Draw it only once, or it would paint over the grey
				// bands drawn so far.
				if sign < 0 && layers != nil {
					pair = pair[1:]
				}
				layers = append(layers, pair...)
			}
			got := scene(plain, layers...).Judge(t, sceneRegion, inPx(measure, 60, "object: dark"))
			got.Want(t, inspection.Fail, "deviation")
		}
	}
}

func TestLargeBurrIsNotTakenForTheTexture(t *testing.T) {
	ribs := func(_, y float64) float64 { return 26 * math.Sin(y*2*math.Pi/12) }
	for middle := 0.0; middle < 30; middle += 3 {
		burr := func(x, y float64) float64 { return max(x, math.Abs(y-middle)-20) }
		f := scene(ribs, layer{burr, 250}, layer{strip(20), partShade})
		f.Judge(t, sceneRegion, inPx(width, 40, "object: dark")).Want(t, inspection.Fail, "deviation")
	}
}

func TestInnerEdgeOfARingIsItsBore(t *testing.T) {
	disc := layer{round(38), partShade}
	ring := scene(plain, disc, layer{round(28), 190})
	for more, size := range map[string]float64{"": 76, ", edge: outer": 76, ", edge: inner": 56} {
		ring.Judge(t, sceneRegion, inPx(diameter, size, "object: dark"+more)).Want(t, inspection.Pass, "")
	}
	tool := inPx(diameter, 76, "object: dark, edge: inner")
	scene(plain, disc).Judge(t, sceneRegion, tool).Want(t, inspection.Pass, "")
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
