package gauge

import (
	"fmt"
	"math"
	"math/cmplx"
	"math/rand/v2"
	"regexp"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// backlit renders a part at a random place and angle, with random light, blur and noise. Behind a bore lies a skin that
// lets the share `skin` of the light through.
func backlit(random *rand.Rand, p part, skin float64) tooltest.Frame {
	between := func(low, high float64) float64 { return mix(low, high, random.Float64()) }
	turn := cmplx.Rect(1, between(-4, 4)*degree)
	middle := complex(between(62, 66), between(62, 66))
	light := between(0.85, 1.15)
	blurPx := between(0.6, 1.5)
	noise := between(1, 4)
	// The shapes have corners, so their distance functions cannot give the blur. Sample them, and then filter.
	const side, samples, reach = 128, 3, 4
	grey := make([]float64, side*side)
	for i := range grey {
		for k := range samples * samples {
			at := complex(float64(i%side*samples+k%samples)+0.5, float64(i/side*samples+k/samples)+0.5)
			if at = (scaled(at, 1.0/samples) - middle) * turn; p(real(at), imag(at)) > 0 {
				grey[i] += 1.0 / (samples * samples)
			}
		}
	}
	for range 2 { // Each pass blurs the rows, and transposes the image.
		blurred := make([]float64, len(grey))
		for k := -reach; k <= reach; k++ {
			weight := math.Exp(-float64(k*k)/(2*blurPx*blurPx)) / (blurPx * math.Sqrt(2*math.Pi))
			for y := range side {
				for x := range side {
					blurred[x*side+y] += weight * grey[y*side+min(max(x+k, 0), side-1)]
				}
			}
		}
		grey = blurred
	}
	return tooltest.Frame{Pixels: tooltest.Render(side, side, func(x, y float64) float64 {
		return light*(25+190*skin*grey[int(y)*side+int(x)]) + noise*random.NormFloat64()
	})}
}

// withFlaw moves a stretch of the left edge outwards by height, which is negative for a chip. The stretch has the given
// width, and its middle lies at the height y0.
func withFlaw(p part, height, width, y0 float64) part {
	return func(x, y float64) float64 {
		if x < 0 && math.Abs(y-y0) < width/2 {
			return p(x, y) - height
		}
		return p(x, y)
	}
}

// TestBacklitParts sets each gauge up from one image, as the editor does. No faulty part may pass, and at most 1 % of
// the good parts may be stopped.
func TestBacklitParts(t *testing.T) {
	goodParts, rounds := 250, 8
	if testing.Short() {
		goodParts, rounds = 20, 1
	}
	bore := func(radius float64) part { return func(x, y float64) float64 { return -round(radius)(x, y) } }
	for _, job := range []struct {
		name, measure string
		sized         func(halfSize float64) part
	}{
		{"disc", diameter, round},
		{"bore", diameter, bore},
		{"bar", width, strip},
		{"screw", largestWidth, func(halfSize float64) part {
			return func(x, y float64) float64 { return screw(14, 8, 0)(x, y) - 0.7*(halfSize-30) }
		}},
	} {
		t.Run(job.name, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 2))
			good := job.sized(30)
			tool := propose(
				t,
				backlit(random, good, 1),
				withCalipers(job.measure, 0, "", onGround+", max_deviation: 1"),
			)
			stopped := 0
			for range goodParts {
				if got := backlit(random, good, 1).Judge(t, sceneRegion, tool); got.Verdict != inspection.Pass {
					t.Log("a good part is stopped:", got.Detail)
					stopped++
				}
			}
			faulty := 0
			wantStopped := func(fault, tool string, p part, skin float64) {
				faulty++
				if backlit(random, p, skin).Judge(t, sceneRegion, tool).Verdict == inspection.Pass {
					t.Errorf("%s passes %s", fault, tool)
				}
			}
			for range rounds {
				wantStopped("no part", tool, func(_, _ float64) float64 { return 9 }, 1)
				wantStopped("no light", tool, func(_, _ float64) float64 { return -9 }, 1)
				for _, off := range []float64{-40, -8, -3, 3, 8, 40} {
					wantStopped(fmt.Sprintf("a size that is off by %g px", off), tool, job.sized(30+off/2), 1)
				}
				switch job.name {
				case "screw":
					wantStopped("a blank", tool, strip(30), 1)
					wantStopped("half a thread", tool, func(x, y float64) float64 {
						return min(good(x, y), max(strip(30)(x, y), y))
					}, 1)
					continue
				case "bore":
					wantStopped("a closed bore", tool, good, 0.5)
					wantStopped("a closed bore", tool, good, 0.2)
				}
				for _, limit := range []float64{1, 3, 6} {
					limited := regexp.MustCompile(`"max_deviation":[\d.]+`).
						ReplaceAllString(tool, fmt.Sprintf(`"max_deviation":%g`, limit))
					for _, wide := range []float64{4, 5, 12, 30} {
						for _, height := range []float64{2 * limit, -2 * limit, 4 * limit, -4 * limit} {
							flawed := withFlaw(good, height, wide, 24*random.Float64()-12)
							wantStopped(fmt.Sprintf("a flaw of %g x %g px", wide, height), limited, flawed, 1)
						}
					}
				}
			}
			t.Logf("%d of %d good parts are stopped; %d faulty parts were tried", stopped, goodParts, faulty)
			if 100*stopped > goodParts {
				t.Error("that is more than 1 %")
			}
		})
	}
}
