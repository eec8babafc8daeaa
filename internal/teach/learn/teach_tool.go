package learn

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// TeachTool teaches the model req.Name of a recipe anew, from images that are cut as the recipe says. The recipe
// need not be saved. files has the view and reference of req.Files. The version is added, and not activated. Errors
// wrap inspection.ErrInvalid, or ErrRefused if the model is not this recipe's to teach.
func (s *Service) TeachTool(
	ctx context.Context,
	r *inspection.Recipe,
	req NewProduct,
	files inspection.Frame,
) (TaughtProduct, error) {
	// The recipe's digest would not do, because the page may raise the budget before it accepts the result.
	settings := []any{
		r.Name, r.Reference, r.Regions, r.Image.Size, r.PxPerMM, r.ReviewShare, teach.RunsPerPart(r),
		regionsOf(r, req.Name, files.View), files.View, files.Reference,
	}
	out, err := s.jobs.do(ctx, req, settings, func(ctx context.Context) (TaughtProduct, error) {
		return s.teachTool(ctx, r, req, files)
	})
	if err != nil || !req.AddToTestSet || req.DryRun {
		return out, err
	}
	if out.Notes, err = s.addToTestSet(ctx, r.Name, req, files, out.Images); err != nil {
		out.Notes = []string{fmt.Sprintf(notAdded, err)}
	}
	return out, nil
}

func (s *Service) teachTool(
	ctx context.Context,
	r *inspection.Recipe,
	req NewProduct,
	files inspection.Frame,
) (out TaughtProduct, err error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return out, err
	}
	defer done()
	if err := validate(req); err != nil {
		return out, err
	}
	if err := s.checkTeachable(r, req.Name); err != nil {
		return out, err
	}
	task, err := s.toolTask(r, req)
	if err != nil {
		return out, err
	}
	frames, images, err := s.samples(ctx, req, files)
	if err != nil {
		return out, err
	}
	addSamples(&task, frames)
	if len(task.New) == 0 {
		return out, fmt.Errorf("%w: the images give 0 crops: give images of a view that the tool's regions are in",
			inspection.ErrInvalid)
	}
	if err := teach.CheckCrops(len(frames), len(task.New)); err != nil {
		return out, err
	}
	trained, err := s.trainFirst(ctx, task, images)
	if err != nil {
		return out, err
	}
	if out = taughtProduct(req, trained); req.DryRun {
		return out, nil
	}
	out.Model, err = s.install(ctx, inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Peer:   req.Peer,
		Reason: fmt.Sprintf("taught for recipe %s from %d images", r.Name, len(frames)),
	}, trained)
	return out, err
}

// checkTeachable refuses a model that was trained elsewhere, or whose new version would judge another product too.
func (s *Service) checkTeachable(r *inspection.Recipe, name string) error {
	const remedy = "give the model a new name in this recipe"
	if r.Tiling != (inspection.Tiling{}) {
		return refusal("the recipe cuts frames into tiles: teach from tiles, with 'assayd teach'")
	}
	if m, err := s.deps.Models.Get(name, ""); err == nil && len(m.TrainingImages()) == 0 {
		return refusal("model %s was not made by teaching: %s", name, remedy)
	}
	for _, other := range s.deps.Catalog.Recipes() {
		if other.Recipe.Name != r.Name && slices.Contains(other.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			return refusal("recipe %s uses model %s too: %s", other.Recipe.Name, name, remedy)
		}
	}
	return nil
}

// toolTask returns a task without its examples.
func (s *Service) toolTask(r *inspection.Recipe, req NewProduct) (t worker.TrainTask, err error) {
	if t, err = s.firstTask(req); err != nil {
		return t, err
	}
	t.For = r
	t.Recipes = map[string]*inspection.Recipe{r.Name: r}
	if active, err := s.deps.Models.Get(req.Name, ""); err == nil && req.choosesGrade() {
		if err := inherit(&t, active, req); err != nil {
			return t, err
		}
	}
	// What differs from part to part would raise the threshold, so the model is blind where the recipe calls nothing.
	if size, ok := r.SizeOf(""); ok && len(r.Tools) == 0 && r.Reference.Align == inspection.AlignNone {
		t.Base.Ignore = models.CornersOf(teach.BlindBoxes(r, size))
	}
	return t, nil
}

// inherit gives a task the backbone that the active version contains. Without a cycle time or bad parts to choose by, the
// model also stays as accurate and as fast as it was.
func inherit(t *worker.TrainTask, active *models.Model, req NewProduct) error {
	files, err := active.Contents()
	if err != nil {
		return err
	}
	grade := taught.GradeOf(files[models.GraphFile])
	if grade == taught.Fine {
		t.Backbone = files[models.GraphFile]
	}
	if req.CycleTime != 0 || len(req.Labels) > 0 {
		return nil
	}
	t.Grade = grade
	if in := active.Manifest.Inputs[0]; len(t.For.Tools) == 0 { // a tool's size follows its regions
		t.Side = min(max(int(math.Sqrt(float64(in.Width*in.Height))), taught.MinSide), taught.MaxSide)
	}
	return nil
}

// regionsOf names the regions of a view that a model checks. A recipe without tools has one, without a name.
func regionsOf(r *inspection.Recipe, model, view string) (names []string) {
	if len(r.Tools) == 0 {
		return []string{""}
	}
	for _, g := range r.ToolRegions(view) {
		if r.Tools[g.Tool].Model.Name == model {
			names = append(names, g.Name)
		}
	}
	return names
}
