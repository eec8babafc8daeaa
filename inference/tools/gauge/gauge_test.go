package gauge

import (
	"fmt"
	"math"
	"math/cmplx"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// part is the signed distance function of a dark shape: negative inside the shape and positive outside. The origin is
// the centre of the 200 x 200 template image.
type part func(x, y float64) float64

func bar(x, _ float64) float64  { return math.Abs(x) - 20.15 }
func disc(x, y float64) float64 { return math.Hypot(x-3, y+2) - 50.2 }

// shoot renders a noisy, backlit image of p, rotated about its centre by angleDeg. The argument light scales the
// brightness.
func shoot(p part, angleDeg, light float64) tooltest.Frame {
	shift := complex(100.3, 99.6) - cmplx.Rect(1, angleDeg*degree)*complex(100, 100)
	pose := inspection.Pose{X: real(shift), Y: imag(shift), Angle: angleDeg}
	noise := rand.New(rand.NewPCG(1, 2))
	return tooltest.Frame{Pose: pose, Pixels: tooltest.Render(200, 200, func(x, y float64) float64 {
		at := pose.ToTemplate(inspection.Point{X: x, Y: y})
		return light*tooltest.Backlit(p(at.X-100, at.Y-100)) + 2*noise.NormFloat64()
	})}
}

const region = "box: [30, 30, 170, 170]"

// gaugeOf returns a gauge with the given keys. Unless these say otherwise, its calipers may begin in any shade, and
// pick the strongest edge.
func gaugeOf(keys string) string {
	if !strings.Contains(keys, "grey_outside") {
		keys = strings.ReplaceAll(keys, "object: ", "grey_outside: [0, 255], object: ")
	}
	if !strings.Contains(keys, "caliper") {
		keys = "caliper: {pick: strongest}, " + keys
	}
	return "gauge: {" + keys + "}"
}

func inPx(measure string, nominal float64, more string) string {
	const text = "measure: %s, unit: px, nominal: %g, tolerance: 0.5, max_deviation: 1.5, %s"
	return gaugeOf(fmt.Sprintf(text, measure, nominal, more))
}

func sixtyPx(measure string) string {
	return gaugeOf("object: dark, unit: px, nominal: 60, tolerance: 2, max_deviation: 3, measure: " + measure)
}

var (
	barWidth     = inPx(width, 40.3, "object: dark")
	discDiameter = inPx(diameter, 100.4, "object: dark")
)

func TestWidthDependsNeitherOnAngleNorOnLight(t *testing.T) {
	for turn := -180.0; turn < 180; turn += 15 {
		got := shoot(bar, turn, 0.8+turn/500).Judge(t, region, barWidth)
		got.Want(t, inspection.Pass, "")
		got.WantNear(t, width, 40.3, 0.05)
	}
	askew := shoot(bar, 100, 1)
	askew.Pose = inspection.Pose{}
	askew.Judge(t, region, inPx(width, 40, "object: dark, direction_deg: 90")).WantNear(t, width, 40.3, 0.05)
}

func TestCircle(t *testing.T) {
	f := shoot(disc, 30, 1)
	for measure, want := range map[string]float64{diameter: 100.4, centreX: 103, centreY: 98} {
		f.Judge(t, region, inPx(measure, want, "object: dark")).WantNear(t, measure, want, 0.06)
	}
	f.Judge(t, region, inPx(diameter, 101, "object: dark")).Want(t, inspection.Fail, "(100.5 to 101.5)")
	lowerHalf := shoot(func(x, y float64) float64 { return max(disc(x, y), -y-15) }, 0, 1)
	lowerHalf.Judge(t, region, inPx(diameter, 0, "object: dark, arc_deg: [0, 180]")).WantNear(t, diameter, 100.4, 0.1)
}

func TestDistanceAndAngle(t *testing.T) {
	const (
		left   = "{shape: edge, object: dark, box: [30, 80, 60, 160]}"
		top    = "{shape: edge, object: dark, box: [70, 30, 150, 75], direction_deg: 90}"
		first  = "{shape: circle, object: bright, box: [70, 80, 110, 120]}"
		second = "{shape: circle, object: bright, box: [110, 110, 150, 150]}"
	)
	sin, cos := math.Sincos(10 * degree)
	f := shoot(func(x, y float64) float64 {
		return max(-x-55, x*sin-(y+50)*cos, 12-math.Hypot(x+10, y), 12-math.Hypot(x-30, y-30))
	}, -70, 1)
	between := func(measure, from, to string) tooltest.Ruling {
		return f.Judge(t, region, inPx(measure, 0, "from: "+from+", to: "+to))
	}
	between(angle, left, top).WantNear(t, angle, 80, 0.05)
	between(distance, first, second).WantNear(t, distance, 50, 0.05)
	between(distance, left, second).WantNear(t, distance, 85, 0.05)
	between(distance, first, left).WantNear(t, distance, 45, 0.05)
	const outside = "{shape: edge, object: dark, box: [20, 80, 60, 160]}"
	between(distance, first, outside).Want(t, inspection.Undetermined, "beyond the region")
}

func TestFaultOfFormFailsAndLeavesTheSize(t *testing.T) {
	for _, height := range []float64{3, -3, 12, -12} {
		for _, halfWidth := range []float64{1.5, 25} {
			for turn := 0.0; turn < 90; turn += 17 {
				got := shoot(func(x, y float64) float64 {
					if x < 0 && math.Abs(y+2-turn/50) < halfWidth {
						return disc(x, y) - height
					}
					return disc(x, y)
				}, turn, 1).Judge(t, region, discDiameter)
				got.Want(t, inspection.Fail, "deviation")
				got.WantNear(t, diameter, 100.4, 0.1)
			}
		}
	}
	diagonal := shoot(func(x, y float64) float64 { return min(bar(x, y), math.Hypot(x-20, y-55)-4) }, 45, 1)
	diagonal.Pose = inspection.Pose{}
	diagonal.Judge(t, region, inPx(width, 40, "object: dark, direction_deg: 45")).Want(t, inspection.Fail, "deviation")
	taper := func(x, y float64) float64 { return bar(x, y) + y/30 }
	shoot(taper, 0, 1).Judge(t, region, barWidth).Want(t, inspection.Fail, "deviation")
	broken := func(x, y float64) float64 { return max(bar(x, y), 99*(4-math.Abs(y))) }
	shoot(broken, 0, 1).Judge(t, region, barWidth).Want(t, inspection.Fail, "has a gap")
	for kept := -40.0; kept < 45; kept += 6 {
		cutOff := func(x, y float64) float64 { return max(disc(x, y), x-kept) }
		if shoot(cutOff, 0, 1).Judge(t, region, discDiameter).Verdict == inspection.Pass {
			t.Errorf("a disc that ends at x = %v passes", kept)
		}
	}
}

func TestWhatCannotBeMeasuredHasNoValue(t *testing.T) {
	for name, test := range map[string]struct {
		part part
		tool string
	}{
		"no part":           {func(_, _ float64) float64 { return 99 }, discDiameter},
		"beyond the region": {func(x, y float64) float64 { return bar(x-49, y) }, barWidth},
		"half a bar":        {func(x, y float64) float64 { return max(bar(x, y), y) }, barWidth},
		"a slot":            {func(x, y float64) float64 { return -bar(x, y) }, barWidth},
		"a straight arc": {
			func(x, _ float64) float64 { return x - 30 },
			inPx(diameter, 9, "object: dark, arc_deg: [-65, 65]"),
		},
	} {
		got := shoot(test.part, 0, 1).Judge(t, region, test.tool)
		if got.Verdict != inspection.Fail || !math.IsNaN(got.Number("reading")) {
			t.Errorf("%s: got %v with %v", name, got.Verdict, got.Regions[0].Values)
		}
	}
}

func TestMastersCorrectAnOverexposedWidth(t *testing.T) {
	measure := func(mm, pxPerMM float64, masters string) tooltest.Ruling {
		f := shoot(func(x, _ float64) float64 { return math.Abs(x) - 5*mm }, 5, 3)
		f.PxPerMM = pxPerMM
		return f.Judge(t, region, gaugeOf("measure: width, object: dark, unit: mm, nominal: 6, tolerance: 0.01, "+
			"max_deviation: 0.1, masters: ["+masters+"]"))
	}
	master := func(mm, typed float64) string {
		return fmt.Sprintf("{size: %g, reading: %g},", typed, measure(mm, 0, "").Number("reading"))
	}
	measure(6, 10, "").WantNear(t, width, 5.8, 0.05)
	measure(6, 10, master(4, 4)).Want(t, inspection.Pass, "")
	measure(6, 0, master(4, 4)+master(9, 9)).Want(t, inspection.Pass, "")
	measure(6, 0, master(4, 4)+master(4.1, 4.1)).Want(t, inspection.Undetermined, "need a scale")
	measure(6, 0, master(5, 5)+master(6, 6)).Want(t, inspection.Pass, "")
	measure(6, 12, master(4, 4)+master(9, 9)).Want(t, inspection.Undetermined, "px per mm")
	measure(6, 10, master(4, 40)).Want(t, inspection.Undetermined, "an offset of")
	measure(6, 10, master(4, 4)+master(4, 4.9)).Want(t, inspection.Undetermined, "contradict")
	measure(6, 10, master(4, 9)+master(9, 4)).Want(t, inspection.Undetermined, "contradict")
}

func TestSettingsWithoutEffectAreRefused(t *testing.T) {
	for tool, want := range map[string]string{
		"gauge: {measure: width}":                           "caliper",
		inPx(width, 9, "object: dark, arc_deg: [0, 90]"):    "no effect",
		inPx(diameter, 9, "object: dark, arc_deg: [0, 60]"): "shorter arc",
		inPx(distance, 9, ""):                               "write a feature",
		inPx(angle, 9, "from: {shape: circle}"):             `"circle"`,
		inPx(width, 9, "masters: [{reading: 9}]"):           "masters[0].size",
	} {
		tooltest.WantRefused(t, tool, want)
	}
}

func TestBoxesAndCentresMoveWithTheCellOfARepeatedRegion(t *testing.T) {
	const cells = "box: [10, 20, 90, 180], repeat: {columns: 2, pitch_px: [99.4, 0]}"
	const circles = "from: {shape: circle, object: dark, box: [10, 20, 90, 100]}, " +
		"to: {shape: circle, object: dark, box: [10, 100, 90, 180]}"
	withLastDiscAt := func(lower float64) tooltest.Frame {
		return shoot(func(x, y float64) float64 {
			left := math.Hypot(x+50, math.Abs(y)-40)
			return min(left, math.Hypot(x-49.4, y+40), math.Hypot(x-49.4, y-lower)) - 20
		}, 0, 1)
	}
	withLastDiscAt(40).Judge(t, cells, inPx(distance, 80, circles)).Want(t, inspection.Pass, "")
	withLastDiscAt(43).Judge(t, cells, inPx(distance, 80, circles)).Want(t, inspection.Fail, "region r-r1c2")

	const upper = "box: [10, 20, 90, 100], repeat: {columns: 2, pitch_px: [99.4, 0]}"
	got := withLastDiscAt(40).Judge(t, upper, inPx(centreX, 50, "object: dark"))
	got.Regions = got.Regions[1:]
	got.WantNear(t, centreX, 50, 0.1)
}
