package inference

import (
	"fmt"
	"image"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// reference is a template that has been preprocessed for alignment and comparison. It is read-only. Recipes without
// templates use the zero value.
type reference struct {
	// templates has one preprocessed copy of the template image for each model input. If the recipe inspects separate
	// regions, there is only a single greyscale copy.
	templates []*imaging.Template
	// locator finds the part's position and angle. It is nil unless the recipe locates the part.
	locator *locate.Locator
	// crops[name][i] is the named region of the template, prepared for model input i. Regions whose model needs no
	// template have no entry.
	crops map[string][]*imaging.Template
}

// prepareReferences preprocesses the recipe's template images and stores them in in.references. On error, the caller
// must free any templates already stored. Errors wrap inspection.ErrInvalid.
func (e *Engine) prepareReferences(in *instance) error {
	w, err := imaging.NewWorker(e.limits)
	if err != nil {
		return err
	}
	defer w.Close()
	r := in.recipe
	in.references = map[string]*reference{}
	for _, key := range slices.Sorted(maps.Keys(r.Reference.Templates)) {
		ref := &reference{}
		in.references[key] = ref
		if r.Reference.Align.Locates() {
			if ref.locator, err = locate.New(w, r.Reference, key, toolAreas(r)...); err != nil {
				return err
			}
		}
		if in.model != nil {
			err = ref.prepareForModel(w, in, key)
		} else {
			err = ref.prepareForTools(w, in, key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// toolAreas returns the areas that the recipe's tools inspect. It returns nil if one model inspects the whole crop.
func toolAreas(r *inspection.Recipe) (areas []inspection.Area) {
	for _, g := range r.Regions {
		if g.Tool != "" {
			areas = append(areas, inspection.Area{Polygon: g.Polygon})
		}
	}
	return areas
}

func (ref *reference) prepareForModel(w *imaging.Worker, in *instance, key string) (err error) {
	r := in.recipe
	source := r.Reference.Templates[key]
	if ref.locator != nil && device.NeedsReference(in.model.Specs) {
		if source, err = ref.locator.Masked(w, source); err != nil {
			return err
		}
	}
	tile := image.Pt(r.Tiling.Width, r.Tiling.Height)
	shifts := r.Reference.Align == inspection.AlignTranslation
	for _, spec := range in.model.Specs {
		t, err := w.NewTiledTemplate(source, spec, shifts, tile)
		if err != nil {
			return err
		}
		ref.templates = append(ref.templates, t)
	}
	return checkTemplateContrast(ref.templates[0], in.model.Source)
}

func (ref *reference) prepareForTools(w *imaging.Worker, in *instance, key string) error {
	r := in.recipe
	t := r.Reference.Templates[key]
	shifts := r.Reference.Align == inspection.AlignTranslation
	neverFitted := image.Pt(1, 1)
	whole, err := w.NewTiledTemplate(t, imaging.Spec{Colour: imaging.Gray}, shifts, neverFitted)
	if err != nil {
		return err
	}
	ref.templates = append(ref.templates, whole)
	pixels := imaging.NewImage()
	defer pixels.Close()
	encoded := inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}
	if err := w.Decode(encoded, in.colour, pixels); err != nil {
		return err
	}
	ref.crops = map[string][]*imaging.Template{}
	for _, g := range r.Regions {
		switch {
		case g.Tool == "" || g.Each != nil:
		case (g.View == key || len(r.Reference.Templates) == 1) && ref.paintsOver(in, g):
			err = fmt.Errorf("%w: region %s lies beside the part, where the background is painted over and no "+
				"defect is found: move it, or set reference.paint_background to false", inspection.ErrInvalid, g.Name)
		case g.Rect().In(image.Rectangle{Max: whole.Size()}):
			err = ref.cropTemplate(w, key, pixels, g, in.tools[g.Tool])
		case g.View == key || len(r.Reference.Templates) == 1:
			// The region extends beyond this template. That is an error only if the region is known to belong to it, as
			// here. Any other template may show a different view, so its check waits until a frame arrives.
			err = fmt.Errorf("%w: region %s reaches beyond template %q of %d x %d px: draw it inside",
				inspection.ErrInvalid, g.Name, key, pixels.Width(), pixels.Height())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// paintsOver reports whether the model of region g would see nothing but painted background. The cells of a grid do not
// count, because a grid over the whole part has empty corners.
func (ref *reference) paintsOver(in *instance, g inspection.Region) bool {
	model := in.tools[g.Tool]
	return model != nil && in.recipe.PaintsFor(g.Tool) && model.isSurfaceModel() &&
		inspection.CellOf(g.Name) == inspection.Cell{} && ref.locator.IsBesideSilhouette(g.Rect())
}

// cropTemplate cuts region g out of the template image, for a model that compares frames with a template. For other
// models it does nothing.
func (ref *reference) cropTemplate(
	w *imaging.Worker,
	key string,
	pixels *imaging.Image,
	g inspection.Region,
	model *loadedModel,
) error {
	if model == nil || !device.NeedsReference(model.Specs) {
		return nil
	}
	crop := imaging.NewImage()
	defer crop.Close()
	if err := ref.cut(crop, pixels, inspection.Pose{}, g.Rect()); err != nil {
		return err
	}
	for _, spec := range model.Specs {
		t, err := w.TemplateOf(key, crop, spec)
		if err != nil {
			return err
		}
		ref.crops[g.Name] = append(ref.crops[g.Name], t)
	}
	return checkTemplateContrast(ref.crops[g.Name][0], model.Source)
}

// cut copies an area of the part from frame into dst, rotated upright.
func (ref *reference) cut(dst, frame *imaging.Image, pose inspection.Pose, area image.Rectangle) error {
	if ref.locator != nil {
		return ref.locator.Cut(dst, frame, pose, area)
	}
	return dst.Warp(frame, area, pose, imaging.Backdrop{})
}

func (ref *reference) close() {
	for _, t := range slices.Concat(append(slices.Collect(maps.Values(ref.crops)), ref.templates)...) {
		t.Close()
	}
}

// checkTemplateContrast checks that a template image has enough contrast for model m. The model's manifest sets the
// minimum. The error wraps inspection.ErrInvalid.
func checkTemplateContrast(t *imaging.Template, m *models.Model) error {
	has, want := t.Contrast(), m.Manifest.MadeFor.MinContrast
	if has >= want {
		return nil
	}
	return fmt.Errorf(
		"%w: template %q is not like the images that model %s is made for (%s): "+
			"its dark and bright parts are %.0f grey values apart, at least %.0f are wanted: "+
			"name a model that is made for this product; or, if it is, "+
			"give the camera more light or contrast, and capture a new template",
		inspection.ErrInvalid,
		t.Key(),
		m.Ref.Name,
		m.Manifest.Description,
		has,
		want,
	)
}
