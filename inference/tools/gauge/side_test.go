package gauge

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

// shoulder returns a part that fills the right half of the image and has a step in its edge. The lower half of the edge
// lies `offset` pixels further right.
func shoulder(offset float64) part {
	return func(x, y float64) float64 {
		if y > 0 {
			return offset - x
		}
		return -x
	}
}

// bend returns a part that fills the right half of the image and has a bend in its edge. The lower half of the edge
// slants to the right by angleDeg.
func bend(angleDeg float64) part {
	slope := math.Tan(angleDeg * degree)
	return func(x, y float64) float64 { return max(y, 0)*slope - x }
}

// roof is like bend, but the two halves of the edge slant equally.
func roof(angleDeg float64) part {
	slope := math.Tan(angleDeg / 2 * degree)
	return func(x, y float64) float64 { return math.Abs(y)*slope - x }
}

// legs returns gauge settings that measure from the upper half of a part's edge to the lower half. The search box for
// the lower half is moved right by offset.
func legs(offset int) string {
	return fmt.Sprintf("from: {shape: edge, object: dark, box: [24, 4, 104, 56]}, "+
		"to: {shape: edge, object: dark, box: [%d, 72, %d, 124]}", 24+offset, 104+offset)
}

func TestMirrorImageIsNegative(t *testing.T) {
	pin := func(offset float64) part {
		return func(x, y float64) float64 { return min(max(-x, y), math.Hypot(x-offset, y-34)-15) }
	}
	const pinAndEdge = "from: {shape: circle, object: dark, box: [30, 70, 90, 124]}, " +
		"to: {shape: edge, object: dark, box: [24, 4, 104, 56]}"
	for _, test := range []struct {
		name, measure, features string
		draw                    func(float64) part
		size, good, mirrored    float64
	}{
		{"a shoulder ahead", distance, legs(10), shoulder, 10, 10, -10},
		{"a shoulder behind", distance, legs(-10), shoulder, -10, 10, -10},
		{"the key overrules the boxes", distance, legs(10) + ", side: behind", shoulder, -10, 10, -10},
		{"a pin beside an edge", distance, pinAndEdge, pin, -4, 4, -4},
		{"a convex bend", angle, legs(6), bend, 10, 170, -170},
		{"a concave bend", angle, legs(-6), bend, -10, 170, -170},
		{"a straight edge", angle, legs(0) + ", side: anticlockwise", bend, 0.3, 179.7, 180.3},
		{"a wedge", angle, bothSides + ", side: clockwise", wedge, 10, 10, -10},
		{"level boxes give no side", distance, legs(0), shoulder, -10, 10, 10},
		{"nor do the uneven boxes of a roof", angle, legs(4), roof, 10, 170, 170},
		{"nor do the boxes of a wedge", angle, bothSides, wedge, -10, 10, 10},
	} {
		t.Run(test.name, func(t *testing.T) {
			tool := inPx(test.measure, test.good, test.features)
			good := scene(plain, layer{test.draw(test.size), partShade}).Judge(t, sceneRegion, tool)
			good.Want(t, inspection.Pass, "")
			mirrored := scene(plain, layer{test.draw(-test.size), partShade}).Judge(t, sceneRegion, tool)
			mirrored.WantNear(t, test.measure, test.mirrored, 0.15)

			const text = "{name: p, budget: 1s, image: {size: [128, 128]}, regions: [{name: r, tool: t, %s}], tools: {t: {%s}}}"
			r, err := recipe.Parse("p.yaml", fmt.Appendf(nil, text, sceneRegion, tool), nil)
			if err != nil {
				t.Fatal(err)
			}
			risk := r.Tools["t"].Checker.(*checker).Risk().Text
			warning := good.Regions[0].Warning
			isUnsigned := test.good == test.mirrored
			if (warning == WarningUnsigned) != isUnsigned {
				t.Errorf("got the warning %q, want one: %v", warning, isUnsigned)
			}
			// The side of these gauges depends on the slant of the edges, so another part can lose its sign.
			dependsOnSlant := strings.HasSuffix(test.name, "bend") || test.features == pinAndEdge
			if want := isUnsigned || dependsOnSlant; (risk != "") != want {
				t.Errorf("got the risk %q, want one: %v", risk, want)
			}
		})
	}
}

func TestSideMustSuitTheMeasurement(t *testing.T) {
	const circle = "{shape: circle, object: dark, box: [0, 0, 9, 9]}"
	tooltest.WantRefused(t, inPx(width, 9, "object: dark, side: ahead"), "no effect")
	tooltest.WantRefused(t, inPx(distance, 9, "side: ahead, from: "+circle+", to: "+circle), "no effect")
	tooltest.WantRefused(t, inPx(angle, 9, "side: ahead, "+bothSides), `"ahead"`)
}
