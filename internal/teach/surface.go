package teach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/quality/testset"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/internal/teach/worker"
	"github.com/assay-vision/assay/models"
)

// surface is the modelKind and the objectRules of a recipe's model for surface defects.
type surface struct{}

func (surface) check(s *Service, r *inspection.Recipe, req Request) error {
	return s.checkTeachable(r, req.Name, isTaughtSurface)
}

// inherit keeps the use of colour, the grade and the input size. A request for another grade does not inherit the size,
// because each grade has its own default size.
func (surface) inherit(s *Service, r *inspection.Recipe, req *Request) error {
	if active, err := s.deps.Models.Get(req.Name, ""); err == nil {
		req.Colour = cmp.Or(req.Colour, active.Manifest.Training.Colour)
	}
	base := s.inheritedFrom(*req)
	if base == nil {
		return nil
	}
	if isSame, err := req.inheritGrade(base); !isSame {
		return err
	}
	req.Side = cmp.Or(req.Side, base.Manifest.Training.Side)
	// In a recipe with tools, a size that nobody has stated follows the regions, which may have been resized.
	if in := base.Manifest.Inputs[0]; req.Side == 0 && len(r.Tools) == 0 {
		req.Side = min(max(int(math.Sqrt(float64(in.Width*in.Height))), graph.MinSide), graph.MaxSide)
	}
	return nil
}

func (surface) chooseImages(
	r *inspection.Recipe,
	req Request,
	candidates []inspection.TestItem,
) (chosen []inspection.TestItem, notes []string) {
	c := req.choice
	leftOut := omissions{}
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(it inspection.TestItem) bool {
		why := c.exclusion(it)
		if why == "" {
			why = c.admit(it, r, req.Name)
		}
		if why != "" {
			leftOut.add(why, cmp.Or(it.File, it.Serial, it.ID))
		}
		return why != ""
	})
	chosen, notes = c.chooseTeaching(candidates, r, req.Name)
	return chosen, slices.Concat(leftOut.notes(), notes)
}

// checkEnough does not count false calls, because the threshold must not depend on them alone.
func (surface) checkEnough(req Request) error {
	ordinary := 0
	for _, it := range req.items {
		if req.choice.groupOf(it) == chosenGood {
			ordinary++
		}
	}
	if ordinary < minNewImages {
		return refusal("the collection has %d whole images of ordinary good parts for teaching: "+
			"add at least %d, and 20 or more if you can", ordinary, minNewImages)
	}
	return nil
}

func (k surface) train(
	ctx context.Context,
	s *Service,
	r *inspection.Recipe,
	req Request,
) (out Taught, trained worker.Trained, _ error) {
	task, err := s.toolTask(r, req)
	if err != nil {
		return out, trained, err
	}
	if task.Unbinned, err = s.mustStayUnbinned(ctx, r, req.Name); err != nil {
		return out, trained, err
	}
	task.SkipsFrames = req.Base != nil
	// Hide the recipe's excluded regions from the model, because variation in them would raise the threshold.
	if size, ok := r.SizeOf(""); ok && len(r.Tools) == 0 && r.Reference.Align == inspection.AlignNone {
		task.Ignore = train.BlindBoxes(r, size)
	}
	images := s.addExamples(&task, req)
	objects, err := s.splitIntoObjects(ctx, k, &task, req, images)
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
	crop := fitCrops(k, &task, req)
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
	out.Objects = measureObjects(task, crop, func(i int) bool { return trained.Screened[i].Learned })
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

// mustStayUnbinned reports whether the next version of a model must keep its full resolution. Speed is not worth the
// loss of a known defect, whose reduced image could not test a model with other sampling.
func (s *Service) mustStayUnbinned(ctx context.Context, r *inspection.Recipe, model string) (bool, error) {
	active, err := s.deps.Models.Get(model, "")
	if isUnbinned := err == nil && active.Manifest.Inputs[0].Decode != models.DecodeBinned; !isUnbinned {
		return false, nil
	}
	_, items, err := s.deps.TestSets.Items(ctx, r.Name)
	return slices.ContainsFunc(items, func(it inspection.TestItem) bool {
		return it.Image.Format == inspection.FormatReduced && it.Kind.Truth() == inspection.TruthDefective
	}), err
}

func (surface) isBad(e worker.Example) bool { return e.Origin.Defective() }

func (surface) isTypical(e worker.Example) bool { return !e.Origin.Defective() && !e.Origin.Added }

// maxArea lets none of a detector's objects count as a clump, because they have no outline and thus the area 0.
func (surface) maxArea(areas []float64) float64 {
	if len(areas) == 0 {
		return math.Inf(1)
	}
	return clumpArea * vision.Median(areas)
}

// wantedObjects takes all objects of a good image, except that an operator who has cleared a false call vouches only
// for that object.
func (surface) wantedObjects(c *objectChoice, whole worker.Example, boxes []inspection.Box) func(int) bool {
	it := c.req.items[whole.Image]
	_, isDecision := c.req.choice.decisions[it.ID]
	if !isDecision || len(it.Decided.Cleared) == 0 && it.Kind == inspection.TestGood {
		return func(int) bool { return true }
	}
	isCleared := map[int]bool{}
	for _, place := range c.req.choice.clearedObjects(it, whole.Region) {
		isCleared[testset.ObjectAt(boxes, place)] = true
	}
	if delete(isCleared, -1); len(isCleared) == 0 && it.Kind.Truth() == inspection.TruthGood {
		c.leaveOutImage(whole, "the decision concerns no object that the finder sees")
	}
	return func(i int) bool { return isCleared[i] }
}
