package tools_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil/testenv"
)

// These are placeholder settings for each kind of tool. The web console sends such placeholders with a sample image,
// and the node proposes real settings.
const (
	firstCount      = "count: {object: dark, min: 1, max: 1, diameter_px: 40}"
	firstBrightness = "brightness: {min: 100, max: 150}"
	firstColour     = "colour: {lab: [50, 0, 0], max_delta_e: 3}"
	firstCode       = "code: {format: datamatrix}"
	gaugeLimits     = "unit: px, nominal: 0, tolerance: 0.1, max_deviation: 0.1, caliper: {pick: first}"
	anyDarkObject   = "object: dark, grey_outside: [0, 255], "
	firstDiameter   = "gauge: {measure: diameter, " + anyDarkObject + gaugeLimits + "}"
	firstWidth      = "gauge: {measure: width, " + anyDarkObject + gaugeLimits + "}"
	twoBoxes        = ", from: {shape: edge, " + anyDarkObject + "box: [10, 40, 70, 80]}, " +
		"to: {shape: edge, " + anyDarkObject + "box: [90, 40, 150, 80], direction_deg: 180}, " + gaugeLimits + "}"

	// The region does not start at the origin, so that mistakes in coordinate conversion are detected.
	outline = "box: [5, 8, 155, 115]"
)

// solid describes a shape by the distance of (x, y) from its edge, in pixels. The distance is positive outside the
// shape and negative inside.
type solid func(x, y float64) float64

func disc(cx, cy, radius float64) solid {
	return func(x, y float64) float64 { return math.Hypot(x-cx, y-cy) - radius }
}

func ring(cx, cy float64) solid {
	return func(x, y float64) float64 { return math.Abs(disc(cx, cy, 17)(x, y)) - 3 }
}

func bar(cx, cy, width, height float64) solid {
	return func(x, y float64) float64 { return max(math.Abs(x-cx)-width/2, math.Abs(y-cy)-height/2) }
}

func wedge(slope float64) solid {
	return func(x, y float64) float64 { return math.Abs(x-80) - 40 - slope*(y-60) }
}

func dark(objects ...solid) tooltest.Frame {
	return tooltest.Frame{Pixels: tooltest.Render(160, 120, func(x, y float64) float64 {
		distance := math.Inf(1)
		for _, outside := range objects {
			distance = min(distance, outside(x, y))
		}
		return tooltest.Backlit(distance)
	})}
}

func bright(objects ...solid) tooltest.Frame {
	f := dark(objects...)
	for i, v := range f.Pixels.Bytes {
		f.Pixels.Bytes[i] = 240 - v
	}
	return f
}

func painted(rgb ...byte) tooltest.Frame {
	size := inspection.Size{Width: 160, Height: 120}
	return tooltest.Frame{Pixels: inspection.Pixels{Size: size, Channels: 3, Bytes: slices.Repeat(rgb, 160*120)}}
}

func scaled(f tooltest.Frame) tooltest.Frame {
	f.PxPerMM = 20
	return f
}

func TestProposalPassesTheGoodPartAndFailsABadOne(t *testing.T) {
	pair := []solid{disc(40, 40, 15), disc(69, 40, 15)}
	pins := []solid{bar(40, 60, 10, 60), bar(70, 60, 10, 60)}
	for _, c := range []struct {
		name, first, want string
		good, bad         tooltest.Frame
	}{
		{"discs that touch", firstCount, `"min":2`, dark(pair...), dark(pair[0])},
		{"a smaller disc", firstCount, `"bright"`, bright(pair...), bright(pair[0], disc(90, 80, 13))},
		{"rings", firstCount, `"fill_holes":true`, dark(ring(40, 60), ring(99, 60)), dark(ring(40, 60))},
		{"a short pin", firstCount, `"min":2`, dark(pins...), dark(pins[0], bar(70, 60, 10, 45))},
		{"a diameter", firstDiameter, `"nominal":4,`, scaled(dark(disc(80, 60, 40))), scaled(dark(disc(80, 60, 41)))},
		{"a burr", firstDiameter, `"px"`, bright(disc(80, 60, 40)), bright(disc(80, 60, 40), disc(121, 60, 4))},
		{"a lying bar", firstWidth, `"direction_deg":270`, bright(bar(80, 60, 999, 40)), bright(bar(80, 60, 999, 42))},
		{"a distance", "gauge: {measure: distance" + twoBoxes, `"nominal":80`, bright(wedge(0)), bright(bar(80, 0, 83, 999))},
		{"a mirrored wedge", "gauge: {measure: angle" + twoBoxes, `"side"`, dark(wedge(0.2)), dark(wedge(-0.2))},
		{"the other wedge", "gauge: {measure: angle" + twoBoxes, `"side"`, dark(wedge(-0.2)), dark(wedge(0.2))},
		{"a missing cap", firstBrightness, `"max"`, dark(disc(80, 60, 30)), dark()},
		{"a faded red", firstColour, `"max_delta_e":3`, painted(200, 40, 40), painted(200, 70, 60)},
	} {
		t.Run(c.name, func(t *testing.T) {
			tool, err := c.good.Propose(t, outline, c.first)
			if err != nil || !strings.Contains(tool, c.want) {
				t.Fatalf("got %s, %v; want %s in it", tool, err, c.want)
			}
			c.good.Judge(t, outline, tool).Want(t, inspection.Pass, "")
			c.bad.Judge(t, outline, tool).Want(t, inspection.Fail, "")
		})
	}
}

func TestProposedGaugeMeasuresThePartAndNotItsNest(t *testing.T) {
	for _, greys := range [][3]float64{{220, 120, 30}, {120, 40, 220}, {120, 220, 30}, {30, 120, 220}} {
		nested := func(radius float64) tooltest.Frame {
			return tooltest.Frame{Pixels: tooltest.Render(160, 120, func(x, y float64) float64 {
				cover := func(radius float64) float64 { return math.Erfc(disc(80, 60, radius)(x, y)) / 2 }
				return greys[0] + (greys[1]-greys[0])*cover(42) + (greys[2]-greys[1])*cover(radius)
			})}
		}
		for answer, want := range map[string]float64{"": 56, "outer": 84} {
			good := nested(28)
			good.Interview = &inspection.Interview{Answers: map[string]string{"edge": answer}}
			tool, err := good.Propose(t, outline, firstDiameter)
			if err != nil {
				t.Fatal(err)
			}
			good.Judge(t, outline, tool).Want(t, inspection.Pass, "")
			good.Judge(t, outline, tool).WantNear(t, "diameter", want, 0.5)
			if nested(-9).Judge(t, outline, tool).Verdict == inspection.Pass {
				t.Errorf("%v: an empty nest passes %s", greys, tool)
			}
		}
	}
}

func TestNothingIsProposedForAnUnsuitableRegion(t *testing.T) {
	for _, c := range []struct {
		name, first string
		frame       tooltest.Frame
	}{
		{"nothing to count", firstCount, dark()},
		{"only a shadow", firstCount, dark(bar(0, 60, 80, 999))},
		{"a pin and a plate", firstCount, dark(bar(30, 60, 10, 60), bar(100, 60, 70, 30))},
		{"no edge", firstWidth, dark()},
		{"a square has no diameter", firstDiameter, dark(bar(80, 60, 70, 70))},
		{"a grey camera", firstColour, dark()},
		{"no light", firstBrightness, tooltest.Frame{Pixels: tooltest.Render(160, 120, func(_, _ float64) float64 { return 0 })}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if tool, err := c.frame.Propose(t, outline, c.first); err == nil {
				t.Errorf("got %s, want a reason", tool)
			}
		})
	}
}

func wantMark(t *testing.T, marks []inspection.Mark, label string, x, y float64) {
	t.Helper()
	if len(marks) != 1 {
		t.Fatalf("got %v, want one mark %q", marks, label)
	}
	b := inspection.Polygon(marks[0].Points).Bounds()
	if marks[0].Label != label || math.Hypot((b.X1+b.X2)/2-x, (b.Y1+b.Y2)/2-y) > 3 {
		t.Errorf("got %q in %v, want %q around %g, %g", marks[0].Label, b, label, x, y)
	}
}

func TestSketchesShowWhatWasFound(t *testing.T) {
	counted := dark(disc(40, 40, 20), disc(110, 70, 16)).Sketch(t, outline, firstCount)
	wantMark(t, counted[inspection.MarkObject], "1", 40, 40)
	wantMark(t, counted[inspection.MarkRejected], "too_small", 110, 70)

	gauged := dark(disc(80, 60, 40), disc(121, 60, 4)).Sketch(t, outline, firstDiameter)
	wantMark(t, gauged[inspection.MarkEdgePoints], "", 80, 60)
	wantMark(t, gauged[inspection.MarkValue], "deviation", 125, 60)
	wantMark(t, gauged[inspection.MarkStrayPoints], "", 124, 60)

	colours := painted(200, 40, 40).Sketch(t, outline, firstColour)
	if colours[inspection.MarkSeenColour][0].Label != "#c82828" ||
		colours[inspection.MarkTaughtColour][0].Label != "#777777" {
		t.Errorf("got %v, want red beside grey", colours)
	}
}

func TestProposedCodeAcceptsAnotherSerialOnceItIsFreed(t *testing.T) {
	testenv.Need(t, code.Load())
	marked := func(text string) tooltest.Frame {
		f := dark()
		f.Pixels.Bytes = codetest.Draw(
			t,
			160,
			120,
			codetest.Mark{Format: "qr", Text: text, X: 90, Y: 60, ModulePx: 3},
		).Pix
		return f
	}
	good := marked("SN4711")
	good.Interview = &inspection.Interview{Answers: map[string]string{"0:SN4711": "serial"}}
	tool, err := good.Propose(t, outline, firstCode)
	if err != nil {
		t.Fatal(err)
	}
	marked("SN4712").Judge(t, outline, tool).Want(t, inspection.Pass, "")
	marked("SN47").Judge(t, outline, tool).Want(t, inspection.Fail, "pattern")
	wantMark(t, marked("SN4712").Sketch(t, outline, tool)[inspection.MarkText], "SN4712", 90, 60)
}
