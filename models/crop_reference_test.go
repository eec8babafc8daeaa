package models

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestARegionDependsOnlyOnTheTemplateAndMaskThatChangeItsPixels(t *testing.T) {
	square := func(from, to float64) inspection.Area {
		return inspection.BoxArea(inspection.Box{X1: from, Y1: from, X2: to, Y2: to})
	}
	crop := func(align inspection.Align, template string, mask ...inspection.Area) CropSpec {
		r := &inspection.Recipe{
			Tools:   map[string]inspection.Tool{"t": {Model: inspection.ModelSelector{Name: "m"}}},
			Regions: []inspection.Region{{Name: "r", Tool: "t", Polygon: square(20, 40).Polygon}},
		}
		r.Reference.Align = align
		r.Reference.Templates = map[string]inspection.Template{"part": {Digest: template}}
		r.Reference.Mask = mask
		return CropsIn(r, "m")[0]
	}
	const none, shift, rigid = inspection.AlignNone, inspection.AlignTranslation, inspection.AlignRigid
	for name, c := range map[string]struct {
		learned, given CropSpec
		suits          bool
	}{
		"a template to draw on":     {crop(none, "a"), crop(none, "b"), true},
		"a template to shift to":    {crop(shift, "a"), crop(shift, "b"), false},
		"a template to locate":      {crop(rigid, "a"), crop(rigid, "b"), false},
		"a mask around the region":  {crop(rigid, "a"), crop(rigid, "a", square(10, 50)), true},
		"a mask through the region": {crop(rigid, "a", square(10, 50)), crop(rigid, "a", square(10, 30)), false},
		"that mask removed":         {crop(rigid, "a", square(10, 30)), crop(rigid, "a"), false},
		"that mask rounded":         {crop(rigid, "a", square(10, 30.04)), crop(rigid, "a", square(10, 30)), true},
	} {
		if got := c.learned.Suits(c.given); got != c.suits {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
