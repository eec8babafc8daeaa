package learn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/learn/worker"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// TeachTool trains the model req.Name from scratch, on the image regions that recipe r gives to that model. The recipe
// need not be saved yet. Every uploaded image is treated as having files.View and files.Reference. The new model
// version is stored but not activated.
//
// Errors wrap inspection.ErrInvalid or ErrRefused. For example, TeachTool refuses to train a model that was imported,
// or that another recipe also uses.
func (s *Service) TeachTool(
	ctx context.Context,
	r *inspection.Recipe,
	req NewProduct,
	files inspection.Frame,
) (TaughtProduct, error) {
	var leftOut []string
	if req.FromCollection {
		var err error
		if leftOut, err = s.withCollection(ctx, r, &req); err != nil {
			return TaughtProduct{}, err
		}
	}
	// Key the job on just the recipe settings that affect training. The console may repeat the request after changing
	// only the time budget, and should then get the same job instead of a new training run.
	settings := []any{
		r.Name, r.Reference, r.Regions, r.Image.Size, r.PxPerMM, r.ReviewShare, teach.RunsPerPart(r),
		regionsOf(r, req.Name, files.View), files.View, files.Reference, classesOf(r, req.Name), req.Classes,
	}
	out, err := s.jobs.do(ctx, req, settings, func(ctx context.Context) (TaughtProduct, error) {
		return s.teachTool(ctx, r, req, files)
	})
	if errors.Is(err, inspection.ErrInvalid) && len(leftOut) > 0 { // The omissions may be why images are lacking.
		return out, fmt.Errorf("%w. %s", err, strings.Join(leftOut, ". "))
	}
	out.Notes = append(out.Notes, leftOut...)
	if err == nil && !req.DryRun {
		err = s.addThresholds(ctx, r, &out)
	}
	if err != nil || !req.AddToTestSet || req.DryRun {
		return out, err
	}
	notes, err := s.addToTestSet(ctx, r.Name, req, files, out.Images)
	if err != nil {
		notes = []string{fmt.Sprintf(notAdded, err)}
	}
	out.Notes = append(out.Notes, notes...)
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
	task, err := s.toolTask(ctx, r, req)
	if err != nil {
		return out, err
	}
	train := s.trainSurface
	if task.Classes != nil {
		train = s.trainClassifier
	}
	out, trained, err := train(ctx, task, req, files)
	if err != nil || req.DryRun {
		return out, err
	}
	images := len(req.Files) + len(req.Results) + len(req.items)
	out.Model, err = s.install(ctx, inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Peer:   req.Peer,
		Reason: fmt.Sprintf("taught for recipe %s from %d images", r.Name, images),
	}, trained)
	return out, err
}

// addToolSamples adds an example to the task for each of the model's regions in the request's images. It returns the
// same as the method samples.
func (s *Service) addToolSamples(
	ctx context.Context,
	task *worker.TrainTask,
	req NewProduct,
	files inspection.Frame,
) ([]frame, worker.Source, error) {
	frames, images, err := s.samples(ctx, req, files)
	if err == nil {
		_, err = s.markReserved(ctx, frames, task.For.Name)
	}
	if err != nil {
		return nil, nil, err
	}
	addSamples(task, frames)
	if len(task.New) == 0 {
		err = fmt.Errorf("%w: the images give 0 crops: give images of a view that the tool's regions are in, "+
			"and that are not reserved for testing", inspection.ErrInvalid)
	}
	return frames, images, err
}

// trainSurface is the part of teachTool that is special to a model for surface defects.
func (s *Service) trainSurface(
	ctx context.Context,
	task worker.TrainTask,
	req NewProduct,
	files inspection.Frame,
) (out TaughtProduct, trained worker.Trained, _ error) {
	if req.Classes != nil {
		return out, trained, fmt.Errorf("%w: model %s is no classifier: give labels instead of classes",
			inspection.ErrInvalid, req.Name)
	}
	frames, images, err := s.addToolSamples(ctx, &task, req, files)
	if err = cmp.Or(err, teach.CheckCrops(len(frames), len(task.New))); err != nil {
		return out, trained, err
	}
	if trained, err = s.trainFirst(ctx, task, images); err != nil {
		return out, trained, err
	}
	out = taughtProduct(req, trained)
	out.Notes = notesOnSamples(req, frames, out.Images)
	return out, trained, nil
}

// notesOnSamples names the images that are reserved for testing, and those of the collection that training left out.
func notesOnSamples(req NewProduct, frames []frame, screened []worker.ScreenedImage) (notes []string) {
	var reserved, unfit []string
	for i, f := range frames {
		if f.reserved {
			reserved = append(reserved, string(f.ID))
		} else if i >= len(req.Files)+len(req.Results) && !joinsTestSet(screened, i) {
			unfit = append(unfit, string(f.ID))
		}
	}
	if len(reserved) > 0 {
		notes = append(notes, notTaught("the image is reserved for testing", reserved))
	}
	if len(unfit) > 0 {
		notes = append(notes, notTaught("the image is unusable or unlike the others, or its defect has no box", unfit))
	}
	return notes
}

// checkTeachable returns an error if the recipe uses tiles, if the model was trained outside Assay, or if another
// recipe also uses the model.
func (s *Service) checkTeachable(r *inspection.Recipe, name string) error {
	const remedy = "give the model a new name in this recipe"
	if r.Tiling != (inspection.Tiling{}) {
		return refusal("the recipe cuts frames into tiles: teach from tiles, with 'assayd teach'")
	}
	if m, err := s.deps.Models.Get(name, ""); err == nil && len(m.TrainingImages()) == 0 {
		return refusal("model %s was not made by teaching: %s", name, remedy)
	} else if err == nil && m.Manifest.Sorts() != (classesOf(r, name) != nil) {
		return refusal("model %s was taught for another kind of check: %s", name, remedy)
	}
	for _, other := range s.deps.Catalog.Recipes() {
		if other.Recipe.Name != r.Name && slices.Contains(other.Recipe.Models(), inspection.ModelSelector{Name: name}) {
			return refusal("recipe %s uses model %s too: %s", other.Recipe.Name, name, remedy)
		}
	}
	return nil
}

// toolTask returns the training task for a recipe's model. The caller adds the examples.
func (s *Service) toolTask(ctx context.Context, r *inspection.Recipe, req NewProduct) (t worker.TrainTask, err error) {
	if t, err = s.firstTask(req); err != nil {
		return t, err
	}
	t.For = r
	t.Recipes = map[string]*inspection.Recipe{r.Name: r}
	if t.Classes = classesOf(r, req.Name); t.Classes != nil {
		return t, nil // A classifier inherits nothing, because cross-validation chooses its settings each time.
	}
	if t.Unbinned, err = s.mustStayUnbinned(ctx, r, req.Name); err != nil {
		return t, err
	}
	active, err := s.deps.Models.Get(req.Name, "")
	if err == nil && req.IgnoreColour == nil {
		t.Colour = cmp.Or(active.Manifest.Training.Colour, t.Colour)
	}
	if err == nil && req.choosesGrade() {
		if err := inherit(&t, active, req); err != nil {
			return t, err
		}
	}
	// Hide the recipe's excluded regions from the model, because variation in them would raise the threshold.
	if size, ok := r.SizeOf(""); ok && len(r.Tools) == 0 && r.Reference.Align == inspection.AlignNone {
		t.Base.Ignore = models.CornersOf(teach.BlindBoxes(r, size))
	}
	return t, nil
}

// inherit makes t reuse the active model's backbone, grade and input size. If req has a cycle time or labels, only the
// backbone is reused, because training can then choose a better grade and size.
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
	// Reuse the active version's input size if the model inspects whole frames. In a recipe with tools, the input size
	// is derived from the tools' regions instead.
	if in := active.Manifest.Inputs[0]; len(t.For.Tools) == 0 {
		t.Side = min(max(int(math.Sqrt(float64(in.Width*in.Height))), taught.MinSide), taught.MaxSide)
	}
	return nil
}

// regionsOf returns the names of the regions that a model inspects in a view. If the recipe runs its model on the whole
// frame, the result is a single "".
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
