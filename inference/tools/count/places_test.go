package count

import (
	"maps"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestEachWrongBlobIsADefect(t *testing.T) {
	f := tray(disc(35, 35, 20), disc(95, 35, 17), disc(155, 35, 16.5), halfDisc(60, 90), halfDisc(140, 90))
	got := map[string]int{}
	for _, d := range f.Judge(t, whole, "count: {object: dark, diameter_px: 40, min: 3, max: 3}").Defects {
		got[d.Kind()]++
	}
	if want := map[string]int{
		"below_limit r/smallest_area": 2,
		inspection.ClassUnknownObject: 2,
	}; !maps.Equal(
		got,
		want,
	) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnOutlineFollowsANotch(t *testing.T) {
	notched := func(x, y float64) float64 { return max(disc(100, 60, 30)(x, y), -disc(125, 60, 15)(x, y)) }
	marks := tray(notched).Sketch(t, whole, "count: {object: dark, min_area_px: 2000, min: 1, max: 1}")
	objects := marks[inspection.MarkObject]
	if len(objects) != 1 {
		t.Fatalf("got the marks %v, want one object", marks)
	}
	outline := inspection.Area{Polygon: objects[0].Points}
	for x, want := range map[float64]bool{68: false, 72: true, 108: true, 112: false, 120: false} {
		if got := outline.Contains(inspection.Point{X: x, Y: 60}); got != want {
			t.Errorf("the outline contains (%v, 60): got %v, want %v", x, got, want)
		}
	}
}
