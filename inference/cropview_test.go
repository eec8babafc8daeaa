package inference

import (
	"image"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/assay-vision/assay/inspection"
)

func TestPolygonFollowsThePart(t *testing.T) {
	v := cropView{
		area:  image.Rect(10, 20, 50, 60),
		part:  inspection.Pose{X: 100, Angle: 90},
		frame: inspection.Size{Width: 100, Height: 100},
	}
	p := inspection.Polygon{{X: 0, Y: 0}, {X: 8, Y: 2}, {X: 1, Y: 5}}
	got, err := v.toFrame([]inspection.Candidate{{Box: p.Bounds(), Polygon: p}}, 0)
	want := inspection.Polygon{{X: 80, Y: 10}, {X: 78, Y: 18}, {X: 75, Y: 11}}
	if err != nil || !cmp.Equal(got[0].Polygon, want, cmpopts.EquateApprox(0, 1e-9)) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
