package inspection

import (
	"slices"
	"testing"
)

func TestGreyProfileIgnoresTheLightButNotTheProduct(t *testing.T) {
	// imageOf has a part that covers a quarter of the image.
	imageOf := func(part, belt int) ImageFacts {
		var histogram [256]int
		histogram[part] += 25
		histogram[belt] += 75
		return ImageFacts{Profile: GreyProfileOf(&histogram)}
	}
	good := imageOf(40, 120)
	want := GreyProfile{40, 40, 40, 40, 120, 120, 120, 120, 120, 120, 120, 120, 120, 120, 120, 120}
	if good.Profile != want {
		t.Fatalf("got %v, want %v", good.Profile, want)
	}
	limit := LimitsFor([]ImageFacts{good}, ImageNeeds{TellsNoProduct: true}).Profile
	for name, c := range map[string]struct {
		image     ImageFacts
		isRefused bool
	}{
		"more light":      {imageOf(60, 180), false},
		"a paler part":    {imageOf(50, 120), false},
		"another product": {imageOf(100, 120), true},
		"black":           {imageOf(0, 0), true},
	} {
		if err := limit.Check(c.image); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v, want it refused: %v", name, err, c.isRefused)
		}
	}
	backlit := imageOf(160, 255)
	backlit.Mean = 231
	if l := profileLimitFor(slices.Repeat([]ImageFacts{backlit}, 5)); l.Check(imageOf(192, 255)) != nil {
		t.Errorf("got %+v, want a limit that accepts 20 %% more light on a white background", l)
	}
	if varied := profileLimitFor([]ImageFacts{good, good, imageOf(100, 120)}); varied.Check(imageOf(110, 120)) != nil {
		t.Errorf("got %+v, want a limit that is as wide as the good images vary", varied)
	}
}
