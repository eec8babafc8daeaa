package belt

import (
	"slices"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
)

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
