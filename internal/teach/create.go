package teach

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach/firstrecipe"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

const (
	minNewImages  = 3
	maxRegions    = 32
	maxNameLength = 64
	// maxHidden is the largest fraction of the image that a user may exclude from inspection without confirming it.
	// Excluding more is usually a mistake, such as marking the area that was meant to be inspected.
	maxHidden = 0.5
)

// newProduct is the modelKind of a new product's surface model, for which teaching also writes the recipe.
type newProduct struct{ surface }

func (newProduct) check(s *Service, _ *inspection.Recipe, req Request) error {
	return s.checkNameFree(req.Name)
}

func (newProduct) inherit(*Service, *inspection.Recipe, *Request) error { return nil }

func (newProduct) train(
	ctx context.Context,
	s *Service,
	_ *inspection.Recipe,
	req Request,
) (out Taught, trained worker.Trained, _ error) {
	task, err := s.newTask(req)
	if err != nil {
		return out, trained, err
	}
	images := s.addExamples(&task, req)
	if task.Ignore, err = req.blindBoxes(ctx, task.New[0].Frame, images); err != nil {
		return out, trained, err
	}
	if trained, err = s.runTraining(ctx, task, images, nil); err != nil {
		return out, trained, err
	}
	out.Images = trained.Screened
	ref := trained.Alignment.Reference
	first, err := firstrecipe.Propose(ctx, req.firstRecipe(trained))
	if err != nil {
		return out, trained, err
	}
	out.Recipe.YAML = []byte(first.YAML)
	out.Recipe.Templates = recipe.Templates(&inspection.Recipe{Reference: ref})
	// The report describes a plain silhouette, so its note is needed only if something must be checked.
	if ref.Align == inspection.AlignRigid || req.Align.Choice == train.AlignSilhouette || len(ref.Fixtures) > 0 {
		out.Notes = append(out.Notes, trained.Alignment.Note)
	}
	if trained.Hidden > maxHidden {
		out.Hidden = trained.Hidden
	}
	_, err = recipe.Parse("the new recipe", out.Recipe.YAML, out.Recipe.Templates)
	return out, trained, err
}

// firstRecipe returns the request for the recipe of a new product whose surface model has been trained.
func (p Request) firstRecipe(trained worker.Trained) firstrecipe.Request {
	req := firstrecipe.Request{
		Name:        p.Name,
		Card:        firstrecipe.Surface,
		Reference:   trained.Alignment.Reference,
		Budget:      trained.Report.Choice.Budget,
		ReviewShare: trained.Report.Choice.ReviewShare,
		Sizes:       trained.Sizes,
		Good:        trained.Frames,
		IsTaught:    true,
	}
	var size inspection.Size
	if len(trained.Sizes) == 1 {
		size = trained.Sizes[0]
	}
	req.Excluded = p.ignoredRegions(size)
	if b := trained.Alignment.Box; !b.Empty() { // As a region, the box gets all of the model's patches.
		box := inspection.Box{X1: float64(b.Min.X), Y1: float64(b.Min.Y), X2: float64(b.Max.X), Y2: float64(b.Max.Y)}
		req.Region = box.Polygon()
		req.RegionName = train.BoxRegion
	}
	return req
}

func validate(req Request) error {
	switch {
	case !models.ValidName(req.Name) || len(req.Name) > maxNameLength:
		return fmt.Errorf("%w: name %.80q: use up to %d of a-z, 0-9, _ and -, and begin with a letter or digit",
			inspection.ErrInvalid, req.Name, maxNameLength)
	case len(req.Ignore)+len(req.Outline) > 0 &&
		(req.Align.Choice == train.AlignRigid || req.Align.Choice == train.AlignSilhouette):
		return fmt.Errorf("%w: ignore and outline are fixed in the image, and cannot follow a located part: "+
			"leave them out, or leave out align", inspection.ErrInvalid)
	case len(req.Ignore)+len(req.Outline) > 0 && !req.Align.Box.Empty():
		return fmt.Errorf("%w: a box cannot be combined with ignore or outline: leave those out, "+
			"and exclude areas later in the product's editor", inspection.ErrInvalid)
	case len(req.Ignore) > maxRegions:
		return fmt.Errorf("%w: %d regions: give at most %d", inspection.ErrInvalid, len(req.Ignore), maxRegions)
	}
	return nil
}

// checkNameFree returns ErrExists if a recipe or model uses the name. A model that an earlier attempt has taught does
// not count.
func (s *Service) checkNameFree(name string) error {
	taken := slices.ContainsFunc(s.deps.Catalog.Recipes(), func(r inspection.RecipeStatus) bool {
		return r.Recipe.Name == name ||
			slices.ContainsFunc(r.Recipe.Models(), func(m inspection.ModelSelector) bool { return m.Name == name })
	}) || slices.ContainsFunc(s.deps.Models.List(), func(e models.Entry) bool {
		return e.Name == name && (e.Model == nil || e.Model.Manifest.Training.By == "")
	})
	if taken {
		return fmt.Errorf("%w: a recipe or model is named %s: choose another name", inspection.ErrExists, name)
	}
	return nil
}

// backbone returns the pretrained network that a model type (grade) is built on, or nil if that type needs no extra
// file.
func (s *Service) backbone(grade graph.Grade) ([]byte, error) {
	if grade == "" || grade == graph.Standard {
		return nil, nil
	}
	if !grade.NeedsDINO() {
		return nil, fmt.Errorf("%w: grade %.40q: use standard, fine or multiscale", inspection.ErrInvalid, grade)
	}
	file, err := s.deps.Backbone()
	if errors.Is(err, os.ErrNotExist) {
		return nil, refusal("the backbone of grade %s is not installed: have an admin install it under "+
			"System > Add-ons or with 'assay models install backbone', or use standard", grade)
	}
	return file, err
}
