package models

import "testing"

func TestCropSuitsOnlyItsOwnLocatingAndScale(t *testing.T) {
	region := CropSpec{Locating: "none", Size: []int{100, 200}}
	object := CropSpec{Locating: locatingObjects, Size: []int{100, 100}, MarginPx: 4}
	for name, c := range map[string]struct {
		learned, given CropSpec
		suits          bool
	}{
		"10 % on each side":   {region, CropSpec{Locating: "none", Size: []int{110, 180}}, true},
		"turned":              {region, CropSpec{Locating: "none", Size: []int{200, 100}}, false},
		"located":             {region, CropSpec{Locating: "rigid", Size: region.Size}, false},
		"an unknown size":     {region, CropSpec{Locating: "none"}, true},
		"an unknown locating": {CropSpec{Size: region.Size}, CropSpec{Locating: "rigid", Size: region.Size}, true},
		"turned upright":      {object, CropSpec{Locating: locatingUprightObjects, Size: object.Size}, false},
		"without size_px":     {object, CropSpec{Locating: locatingObjects, MarginPx: 4}, false},
		"a narrower margin":   {object, CropSpec{Locating: locatingObjects, Size: object.Size}, true},
		"a much wider margin": {object, CropSpec{Locating: locatingObjects, Size: object.Size, MarginPx: 10}, false},
	} {
		if got := c.learned.Suits(c.given); got != c.suits {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
