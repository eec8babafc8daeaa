package collection

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
)

// A detector of defects passes an image in which it finds nothing, so only its image limits stop a strange image. The
// images of a count vary with the number of their objects.
func TestImageLimitsAreWiderForACountThanForDefects(t *testing.T) {
	const text = "name: a\nmodel: a\nbudget: 1s\nimage:\n  size: any\nclasses: {\"*\": {reject_at: 0.5}}\n"
	frame := func(contrast, sharpness float64) inspection.ImageFacts {
		return inspection.ImageFacts{Width: 64, Height: 64, Mean: 100, Contrast: contrast, Sharpness: sharpness}
	}
	for use, isWide := range map[inspection.DetectorUse]bool{
		inspection.DetectorCount:   true,
		inspection.DetectorDefects: false,
	} {
		made := &teach.Taught{Detected: teach.DetectorFacts{Use: use, Frames: []inspection.ImageFacts{frame(48, 100)}}}
		made.Recipe.YAML = []byte(text)
		fitImageLimits(made, inspection.ImageLimits{}, true)
		r, err := recipe.Parse("", made.Recipe.YAML, nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			frame     inspection.ImageFacts
			isAllowed bool
		}{
			{frame(48, 100), true},
			{frame(19, 100), isWide},
			{frame(48, 700), isWide},
			{frame(5, 100), false},
			{frame(48, 5000), false},
		} {
			if got := r.Image.Violation(c.frame); (got == "") != c.isAllowed {
				t.Errorf("%s, %+v: got the violation %q, want allowed = %v", use, c.frame, got, c.isAllowed)
			}
		}
	}
}
