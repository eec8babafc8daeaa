package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/plant/draft"
	"github.com/assay-vision/assay/models"
)

// modelInput says what a model has learned from, or what a recipe gives to a model. An empty field is unknown.
type modelInput struct {
	background models.Background
	crops      []models.CropSpec
}

func (in modelInput) equal(other modelInput) bool {
	return in.background == other.background && slices.EqualFunc(in.crops, other.crops, models.CropSpec.Equal)
}

// suits reports whether a model that has learned from this input can judge the given crop.
func (in modelInput) suits(given models.CropSpec) bool {
	return len(in.crops) == 0 || slices.ContainsFunc(in.crops, func(c models.CropSpec) bool { return c.Suits(given) })
}

// otherCrops returns a problem for each taught model that would get another crop or background than it has learned.
//
// A model that already gets the wrong crop or background from the active release may keep it, also in a region that is
// moved or repeated. Its successor may do so too, if it has learned the same crop.
func (c *Catalog) otherCrops(ctx context.Context, e draft.Effect) (all []inspection.Problem, _ error) {
	r := e.Draft.Recipe
	for _, ref := range e.Draft.Model.Members() {
		taught, err := c.taughtInput(ctx, r.Name, ref)
		if err != nil {
			return nil, err
		}
		if taught.equal(modelInput{}) {
			continue
		}
		given, err := c.givenInput(ctx, r, ref.Name)
		if err != nil {
			return nil, err
		}
		tolerated, err := c.activeMismatch(ctx, e.Active, ref.Name, taught)
		if err != nil {
			return nil, err
		}
		var p inspection.Problem
		isNew := func(crop models.CropSpec) bool {
			return !taught.suits(crop) && (len(tolerated.crops) == 0 || !tolerated.suits(crop))
		}
		if !taught.background.Suits(r, ref.Name) && given.background != tolerated.background {
			p = inspection.Problemf("GATE_OTHER_BACKGROUND",
				"would show %s a %s background, but that model was taught with a %s one, and would stop good parts "+
					"(see reference.paint_background and reference.mask)",
				ref.Label(), given.background, taught.background).With("taught", taught.background)
		} else if at := slices.IndexFunc(given.crops, isNew); at >= 0 {
			p = otherCrop(ref, taught.crops, given.crops[at])
		}
		if !p.IsZero() {
			all = append(all, p.With("model", ref.Name).With("version", ref.Version))
		}
	}
	return all, nil
}

// otherCrop says how the given crop differs from those that a model has learned.
func otherCrop(ref inspection.ModelRef, taught []models.CropSpec, given models.CropSpec) inspection.Problem {
	alike := slices.DeleteFunc(slices.Clone(taught), func(c models.CropSpec) bool { return !c.HasShapeOf(given) })
	if slices.ContainsFunc(alike, given.HasTemplateOf) {
		return inspection.Problemf("GATE_OTHER_MASK",
			"would show %s another part of the image than that model was taught with, so the model would stop good "+
				"parts or miss defects (see reference.mask and reference.mask_margin_px)", ref.Label())
	}
	if len(alike) > 0 {
		return inspection.Problemf("GATE_OTHER_TEMPLATE",
			"would locate the part for %s with another template than that model was taught with, so the model "+
				"would see the part in another pose, and would stop good parts", ref.Label())
	}
	at := slices.IndexFunc(taught, func(c models.CropSpec) bool { return c.LocatesLike(given) })
	if at < 0 {
		return inspection.Problemf("GATE_OTHER_LOCATING",
			"would locate the part for %s in another way (%s) than when that model was taught (%s), so the model "+
				"would stop good parts (see reference.align and each.upright)",
			ref.Label(), given.Locating, taught[0].Locating)
	}
	p := inspection.Problemf("GATE_OTHER_CROP",
		"would give %s a crop of %s, but that model has learned crops of %s, and would stop good parts, because "+
			"a side differs by more than 10 %%", ref.Label(), given.SizeText(), taught[at].SizeText())
	pixels := func(c models.CropSpec) string {
		if len(c.Size) != 2 {
			return "?"
		}
		return fmt.Sprintf("%d × %d px", c.Size[0], c.Size[1])
	}
	if slices.Equal(given.Size, taught[at].Size) {
		p.Code = "GATE_OTHER_MARGIN"
		return p
	}
	return p.With("given", pixels(given)).With("taught", pixels(taught[at]))
}

// activeMismatch returns those parts of the named model's input in the active release that do not suit the model. It
// returns nothing unless the active version of the model has learned from the input `taught`.
func (c *Catalog) activeMismatch(
	ctx context.Context,
	active draft.ResolvedRecipe,
	model string,
	taught modelInput,
) (mismatch modelInput, _ error) {
	for _, ref := range active.Model.Members() {
		if ref.Name != model {
			continue
		}
		// An active version whose files are gone must not block its replacement, so an error only means "unknown".
		if own, _ := c.taughtInput(ctx, active.Recipe.Name, ref); !own.equal(taught) {
			continue
		}
		given, err := c.givenInput(ctx, active.Recipe, model)
		given.crops = slices.DeleteFunc(given.crops, taught.suits)
		return given, err
	}
	return mismatch, nil
}

// givenInput returns what recipe r gives to the named model. It reads the templates if they define the crop's size.
func (c *Catalog) givenInput(ctx context.Context, r *inspection.Recipe, model string) (in modelInput, err error) {
	loaded := *r
	loaded.Reference.Templates = maps.Clone(r.Reference.Templates)
	for key, t := range loaded.Reference.Templates {
		if len(r.Tools) == 0 && r.Reference.Align.Locates() && t.Data == nil {
			if t.Data, err = c.plant.Attachment(ctx, t.Digest); err != nil {
				return in, err
			}
			loaded.Reference.Templates[key] = t
		}
	}
	return modelInput{background: models.BackgroundIn(r, model), crops: models.CropsIn(&loaded, model)}, nil
}

// taughtInput returns what a model version has learned from. A manifest of Assay 0.5.0 records no crops, and that of a
// classifier no background either, and one of 0.6.0 records no template and no mask. Such a version takes what it lacks
// from the recipe with which it was released. The history of the named recipe is searched first.
func (c *Catalog) taughtInput(ctx context.Context, name string, ref inspection.ModelRef) (in modelInput, _ error) {
	m, err := c.obtained(ctx, ref)
	if err != nil {
		return in, err
	}
	training := m.Manifest.Training
	in = modelInput{background: training.Background, crops: training.Crops}
	hasCrops := len(in.crops) > 0 && !slices.ContainsFunc(in.crops, models.CropSpec.LacksReference)
	if in.background != "" && hasCrops || len(m.TrainingImages()) == 0 {
		return in, nil
	}
	sizeOnly := models.CropSpec{Size: training.FrameSize}
	r := c.releasedWith(name, ref, sizeOnly)
	for _, other := range c.plant.AllActive(inspection.RevisionRecipe) {
		if r == nil && other.Name != name {
			r = c.releasedWith(other.Name, ref, sizeOnly)
		}
	}
	// The manifest of an older version that has never been released knows only the size of the version's crops.
	var released modelInput
	if r != nil {
		released, err = c.givenInput(ctx, r, ref.Name)
	} else if len(training.FrameSize) == 2 {
		released.crops = []models.CropSpec{sizeOnly}
	}
	if len(in.crops) == 0 {
		in.crops = released.crops
	} else {
		in.crops = withReferences(in.crops, released.crops)
	}
	in.background = cmp.Or(in.background, released.background)
	return in, err
}

// withReferences completes each learned crop that lacks its template and mask with those of the released crops that
// have the same shape.
func withReferences(learned, released []models.CropSpec) (complete []models.CropSpec) {
	for _, crop := range learned {
		before := len(complete)
		for _, other := range released {
			if crop.LacksReference() && crop.HasShapeOf(other) {
				other.Size = crop.Size
				complete = append(complete, other)
			}
		}
		if len(complete) == before {
			complete = append(complete, crop)
		}
	}
	return complete
}

// releasedWith returns the recipe's revision that was released with a model version, or nil if the recipe has never used
// that version. The argument `learned` is what the version's manifest knows about its crops.
//
// That is the first revision that agrees with the manifest, because Assay 0.5.0 could release a version before its
// recipe. If no revision agrees, it is the first of all.
func (c *Catalog) releasedWith(
	name string,
	ref inspection.ModelRef,
	learned models.CropSpec,
) (first *inspection.Recipe) {
	pinned := inspection.ModelRef{Name: ref.Name, Version: ref.Version} // A release has no digest for such a version.
	for _, release := range c.releases(name) {
		if !slices.Contains(release.Models, ref) && !slices.Contains(release.Models, pinned) {
			continue
		}
		r, err := recipe.FromRevision(release.Recipe)
		if err != nil {
			continue
		}
		if slices.ContainsFunc(models.CropsIn(r, ref.Name), learned.Suits) {
			return r
		}
		first = cmp.Or(first, r)
	}
	return first
}

// obtained returns a model version, which it first fetches if this node lacks it.
func (c *Catalog) obtained(ctx context.Context, ref inspection.ModelRef) (*models.Model, error) {
	if err := c.obtain(ctx, ref); err != nil {
		return nil, err
	}
	return c.models.Get(ref.Name, ref.Version)
}
