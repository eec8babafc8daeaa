package learn

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

const (
	minNewImages  = 3
	maxNewImages  = 200
	maxRegions    = 32
	maxNameLength = 64
	// maxHidden is the largest fraction of the image that a user may exclude from inspection without confirming it.
	// Excluding more is usually a mistake, such as marking the area that was meant to be inspected.
	maxHidden = 0.5
)

// Create sets up a new product. It trains and activates a model, saves a recipe, and waits until the recipe is active.
// The training images become the recipe's test set.
// Errors wrap inspection.ErrInvalid, ErrExists or ErrRefused. ErrExists means that the name is in use. ErrRefused
// occurs, for example, if images cause warnings and req.AcceptWarnings is false.
func (s *Service) Create(ctx context.Context, req NewProduct) (TaughtProduct, error) {
	return s.jobs.do(ctx, req, nil, func(ctx context.Context) (TaughtProduct, error) { return s.create(ctx, req) })
}

func (s *Service) create(ctx context.Context, req NewProduct) (out TaughtProduct, err error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return out, err
	}
	defer done()
	if err := validate(req); err != nil {
		return out, err
	}
	if err := s.checkNameFree(req.Name); err != nil {
		return out, err
	}
	trained, err := s.trainProduct(ctx, req)
	if err != nil {
		return out, err
	}
	out = taughtProduct(req, trained)
	ignored := req.ignoredRegions(trained.Limits.Size["*"])
	out.Recipe = teach.RecipeText(req.Name, trained.Limits, ignored, trained.Alignment, trained.Report.Choice)
	// The report describes a plain silhouette, so its note is needed only if something must be checked.
	if ref := trained.Alignment.Reference; ref.Align == inspection.AlignRigid ||
		req.Align.Choice == teach.AlignSilhouette ||
		len(ref.Fixtures) > 0 {
		out.Notes = append(out.Notes, trained.Alignment.Note)
	}
	if trained.Hidden > maxHidden {
		out.Hidden = trained.Hidden
	}
	_, err = recipe.Parse("the new recipe", []byte(out.Recipe), templatesOf(trained))
	if err != nil || req.DryRun || req.Evaluate {
		return out, err
	}
	if out.Hidden > 0 && !req.AcceptHidden {
		return out, refusal(
			"the regions to ignore hide %.0f %% of what the images show, and no defect is found there: "+
				"mark only what differs from part to part, or set accept_hidden",
			100*out.Hidden,
		)
	}
	if found := warnings(out.Images); found != "" && !req.AcceptWarnings {
		return out, refusal("%s: leave these images out, or set accept_warnings", found)
	}
	if out.Model, err = s.publish(ctx, req, trained, out.Recipe); err != nil {
		return out, err
	}
	notes, err := s.addToTestSet(context.WithoutCancel(ctx), req.Name, req, inspection.Frame{}, out.Images)
	if err != nil { // the product has been created, so report this only as a note
		notes = []string{fmt.Sprintf(notAdded, err)}
	}
	out.Notes = append(out.Notes, notes...)
	return out, nil
}

func taughtProduct(req NewProduct, t worker.Trained) TaughtProduct {
	if req.DryRun {
		return TaughtProduct{Images: t.Screened}
	}
	return TaughtProduct{Images: t.Screened, Report: &t.Report}
}

// templatesOf returns the template images of a new product's recipe.
func templatesOf(t worker.Trained) []inspection.Template {
	return recipe.Templates(&inspection.Recipe{Reference: t.Alignment.Reference})
}

func validate(req NewProduct) error {
	switch n := len(req.Files) + len(req.Results); {
	case !models.ValidName(req.Name) || len(req.Name) > maxNameLength:
		return fmt.Errorf("%w: name %.80q: use up to %d of a-z, 0-9, _ and -, and begin with a letter or digit",
			inspection.ErrInvalid, req.Name, maxNameLength)
	case n+len(req.items) < minNewImages || n > maxNewImages && req.Classes == nil:
		return fmt.Errorf("%w: %d images: give 3 to %d, and 20 or more if you can",
			inspection.ErrInvalid, n, maxNewImages)
	case len(req.Ignore)+len(req.Outline) > 0 &&
		(req.Align.Choice == teach.AlignRigid || req.Align.Choice == teach.AlignSilhouette):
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

// checkNameFree returns ErrExists if a recipe or model uses the name. A model left by an interrupted Create does not
// count.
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
func (s *Service) backbone(grade taught.Grade) ([]byte, error) {
	if grade == "" || grade == taught.Standard {
		return nil, nil
	}
	if grade != taught.Fine {
		return nil, fmt.Errorf("%w: grade %.40q: use standard or fine", inspection.ErrInvalid, grade)
	}
	file, err := s.deps.Backbone()
	if errors.Is(err, os.ErrNotExist) {
		return nil, refusal(
			"grade fine is not installed: have an admin install it under System > Add-ons " +
				"or with 'assay models install backbone', or use standard",
		)
	}
	return file, err
}

func warnings(images []worker.ScreenedImage) string {
	var found []string
	for _, im := range images {
		if len(im.Warnings) > 0 {
			found = append(found, fmt.Sprintf("%s %v", im.Name, im.Warnings))
		}
	}
	return strings.Join(found, ", ")
}

// publish installs and activates the model, then submits the recipe. In this order, a crash cannot leave a recipe
// without a model.
func (s *Service) publish(
	ctx context.Context,
	req NewProduct,
	t worker.Trained,
	text string,
) (ref inspection.ModelRef, _ error) {
	// check again, because the name may have been taken during training
	if err := s.checkNameFree(req.Name); err != nil {
		return ref, err
	}
	reason := fmt.Sprintf("new product, taught from %d images", len(t.Training.Images))
	if r := t.Report; r.BadParts > 0 {
		reason += fmt.Sprintf("; found %d of %d bad parts, so up to %s could be missed",
			r.Found, r.BadParts, teach.UpperLimit(r.BadParts-r.Found, r.BadParts))
	}
	if t.Hidden > maxHidden {
		reason += fmt.Sprintf("; accepted that regions hide %.0f %% of them", 100*t.Hidden)
	}
	by := inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Peer:   req.Peer,
		Reason: reason,
	}
	ref, err := s.install(ctx, by, t)
	if err != nil {
		return ref, err
	}
	// Activate the model. The call waits until the other nodes have the model's files.
	if _, _, err := s.deps.Versions.Activate(context.WithoutCancel(ctx), by); err != nil {
		return ref, err
	}
	change := inspection.RecipeChange{
		YAML:      []byte(text),
		Templates: templatesOf(t),
		By:        req.By,
		Reason:    reason,
	}
	_, _, err = s.deps.Catalog.ApplyRecipe(context.WithoutCancel(ctx), change)
	return ref, err
}
