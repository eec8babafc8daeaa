package frozen

import (
	"context"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

var caller = inspection.CameraName{Line: "l", Station: "s", Camera: "c"}

func TestRepeatedCallDoesNotHideAFrozenCamera(t *testing.T) {
	h := NewHistory()
	h.Observe(caller.CallKey("first"), 1)
	h.Observe(caller.CallKey("second"), 2)
	h.Observe(caller.CallKey("first"), 1)
	if !h.Observe(caller.CallKey("third"), 2) {
		t.Error("the third image equals the second, but was not reported as repeated")
	}
}

type lastImage struct{ hash string }

func (l *lastImage) LastImage(context.Context, inspection.FrameKey) (string, error) {
	return l.hash, nil
}

func TestFrozenCameraIsDetectedWhenItsCallsGoToTwoNodes(t *testing.T) {
	store := &lastImage{}
	nodes := []*Baseline{NewBaseline(store), NewBaseline(store)}
	for i, image := range []string{"x", "y", "y", "z"} {
		repeated, err := nodes[i%2].Observe(t.Context(), caller.CallKey("key"), image)
		if want := i == 2; err != nil || repeated != want {
			t.Errorf("call %d: got %v and %v, want %v", i+1, repeated, err, want)
		}
		store.hash = image
	}
}
