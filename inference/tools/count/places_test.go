package count

import (
	"maps"
	"testing"
)

func TestEachWrongBlobIsADefect(t *testing.T) {
	f := tray(disc(35, 35, 20), disc(95, 35, 17), disc(155, 35, 16.5), halfDisc(60, 90), halfDisc(140, 90))
	got := map[string]int{}
	for _, d := range f.Judge(t, whole, "count: {object: dark, diameter_px: 40, min: 3, max: 3}").Defects {
		got[d.Kind()]++
	}
	if want := map[string]int{"below_limit r/smallest_area": 2, ClassUnknownObject: 2}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
