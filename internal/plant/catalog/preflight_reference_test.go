package catalog

import (
	"bytes"
	"image"
	"image/png"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/models"
)

// withOtherTemplate returns s with another template image of the same size.
func (s surfaces) withOtherTemplate() surfaces {
	im := image.NewGray(image.Rect(0, 0, 32, 32))
	im.Pix[0] = 255
	var file bytes.Buffer
	s.must(png.Encode(&file, im))
	s.image = file.Bytes()
	return s
}

func (s surfaces) wantText(err error, want string) {
	s.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		s.t.Errorf("got %v, want a refusal with %q", err, want)
	}
}

// recordedCrops returns the YAML that teaching writes into a manifest for the given recipe.
func (s surfaces) recordedCrops(change inspection.RecipeChange) string {
	r, err := recipe.Parse("x.yaml", change.YAML, change.Templates)
	s.must(err)
	text, err := yaml.Marshal(struct {
		Crops []models.CropSpec `yaml:"crops,flow"`
	}{models.CropsIn(r, "s")})
	s.must(err)
	return strings.TrimSpace(string(text))
}

func TestModelKeepsTheTemplateAndTheMaskThatItWasTaughtWith(t *testing.T) {
	const anotherTemplate, anotherMask = "another template", "reference.mask"
	first := newSurfaces(t, "masked")
	for name, crops := range map[string]string{
		"recorded":     first.recordedCrops(first.edit("x", "s", masked)),
		"not recorded": "crops: [{locating: rigid, size: [32, 32]}]",
	} {
		t.Run(name, func(t *testing.T) {
			s := newSurfaces(t, "masked, "+crops)
			other := s.withOtherTemplate()
			if name == "recorded" { // The manifest alone knows the template, so even a first release is checked.
				s.wantText(s.force("1", other.edit("x", "s", masked)), anotherTemplate)
			}
			s.must(s.force("1", s.edit("x", "s", masked)))
			s.wantText(s.force("", other.edit("x", "s", masked)), anotherTemplate)
			s.wantText(s.force("", other.edit("y", "s", masked)), anotherTemplate)
			s.wantText(s.force("", s.edit("x", "s", strings.Replace(masked, "24]", "20]", 1))), anotherMask)
			s.wantText(s.force("", s.edit("x", "s", masked+", mask_margin_px: 1")), anotherMask)
			s.must(s.force("", s.edit("x", "s", masked+", min_score: 0.6")))
		})
	}
}

func TestATemplateThatWasReplacedBeforeTheUpgradeBlocksNoEdit(t *testing.T) {
	s := newSurfaces(t, "masked, crops: [{locating: rigid, size: [32, 32]}]")
	s.must(s.force("1", s.edit("x", "s", masked)))
	other := s.withOtherTemplate()
	replaced := other.edit("x", "s", masked)
	r, err := recipe.Parse("x.yaml", replaced.YAML, replaced.Templates)
	s.must(err)
	change := recipe.Change(r, replaced.YAML)
	change.Base = replaced.Base
	change.Author = "ann"
	change.Reason = "a test"
	_, err = s.plant.Submit(t.Context(), change)
	s.must(err)
	s.must(s.force("", other.edit("x", "s", masked)))
	s.must(s.force("", s.edit("x", "s", masked)))
}
