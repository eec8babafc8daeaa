package teach

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestBeltDetectorIsShrunkOnlyIfItIsCostly(t *testing.T) {
	// The keys are the sides of square frames with one part of 40 px.
	for frame, want := range map[int]int{160: 0, 280: 384, 600: 720, 2000: 0} {
		m := MarkedImage{Image: inspection.Image{Width: frame, Height: frame}}
		m.Parts.Boxes = []inspection.PartBox{{Box: inspection.Box{X2: 40, Y2: 40}}}
		if got := beltDetectorSide([]MarkedImage{m}); got != want {
			t.Errorf("a frame of %d px gets the side %d, want %d", frame, got, want)
		}
	}
}
