package models

import (
	"bytes"
	"fmt"
	"image"
	_ "image/jpeg" // A template is a JPEG or a PNG.
	_ "image/png"
	"maps"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// cropTolerance is how far each side of a crop may differ from the taught one, as a fraction of the taught side.
const cropTolerance = 0.1

// The values of CropSpec.Locating for a region that stands for each object. The other values are those of inspection.Align.
const (
	locatingObjects        = "objects"
	locatingUprightObjects = "upright_objects"
)

// CropSpec says how a recipe cuts a model's input out of a frame, but not where. A taught model works only on crops like
// those that it has learned, because the same part at another scale or angle looks like a defect to it. See ADR 0074.
type CropSpec struct {
	// How the crop follows the part. Values: `none`, `translation`, `rigid`, `silhouette`, `objects`, `upright_objects`.
	// Default: unknown.
	Locating string `yaml:"locating,omitempty"`
	// The size of the crop, before it is resized for the model. Values: `[width, height]`, px. Default: unknown.
	Size []int `yaml:"size,omitempty,flow"`
	// The margin around an object, which `size` includes. Values: px.
	MarginPx float64 `yaml:"margin_px,omitempty"`
	// The template with which the part was located. Values: the first 16 digits of the file's SHA-256. Default: unknown.
	Template string `yaml:"template,omitempty"`
	// The mask that the recipe had. Values: `none`, or a digest of the mask's outline and margin. Default: unknown.
	Mask string `yaml:"mask,omitempty"`
	// Whether the crop reached beyond that mask.
	Masked bool `yaml:"masked,omitempty"`
}

// CropsIn returns the distinct crops that recipe r gives to the named model. The crop of a located part without regions
// is as large as the template, so its size is unknown unless the recipe's templates have their data.
func CropsIn(r *inspection.Recipe, model string) (crops []CropSpec) {
	add := func(c CropSpec, size inspection.Size) {
		if tile := r.Tiling; tile.Width > 0 && size.Width > 0 {
			size = inspection.Size{Width: min(size.Width, tile.Width), Height: min(size.Height, tile.Height)}
		}
		if size.Width > 0 {
			c.Size = []int{size.Width, size.Height}
		}
		if !slices.ContainsFunc(crops, c.Equal) {
			crops = append(crops, c)
		}
	}
	align := r.Reference.Align
	for _, g := range r.Regions {
		switch {
		case g.Tool == "" || r.Tools[g.Tool].Model.Name != model:
		case g.Each == nil:
			c := CropSpec{Locating: align.String()}
			size := inspection.Size{Width: g.Rect().Dx(), Height: g.Rect().Dy()}
			if align == inspection.AlignNone { // Such a template only serves for drawing the regions.
				add(c, size)
				continue
			}
			for _, key := range templateKeys(r.Reference, g.View) {
				add(c.withReference(r.Reference, key, g.Rect()), size)
			}
		case g.Each.Upright:
			add(CropSpec{Locating: locatingUprightObjects, MarginPx: g.Each.MarginPx}, g.Each.Size)
		default:
			add(CropSpec{Locating: locatingObjects, MarginPx: g.Each.MarginPx}, g.Each.Size)
		}
	}
	if len(r.Tools) > 0 || r.Model.Name != model {
		return crops
	}
	if align.Locates() {
		for _, key := range slices.Sorted(maps.Keys(r.Reference.Templates)) {
			header, _, _ := image.DecodeConfig(bytes.NewReader(r.Reference.Templates[key].Data))
			c := CropSpec{Locating: align.String()}.withReference(r.Reference, key, image.Rectangle{})
			add(c, inspection.Size{Width: header.Width, Height: header.Height})
		}
		return crops
	}
	whole := CropSpec{Locating: inspection.AlignNone.String()} // A translation moves only regions.
	for _, view := range slices.Sorted(maps.Keys(r.Image.Size)) {
		add(whole, r.Image.Size[view])
	}
	if len(r.Image.Size) == 0 {
		add(whole, inspection.Size{})
	}
	return crops
}

// Equal reports whether two crops state the same facts.
func (c CropSpec) Equal(other CropSpec) bool {
	return c.Locating == other.Locating && slices.Equal(c.Size, other.Size) && c.MarginPx == other.MarginPx &&
		c.Template == other.Template && c.Mask == other.Mask && c.Masked == other.Masked
}

// LocatesLike reports whether a model that has learned crop c finds the part in the same pose in the given crop.
func (c CropSpec) LocatesLike(given CropSpec) bool {
	return c.Locating == "" || c.Locating == given.Locating
}

// Suits reports whether a model that has learned crop c can judge the given crop. It can if both have the same shape,
// template and mask. What either crop leaves unknown is not compared.
func (c CropSpec) Suits(given CropSpec) bool {
	return c.HasShapeOf(given) && c.HasTemplateOf(given) && c.HasMaskOf(given)
}

// HasShapeOf reports whether the given crop is located like the learned crop c, and whether each of its sides lies
// within 10 % of the learned one.
func (c CropSpec) HasShapeOf(given CropSpec) bool {
	if !c.LocatesLike(given) {
		return false
	}
	// Without size_px, each object is resized on its own, and so no longer has the scale that the model has learned.
	isObject := c.Locating == locatingObjects || c.Locating == locatingUprightObjects
	if len(c.Size) != 2 || len(given.Size) != 2 {
		return !isObject || len(c.Size) == len(given.Size)
	}
	for i, learned := range c.Size {
		side := float64(given.Size[i])
		if isObject && given.MarginPx > c.MarginPx { // A wider margin makes the crop of a good object outgrow size_px.
			side = max(side, float64(learned)+2*(given.MarginPx-c.MarginPx))
		}
		if math.Abs(side-float64(learned)) > cropTolerance*float64(learned)+1e-9 {
			return false
		}
	}
	return true
}

// SizeText returns the size for a message, such as "140 x 140 px" or "96 x 96 px with a margin of 4 px".
func (c CropSpec) SizeText() string {
	text := "any size"
	if len(c.Size) == 2 {
		text = fmt.Sprintf("%d x %d px", c.Size[0], c.Size[1])
	}
	if c.MarginPx > 0 {
		text += fmt.Sprintf(" with a margin of %g px", c.MarginPx)
	}
	return text
}

func (d *manifestParser) validateCrops(crops []CropSpec) {
	locatings := []string{"", locatingObjects, locatingUprightObjects}
	for align := range inspection.AlignSilhouette + 1 {
		locatings = append(locatings, align.String())
	}
	for i, c := range crops {
		field := fmt.Sprintf("training.crops[%d]", i)
		if !slices.Contains(locatings, c.Locating) {
			d.errorf(field+".locating", "%q: want one of %q", c.Locating, locatings[1:])
		}
		if len(c.Size) != 0 && (len(c.Size) != 2 || slices.Min(c.Size) < 1) {
			d.errorf(field+".size", "%v: want [width, height]", c.Size)
		}
	}
}
