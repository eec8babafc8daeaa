package gauge

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// roughened draws a part with a round, textured fault on its right edge, which lies at x = 30. That is where the scan
// lines of a circle begin and end. A positive radius gives a burr, and a negative radius gives a chip.
func roughened(ground tooltest.Ground, good part, radius, shade float64, texture tooltest.Ground) tooltest.Frame {
	f := scene(ground, layer{good, partShade})
	clean := f.Pixels.Bytes
	f.Pixels = tooltest.Render(128, 128, func(x, y float64) float64 {
		grey := float64(clean[int(y)*128+int(x)])
		d := max(length(complex(x-94, y-64))-math.Abs(radius), -math.Copysign(1, radius)*good(x-64, y-64))
		if radius == 0 || d > 3 {
			return grey
		}
		return mix(grey, shade+texture(x, y), (1-math.Erf(d/1.2))/2)
	})
	return f
}

func sixtyPx(measure string) string {
	return "gauge: {object: dark, unit: px, nominal: 60, tolerance: 2, max_deviation: 3, measure: " + measure + "}"
}

func TestSweepsOfTexturedFaults(t *testing.T) {
	for measure, good := range map[string]part{width: strip(30), diameter: round(30)} {
		sweep := func(fault string, sign, grainPx, sd float64, shades ...float64) tooltest.Sweep {
			return tooltest.Sweep{
				Fault:      fault,
				Sizes:      []float64{14, 20, 28},
				Beyond:     14,
				Shades:     shades,
				StrongRibs: true,
				Draw: func(s tooltest.Step) inspection.Pixels {
					grain := tooltest.Grain(uint64(s.Size+s.Shade), grainPx, sd)
					return roughened(s.Ground, good, sign*s.Size, s.Shade, grain).Pixels
				},
			}
		}
		wide := sweep("chip over most of the edge", -1, 2, 30, partShade+5, 100)
		wide.Sizes = []float64{30, 36, 42}
		wide.StrongRibs = false
		t.Run(measure, func(t *testing.T) {
			tooltest.RunSweeps(t, subject(sixtyPx(measure)),
				sweep("smooth chip", -1, 2, 0, 90, 120),
				sweep("smooth burr", 1, 2, 0, 110, 140),
				sweep("fine chip", -1, 2, 30, 80, 110),
				sweep("coarse chip", -1, 5, 30, 90, 110),
				wide,
				sweep("fine burr", 1, 2, 30, 110, 140),
			)
		})
	}
}

func TestRoughPatchCountsOnlyBeyondTheLimit(t *testing.T) {
	reviews := 0
	for seed := range uint64(8) {
		f := roughened(plain, strip(30), -24, 100, tooltest.Grain(seed, 2, 25))
		got := f.Judge(t, sceneRegion, sixtyPx(width))
		if got.Verdict != inspection.Fail {
			got.Want(t, inspection.Review, "rough patch")
			wantPlace(t, got, 84, 64, 64)
			reviews++
		}
		lenient := strings.Replace(sixtyPx(width), "max_deviation: 3", "max_deviation: 28", 1)
		f.Judge(t, sceneRegion, lenient).Want(t, inspection.Pass, "")
	}
	if reviews == 0 {
		t.Error("region growing has outlined every chip, so the images do not test the rule for rough patches")
	}
}

func TestSoftShadowOnATextureIsNoRoughPatch(t *testing.T) {
	for i, texture := range tooltest.Grounds() {
		for _, softPx := range []float64{24, 30} {
			t.Run(fmt.Sprintf("ground %d, %g px", i, softPx), func(t *testing.T) {
				shadow := func(x, y float64) float64 {
					return texture(x, y) - 50*math.Exp(-(math.Pow(x-34, 2)+math.Pow(y-64, 2))/(2*softPx*softPx))
				}
				got := scene(shadow, layer{round(30), partShade}).Judge(t, sceneRegion, sixtyPx(diameter))
				got.Want(t, inspection.Pass, "")
			})
		}
	}
}
