package decode

import (
	"errors"
	"math"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestYOLOv8SkipsOnlyValidScoresBelowTheFloor(t *testing.T) {
	const floor = 0.25
	m := manifest(t, yolov8Output, "{iou: 0.5}", "a", "b")
	for _, c := range []struct {
		score float64
		found int
		err   error
	}{
		{score: float64(math.Nextafter32(floor, 0))},
		{score: floor, found: 1},
		{score: -0.5, err: inspection.ErrModelOutput},
	} {
		outs := blank(m, 1, 7)
		putYOLOv8(outs, 0, 3, 1, c.score, box(8, 8, 16, 16))
		found, err := decoder(t, m).Decode(outs, 0, identityPlacement)
		if len(found) != c.found || !errors.Is(err, c.err) {
			t.Errorf("score %v: got %v, %v; want %d candidates, %v", c.score, found, err, c.found, c.err)
		}
	}
}
