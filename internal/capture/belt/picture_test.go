package belt

import (
	"image"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

func TestShrinkingKeepsEachColourInItsPlace(t *testing.T) {
	frame := image.NewYCbCr(image.Rect(0, 0, 255, 129), image.YCbCrSubsampleRatio420)
	for y := range frame.Rect.Dy() {
		for x := range frame.Rect.Dx() {
			frame.Y[frame.YOffset(x, y)] = uint8(255 - x)
			frame.Cb[frame.COffset(x, y)] = uint8(x)
			frame.Cr[frame.COffset(x, y)] = uint8(y)
		}
	}
	p := &Picture{view: frame, planes: planesOf(inspection.Image{}, frame)}
	small := p.resample(shrinkingTaps(0, 255, 85), shrinkingTaps(0, 129, 43)).(*image.YCbCr)
	for y := range 43 {
		for x := range 85 {
			// A colour is shared by 2 x 2 new pixels, and by 2 x 2 old ones.
			got := small.YCbCrAt(x, y)
			if int(got.Y) != 254-3*x || math.Abs(float64(int(got.Cb)-3*x-1)) > 3 ||
				math.Abs(float64(int(got.Cr)-3*y-1)) > 3 {
				t.Fatalf("got %v at %d, %d, want about {%d %d %d}", got, x, y, 254-3*x, 3*x+1, 3*y+1)
			}
		}
	}
}

func TestWindowNamesTheNeighboursThatTouchItsPart(t *testing.T) {
	b := testBelt(inspection.BeltRight)
	tracker := NewTracker(b)
	var parts []Part
	for frame := 0; len(parts) == 0; frame++ {
		var boxes []inspection.Candidate
		// These are the part, a second box on that part, a part that touches it, and one that is far away.
		for _, corner := range []inspection.Point{{Y: 50}, {X: -1, Y: 51}, {X: -5, Y: 70}, {X: -5, Y: 150}} {
			x := corner.X + 3*float64(frame)
			box := inspection.Box{X1: x, Y1: corner.Y, X2: x + 20, Y2: corner.Y + 20}
			boxes = append(boxes, inspection.Candidate{Score: 1, Box: box})
		}
		parts = tracker.Step(Observation{Time: time.Duration(frame) * frameTime, Boxes: boxes}).Parts
	}
	acq, _ := (&film{frames: 1}).Next(t.Context())
	picture, err := Decode(acq.Frame.Image)
	if err != nil {
		t.Fatal(err)
	}
	window, err := picture.Window(b, parts[0], 0)
	if err != nil {
		t.Fatal(err)
	}
	want := []inspection.Box{{X1: 2, Y1: 52, X2: 42, Y2: 64}}
	if got := inspection.NeighboursIn(window.Data.Bytes()); !slices.Equal(got, want) {
		t.Errorf("got the neighbours %v, want %v", got, want)
	}
}
