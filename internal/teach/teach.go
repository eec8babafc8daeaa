package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// Teach trains the model req.Name from scratch, on the images of a product's collection, and stores the new version
// without activating it. The model learns the regions that recipe r gives it, and r need not be saved yet. If r is nil,
// the product is new, and the result includes its first recipe.
//
// Errors wrap inspection.ErrInvalid, ErrExists or ErrRefused. For example, Teach refuses to train a model that was
// imported, or that another recipe also uses.
func (s *Service) Teach(ctx context.Context, r *inspection.Recipe, req Request) (none Taught, _ error) {
	isNew := r == nil
	trainModel, check := s.trainSurface, func() error { return s.checkTeachable(r, req.Name) }
	if isNew {
		r = &inspection.Recipe{Name: req.Name}
		trainModel, check = s.trainProduct, func() error { return s.checkNameFree(req.Name) }
	} else if classesOf(r, req.Name) != nil {
		if req.Decisions {
			return none, refusal("%s is a classifier, and an operator's decision names no class: "+
				"give the parts their classes in the collection, and teach again", req.Name)
		}
		trainModel = s.trainClassifier
	}
	if err := cmp.Or(validate(req), check()); err != nil {
		return none, err
	}
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	if err != nil {
		return none, err
	}
	items, notNamed, err := req.restrict(items)
	if err != nil {
		return none, err
	}
	leftOut, err := s.withCollection(ctx, r, &req, items, s.replacedVersions(req))
	if err != nil {
		return none, err
	}
	if err := req.checkEnough(r); err != nil {
		return none, withOmissions(err, leftOut)
	}
	req.items = inTeachingOrder(req.items)
	// Key the job on just the recipe settings that affect training. The console may repeat the request after changing
	// only the time budget, and should then get the same job instead of a new training run.
	settings := []any{
		isNew, r.Name, r.Reference, r.Regions, r.Image.Size, r.PxPerMM, r.ReviewShare, train.RunsPerPart(r),
		classesOf(r, req.Name),
	}
	if slices.ContainsFunc(r.Regions, func(g inspection.Region) bool { return g.Each != nil }) {
		settings = append(settings, r.Digest, req.Versions) // The finder's settings decide what is taught.
	}
	for _, it := range req.items {
		settings = append(settings, req.choice.regions(it, r, req.Name), it.Frame.View, it.Frame.Reference)
	}
	out, err := s.jobs.do(ctx, req, settings, func(ctx context.Context) (Taught, error) {
		return s.trainAndStore(ctx, r, req, trainModel)
	})
	if errors.Is(err, inspection.ErrInvalid) {
		return out, withOmissions(err, leftOut)
	}
	out.Notes = slices.Concat(out.Notes, leftOut, notNamed)
	if err != nil || req.DryRun || isNew {
		return out, err
	}
	if out.Model, err = s.acceptWarnings(ctx, req, out.Model); err != nil {
		return out, err
	}
	err = s.addThresholds(r, &out)
	return out, err
}

// withOmissions adds the notes on the images that were left out to an error, because they may explain why images are
// lacking.
func withOmissions(err error, notes []string) error {
	if len(notes) == 0 {
		return err
	}
	return fmt.Errorf("%w. %s", err, strings.Join(notes, ". "))
}

// replacedVersions returns the versions whose examples the new version must not drop silently. These are the one in
// production, and the one on which the request builds.
func (s *Service) replacedVersions(req Request) (versions []*models.Model) {
	if p, ok := s.product(req.Name); ok {
		versions = append(versions, p.model)
	}
	if req.Base != nil && (versions == nil || versions[0].Ref != req.Base.Ref) {
		versions = append(versions, req.Base)
	}
	return versions
}

// trainer trains one kind of model from req.items.
type trainer func(ctx context.Context, r *inspection.Recipe, req Request) (Taught, worker.Trained, error)

func (s *Service) trainAndStore(
	ctx context.Context,
	r *inspection.Recipe,
	req Request,
	trainModel trainer,
) (none Taught, _ error) {
	done, err := s.acquireTrainingSlot(ctx)
	if err != nil {
		return none, err
	}
	defer done()
	out, trained, err := trainModel(ctx, r, req)
	for _, it := range req.items {
		out.Items = append(out.Items, it.ID)
	}
	if err != nil || req.DryRun {
		return out, err
	}
	out.Report = new(trained.Report) // The copy keeps the cached job from holding on to the model's files.
	trained.Training.Outliers = out.Outliers
	trained.Training.MissedHeldOut = out.Comparison.GetMissedHeldOut()
	req.removeAccepted(&trained.Training)
	out.Model, err = s.install(ctx, inspection.Activation{
		Model:  req.Name,
		To:     s.deps.Versions.NextVersion(req.Name),
		By:     req.By,
		Reason: fmt.Sprintf("taught for recipe %s from %d images", r.Name, len(req.items)),
	}, trained)
	if err == nil && out.Comparison != nil {
		out.Comparison.InReview, err = s.sendToReview(ctx, r.Name, out.Model, out.suspects)
	}
	out.suspects = nil
	return out, err
}

// trainSurface is the part of Teach that is special to a recipe's model for surface defects.
func (s *Service) trainSurface(
	ctx context.Context,
	r *inspection.Recipe,
	req Request,
) (out Taught, trained worker.Trained, _ error) {
	task, err := s.toolTask(ctx, r, req)
	if err != nil {
		return out, trained, err
	}
	images := s.addExamples(&task, req)
	objects, err := s.splitIntoObjects(ctx, &task, req, images)
	if err != nil {
		return out, trained, err
	}
	leftOut := objects.leftOut
	if len(task.Objects) > 0 {
		why := fmt.Sprintf("a model takes at most %d crops", models.MaxTrainingImages)
		task.New = takeInTurns(task.New, models.MaxTrainingImages, func(worker.Example) string { return "" },
			func(e worker.Example) { leftOut.add(why, e.Key()) })
	}
	if err := train.CheckCrops(len(req.items), len(task.New)); err != nil {
		return out, trained, err
	}
	crop := fitCrops(&task, req)
	if p, ok := s.product(req.Name); ok && p.recipes[r.Name] != nil && !req.DryRun {
		out, trained, err = s.trainAndCompare(ctx, p, task, images, req)
	} else {
		trained, err = s.runTraining(ctx, task, images, nil)
	}
	if errors.Is(err, inspection.ErrInvalid) {
		err = withOmissions(err, leftOut.notes())
	}
	if err != nil {
		return out, trained, err
	}
	out.Objects = ObjectSizes{crop, longestGood(task, func(i int) bool { return trained.Screened[i].Learned })}
	out.Outliers = newOutliers(req, task.New, trained.Outliers)
	out.Images = trained.Screened
	for i := range out.Images { // No client can place the heatmap of a crop, and 1,500 of them would be large.
		out.Images[i].Heat = nil
		out.Images[i].HeatWidth = 0
	}
	for i, it := range req.items {
		if !isLearned(out.Images, i) && !objects.isExplained[i] {
			leftOut.add(whyNotLearned(out.Images, i), it.Name())
		}
	}
	out.Notes = append(out.Notes, leftOut.notes()...)
	out.Images = slices.Concat(out.Images, objects.shown)
	slices.SortStableFunc(out.Images, func(a, b worker.ScreenedImage) int { return a.Image - b.Image })
	return out, trained, nil
}

// newOutliers returns the IDs of the decisions that were learned as good for the first time, although they are unlike
// most training images. Such an image may show an empty fixture that an operator has cleared by mistake. An outlier
// stays new until somebody accepts it, so that teaching again from a stopped version warns again.
func newOutliers(req Request, examples []worker.Example, outliers []string) (ids []string) {
	for _, e := range examples {
		it := req.items[e.Image]
		isNew := !hasAny(req.choice.learned, imageKeys(it)) || slices.Contains(req.choice.unaccepted, it.ID)
		if isNew && len(e.Origin.Operators) > 0 && slices.Contains(outliers, e.Key()) {
			ids = append(ids, it.ID)
		}
	}
	return slices.Compact(ids)
}

// isLearned reports whether training has used an image. A good image counts only with all its crops, because a crop
// that was left out may really show a defect or a missing part. Objects are separate parts, so one of them is enough.
func isLearned(screened []worker.ScreenedImage, index int) (learned bool) {
	for _, crop := range screened {
		if crop.Image != index {
			continue
		}
		if !crop.Learned && !crop.Defective && crop.Object == (inspection.Box{}) {
			return false
		}
		learned = learned || crop.Learned
	}
	return learned
}

// whyNotLearned explains why isLearned is false for an image.
func whyNotLearned(screened []worker.ScreenedImage, index int) string {
	lacksPixels := func(crop worker.ScreenedImage) bool { return crop.Image == index && crop.LacksPixels }
	if slices.ContainsFunc(screened, lacksPixels) {
		return "only a reduced image was kept, and it was made for another grade, size or region"
	}
	return "the image is unusable or unlike the others, or its defect has no box"
}

// checkTeachable returns an error if the recipe uses tiles, if the model was trained outside Assay, or if another
// recipe also uses the model.
func (s *Service) checkTeachable(r *inspection.Recipe, name string) error {
	const remedy = "give the model a new name in this recipe"
	if r.Tiling != (inspection.Tiling{}) {
		return refusal("the recipe cuts frames into tiles: remove `tiling`, and divide a region instead")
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
func (s *Service) toolTask(ctx context.Context, r *inspection.Recipe, req Request) (t worker.TrainTask, err error) {
	if t, err = s.newTask(req); err != nil {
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
	// The editor's attempts at a first version keep nothing, so that a longer cycle time can still give the grade fine.
	isFirstAttempt := err != nil && req.Unsaved
	if base := cmp.Or(req.Base, active); base != nil && !isFirstAttempt && !req.DryRun {
		if err := inherit(&t, base); err != nil {
			return t, err
		}
	}
	// Hide the recipe's excluded regions from the model, because variation in them would raise the threshold.
	if size, ok := r.SizeOf(""); ok && len(r.Tools) == 0 && r.Reference.Align == inspection.AlignNone {
		t.Ignore = train.BlindBoxes(r, size)
	}
	return t, nil
}

// inherit gives t the grade and the input size of the version that it replaces, unless the request has stated them. A
// request for another grade inherits nothing, because each grade has its own default size.
func inherit(t *worker.TrainTask, base *models.Model) error {
	files, err := base.Contents()
	if err != nil {
		return err
	}
	grade := graph.GradeOf(files[models.GraphFile])
	if t.Grade != "" && t.Grade != grade {
		return nil
	}
	if t.Grade == "" && grade.NeedsDINO() {
		t.Backbone = files[models.GraphFile]
	}
	t.Grade = grade
	t.Side = cmp.Or(t.Side, base.Manifest.Training.Side)
	// In a recipe with tools, a size that nobody has stated follows the regions, which may have been resized.
	if in := base.Manifest.Inputs[0]; t.Side == 0 && len(t.For.Tools) == 0 {
		t.Side = min(max(int(math.Sqrt(float64(in.Width*in.Height))), graph.MinSide), graph.MaxSide)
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
