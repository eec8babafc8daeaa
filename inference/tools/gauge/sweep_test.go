package gauge

import (
	"math"
	"math/rand/v2"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
)

// These are the grey levels of the background and of the part in the test images.
const (
	groundShade = 200
	partShade   = 50
)

// A burr counts if its shade is nearer to the part's than to the background's, and a chip in the opposite case.
var (
	burrShades = []float64{10, partShade, 90}
	chipShades = []float64{165, groundShade, 250}
)

const sceneRegion = "box: [4, 4, 124, 124]"

// layer is a shape that is filled with one grey level. If the level is groundShade, the shape shows the textured
// background instead.
type layer struct {
	outside part
	shade   float64
}

func plain(_, _ float64) float64 { return 0 }

// scene renders layers on a background, with blur and noise. The image is 128 x 128 px, and shapes have their origin at
// its centre.
func scene(ground tooltest.Ground, layers ...layer) tooltest.Frame {
	noise := rand.New(rand.NewPCG(1, 2))
	return tooltest.Frame{Pixels: tooltest.Render(128, 128, func(x, y float64) float64 {
		bare := groundShade + ground(x, y)
		grey := bare
		for _, l := range layers {
			if l.shade == groundShade {
				l.shade = bare
			}
			if d := l.outside(x-64, y-64); d < -3 {
				grey = l.shade
			} else if d < 3 {
				grey = mix(grey, l.shade, (1-math.Erf(d/1.2))/2)
			}
		}
		return grey + 1.5*noise.NormFloat64()
	})}
}

func round(radius float64) part {
	return func(x, y float64) float64 { return length(complex(x, y)) - radius }
}

func strip(halfWidth float64) part {
	return func(x, _ float64) float64 { return math.Abs(x) - halfWidth }
}

// flawed returns the layers for a part with a defect on its left edge. A positive height gives a protruding burr, and a
// negative height gives a chip.
func flawed(good part, height, halfWidth, shade float64) []layer {
	fault := func(x, y float64) float64 {
		d := good(x, y)
		if height > 0 {
			return max(d-height, x, math.Abs(y)-halfWidth)
		}
		if shade == groundShade {
			return max(height-d, x, math.Abs(y)-halfWidth)
		}
		return max(d, height-d, x, math.Abs(y)-halfWidth)
	}
	switch {
	case height > 0:
		return []layer{{fault, shade}, {good, partShade}}
	case height < 0:
		return []layer{{good, partShade}, {fault, shade}}
	}
	return []layer{{good, partShade}}
}

const (
	leftSide  = "{shape: edge, object: dark, box: [4, 4, 60, 124]}"
	rightSide = "{shape: edge, object: dark, box: [68, 4, 124, 124], direction_deg: 180}"
	bothSides = "from: " + leftSide + ", to: " + rightSide
)

// wedge returns a part that widens towards the bottom. Its two edges form an angle of angleDeg.
func wedge(angleDeg float64) part {
	sin, cos := math.Sincos(angleDeg / 2 * degree)
	return func(x, y float64) float64 { return (math.Abs(x)-30)*cos - y*sin }
}

func subject(tool string) tooltest.Subject {
	return tooltest.Subject{
		Judge: func(t testing.TB, p inspection.Pixels) tooltest.Ruling {
			return tooltest.Frame{Pixels: p}.Judge(t, sceneRegion, tool)
		},
		Empty: func(g tooltest.Ground) inspection.Pixels { return scene(g).Pixels },
	}
}

// formSweep returns a series of test images with an edge defect of increasing size. The defect is a burr if sign is 1,
// and a chip if sign is -1. The largest defect extends beyond the gauge's search box.
func formSweep(fault string, sign float64, good part, shades ...float64) tooltest.Sweep {
	return tooltest.Sweep{
		Fault:  fault,
		Sizes:  []float64{5, 9, 20, 50},
		Beyond: 5,
		Shades: shades,
		Draw: func(s tooltest.Step) inspection.Pixels {
			return scene(s.Ground, flawed(good, sign*s.Size, 8, s.Shade)...).Pixels
		},
	}
}

// sizeSweep returns test images of parts that are too large (sign 1) or too small (sign -1). Each value in `sizes` is
// an amount by which the part is off.
func sizeSweep(fault string, sign float64, sized func(off float64) part, sizes ...float64) tooltest.Sweep {
	return tooltest.Sweep{
		Fault:  fault,
		Sizes:  sizes,
		Beyond: sizes[0],
		Shades: []float64{partShade, 120},
		Draw: func(s tooltest.Step) inspection.Pixels {
			return scene(s.Ground, layer{sized(sign * s.Size), s.Shade}).Pixels
		},
	}
}

func TestSweepsOfGauges(t *testing.T) {
	if testing.Short() {
		t.Skip("it renders over a thousand images")
	}
	wide := func(off float64) part { return strip(30 + off/2) }
	moved := func(dx, dy float64) part {
		return func(x, y float64) float64 { return length(complex(x-dx, y-dy)) - 35 }
	}
	for _, test := range []struct {
		measure string
		nominal float64
		more    string
		sized   func(off float64) part
	}{
		{width, 60, "object: dark", wide},
		// Noise in the edge points makes the largest width slightly more than 60, and the smallest slightly less.
		{largestWidth, 60.4, "object: dark", wide},
		{smallestWidth, 59.6, "object: dark", wide},
		{diameter, 70, "object: dark", func(off float64) part { return round(35 + off/2) }},
		{centreX, 64, "object: dark", func(off float64) part { return moved(off, 0) }},
		{centreY, 64, "object: dark", func(off float64) part { return moved(0, off) }},
		{distance, 60, bothSides, wide},
		// Without "side: clockwise", a defective part at -10 degrees could be mistaken for a good part at +10.
		{angle, 10, bothSides + ", side: clockwise", func(off float64) part { return wedge(10 + off) }},
	} {
		t.Run(test.measure, func(t *testing.T) {
			tooltest.RunSweeps(t, subject(inPx(test.measure, test.nominal, test.more)),
				formSweep("burr", 1, test.sized(0), burrShades...),
				formSweep("chip", -1, test.sized(0), chipShades...),
				sizeSweep("oversize", 1, test.sized, 2, 20, 80),
				sizeSweep("undersize", -1, test.sized, 2, 20, 55),
			)
		})
	}
	t.Run("shoulder", func(t *testing.T) {
		sized := func(off float64) part { return shoulder(10 + off) }
		tooltest.RunSweeps(
			t,
			subject(inPx(distance, 10, legs(10))),
			sizeSweep("mirror image", -1, sized, 2, 10, 20, 70),
		)
	})
}
