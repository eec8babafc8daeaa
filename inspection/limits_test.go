package inspection

import (
	"maps"
	"testing"
)

func measured(mean, contrast, sharpness float64) ImageFacts {
	return ImageFacts{Width: 640, Height: 640, Mean: mean, Contrast: contrast, Sharpness: sharpness}
}

func TestLimitsOfOneImageDependOnTheChecks(t *testing.T) {
	for name, c := range map[string]struct {
		needs ImageNeeds
		image ImageFacts
		want  map[string]float64
	}{
		"a gauge": {ImageNeeds{}, measured(100, 20, 500), map[string]float64{
			"min_mean": 65, "max_mean": 150, "min_sharpness": 150, "min_sharpness_from_contrast": 16,
		}},
		// A part of the grey 20 covers 60 % of a background of 220, which is all that remains if the part is absent.
		"a backlit part": {ImageNeeds{}, measured(100, 98, 500), map[string]float64{
			"min_mean": 65, "max_mean": 247, "min_sharpness": 150, "min_sharpness_from_contrast": 78.4,
		}},
		"a bright surface": {ImageNeeds{NeedsPart: true}, measured(220, 20, 500), map[string]float64{
			"min_mean": 143, "max_mean": 254, "min_contrast": 10, "min_sharpness": 150,
		}},
		"known defects": {ImageNeeds{NeedsPart: true, RefusesNoise: true}, measured(100, 98, 500), map[string]float64{
			"min_mean": 65, "max_mean": 150, "min_contrast": 49, "min_sharpness": 150, "max_sharpness": 2000,
		}},
		"a taught count": {ImageNeeds{RefusesNoise: true}, measured(100, 20, 500), map[string]float64{
			"min_mean": 65, "max_mean": 150, "min_sharpness": 150, "min_sharpness_from_contrast": 16, "max_sharpness": 5000,
		}},
		"bright parts on a black belt": {ImageNeeds{IsLoose: true}, measured(60, 80, 500), map[string]float64{
			"min_mean": 0, "max_mean": 180, "min_sharpness": 100, "min_sharpness_from_contrast": 80,
		}},
	} {
		if got := LimitsFor([]ImageFacts{c.image}, c.needs).NumbersByKey(); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestLimitsRefuseHalfTheLightButNoGoodImage(t *testing.T) {
	for _, c := range []struct{ darkest, brightest, want float64 }{{100, 110, 65}, {100, 150, 82.5}, {100, 250, 90}} {
		good := []ImageFacts{measured(c.darkest, 20, 500), measured(c.brightest, 20, 500)}
		if got := *LimitsFor(good, ImageNeeds{}).MinMean; got != c.want {
			t.Errorf("means from %g to %g: got min_mean %g, want %g", c.darkest, c.brightest, got, c.want)
		}
	}
}

func TestAnEmptyImageIsNotCalledBlurred(t *testing.T) {
	good := []ImageFacts{measured(100, 50, 1000)}
	part := at("screw", 0.9)
	for name, c := range map[string]struct {
		use   DetectorUse
		image ImageFacts
		found []Candidate
		want  ProblemCode
	}{
		"blurred parts":                  {DetectorCount, measured(100, 45, 100), []Candidate{part}, CauseBlurred},
		"blurred parts of less contrast": {DetectorCount, measured(100, 20, 50), []Candidate{part}, CauseBlurred},
		"one sharp part of many":         {DetectorCount, measured(100, 16, 100), []Candidate{part}, ""},
		"an empty belt":                  {DetectorCount, measured(100, 2, 10), nil, ""},
		"an empty belt in uneven light":  {DetectorCount, measured(100, 45, 10), nil, ""},
		"a blurred surface":              {DetectorDefects, measured(100, 45, 100), nil, CauseBlurred},
		"no surface":                     {DetectorDefects, measured(100, 2, 10), nil, CauseLowContrast},
	} {
		r := boardRecipe()
		r.Detector = c.use
		r.Classes = map[string]ClassRule{"*": {Ignore: true}}
		r.Image = LimitsFor(good, r.ImageNeeds())
		o := observationOf(c.found...)
		o.Facts = &c.image
		if got := r.Judge(o); got.Cause.Code != c.want {
			t.Errorf("%s: got %q (%s), want %q", name, got.Cause.Code, got.Detail, c.want)
		}
	}
	const want = "the image has too little contrast: contrast 2.00 is below min_contrast 25"
	if got := LimitsFor(good, ImageNeeds{NeedsPart: true}).Violation(measured(100, 2, 10)); got != want {
		t.Errorf("got %q, want only %q", got, want)
	}
}
