package frozen

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

var caller = inspection.CameraName{Line: "l", Station: "s", Camera: "c"}

func TestRepeatedCallDoesNotHideAFrozenCamera(t *testing.T) {
	h := NewHistory()
	observe(h, caller.CallKey("first"), 1)
	observe(h, caller.CallKey("second"), 2)
	observe(h, caller.CallKey("first"), 1)
	if !observe(h, caller.CallKey("third"), 2) {
		t.Error("the third image equals the second, but was not reported as repeated")
	}
}
