package worker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/internal/teach/train"
	"github.com/assay-vision/assay/models"
)

// TrainTask is a request to train a model version.
type TrainTask struct {
	train.Options
	New []Example
	// Parts says which physical part each image shows, so that cross-validation keeps a part's images together. The key
	// is Frame.Key.
	Parts    map[string]string
	Backbone []byte // Backbone is the pretrained network for a grade that needs one.

	Recipes map[string]*inspection.Recipe // the recipes that define how frames are cropped, by name
	// AsksChooser is true if a Chooser picks the threshold. ForChooser lists further frames to score for it.
	AsksChooser bool
	ForChooser  []Frame

	Model string // the model's name
	// Unbinned is as in train.Request.
	Unbinned   bool
	OnProgress func(Progress) // may be nil
	// For is the recipe that will use the model. It must also be listed in Recipes. If For is nil, the worker decides
	// by itself how to locate and crop the parts.
	For *inspection.Recipe
	// Classes is set to teach a classifier instead of a surface model. Origin.Class then names each example's class.
	Classes []inspection.SortClass
	// Detector is set to teach a detector. Boxes then has the objects of each image, in px of the frame.
	Detector inspection.DetectorUse
	Boxes    map[inspection.ResultID][]inspection.PartBox
	// Objects has an entry for each frame whose region stands for each object. The key is Frame.Key, without an object.
	Objects map[string]FoundObjects
	// ExtraRuns is the number of model runs that the objects of a typical part add to train.RunsPerPart.
	ExtraRuns int
	// SkipsFrames leaves Trained.Frames empty, which saves decoding each image once more.
	SkipsFrames bool

	cuts *cutState
	// placements records where each cropped image lies in its frame. It is keyed by Frame.Key.
	placements map[string]placement
}

// Frame identifies a recorded frame or an uploaded file, or one region of such an image. ID is the key with which a
// Source loads the image.
type Frame struct {
	ID                      inspection.ResultID
	Region                  string // Region is empty if the whole frame is meant.
	Recipe, View, Reference string
	// Object is the number of one of the region's FoundObjects, from 1. It is 0 if the whole region is meant.
	Object int
}

// Key identifies the frame, its region and its object.
func (f Frame) Key() string {
	switch {
	case f.Region == "":
		return string(f.ID)
	case f.Object > 0:
		return fmt.Sprintf("%s/%s#%d", f.ID, f.Region, f.Object)
	}
	return string(f.ID) + "/" + f.Region
}

// Example is a training image. Origin.Defects are in px of the frame.
type Example struct {
	Frame
	Origin models.TrainingImage
	Image  int // Image is the index of the original image in the user's request.
	// Selected is true for a bad part that an earlier model flagged. Such parts are a biased sample, so they may
	// overstate the new model's accuracy.
	Selected bool
}

// Draft contains the scores of a new model, from which its threshold is chosen. Images are named by Frame.Key.
type Draft struct {
	Validation train.Validation
	// Scores contains the model's raw scores, before any recipe rules. It covers the defective training images and the
	// frames in TrainTask.ForChooser. A region that stands for each object has the highest score of its objects,
	// and each object also has its own.
	Scores map[string]float64
}

// Chooser picks a new version's threshold from the scores in a Draft.
type Chooser func(Draft) float64

// Trained is the result of a TrainTask.
type Trained struct {
	Files    map[string][]byte
	Training models.Training // Training is a copy of the training section in the model's manifest.

	// Draft contains the scores that the Chooser has seen, rescaled so that the chosen threshold is 0.5.
	Draft Draft
	// Outliers lists the keys of the good images that were learned although they look unlike the others.
	Outliers []string

	// Screened contains the score and warnings of each image, in the order of TrainTask.New.
	Screened  []ScreenedImage
	Report    Report
	Hidden    float64 // Hidden is the fraction of the image that the model ignores, from 0 to 1.
	Alignment train.Alignment
	// Frames contains the measurements of the learned frames. Sizes is set for a new product, and has each size among its
	// images, even among those that were left out.
	Frames   []inspection.ImageFacts
	Sizes    []inspection.Size
	Sorted   Sorted   // Sorted is set for a classifier, together with Report.Choice.
	Detected Detected // Detected is set for a detector, together with Report.Choice.
}

// trainingSet contains the worker's bookkeeping for the images of a train.Request.
type trainingSet struct {
	origins map[string]models.TrainingImage
	good    []string // keys of the good images
	sizes   map[string]inspection.Size
	skipped map[string]string
	// guards contains the code of the locator's guard for each skipped image that the locator has refused.
	guards map[string]inspection.ProblemCode
	// lacksPixels is ScreenedImage.LacksPixels for each skipped image.
	lacksPixels map[string]bool
}

func newTrainingSet() trainingSet {
	return trainingSet{
		origins:     map[string]models.TrainingImage{},
		sizes:       map[string]inspection.Size{},
		skipped:     map[string]string{},
		guards:      map[string]inspection.ProblemCode{},
		lacksPixels: map[string]bool{},
	}
}

// addImages adds the images to req.
func (t *TrainTask) addImages(ctx context.Context, cfg train.Config, req *train.Request, images Source) trainingSet {
	set := newTrainingSet()
	var good []Example
	for _, e := range t.New {
		if set.origins[e.Key()] = e.Origin; !e.Origin.Defective() {
			good = append(good, e)
			set.good = append(set.good, e.Key())
		} else if im, boxes, err := t.cut(ctx, e, images); err != nil {
			set.skip(e.Key(), err)
		} else {
			req.Defects = append(req.Defects, train.DefectImage{
				Name:     e.Key(),
				Image:    im,
				Boxes:    boxes,
				Class:    e.Origin.Class,
				Part:     t.Parts[e.Key()],
				Selected: e.Selected,
				IsObject: e.Object > 0,
				Cell:     models.CellOf(t.regionOf(e.Frame)),
			})
		}
	}
	cut := func(_ int, e Example) (train.GoodImage, error) {
		im, _, err := t.cut(ctx, e, images)
		cell := models.CellOf(t.regionOf(e.Frame))
		return train.GoodImage{Name: e.Key(), Image: im, Part: t.Parts[e.Key()], Cell: cell, Added: e.Origin.Added}, err
	}
	req.Good = func(yield func(train.GoodImage, error) bool) {
		for g, err := range parallel.MapSeq(slices.All(good), cut) {
			if err == nil {
				var h imaging.Header
				h, err = imaging.ReadHeader(g.Image, cfg.Limits)
				set.sizes[g.Name] = inspection.Size{Width: h.Width, Height: h.Height}
			}
			if !yield(g, err) {
				return
			}
		}
	}
	return set
}

func (t *TrainTask) run(ctx context.Context, cfg train.Config, images Source, choose Chooser) (Trained, error) {
	out, err := t.train(ctx, cfg, images, choose)
	if err == nil && t.For != nil && !t.DryRun && !t.SkipsFrames {
		out.Frames, err = t.measureFrames(ctx, cfg, out, images)
	}
	return out, err
}

func (t *TrainTask) train(
	ctx context.Context,
	cfg train.Config,
	images Source,
	choose Chooser,
) (out Trained, err error) {
	req := train.Request{Options: t.Options, Backbone: t.Backbone, Unbinned: t.Unbinned}
	t.placements = map[string]placement{}
	t.cuts = &cutState{cache: cfg.Cache, cutters: map[string]*train.Cutter{}}
	defer t.cuts.close()
	if t.Classes != nil {
		return t.trainClassifier(ctx, cfg, images)
	}
	if t.Detector != "" {
		return t.trainDetector(ctx, cfg, images)
	}
	set := t.addImages(ctx, cfg, &req, images)
	req = t.completeRequest(req, set)
	if t.For != nil && len(t.For.Tools) == 0 {
		req.Turns = train.AlignmentOf(t.For).Turns
	}
	if out.Alignment, err = t.proposeAlignment(ctx, req, len(set.good)); err != nil {
		return out, err
	}
	m, err := out.Alignment.Train(ctx, cfg, req, slog.New(slog.DiscardHandler))
	if err != nil {
		return out, err
	}
	set.noteSkipped(m)
	if t.AsksChooser {
		if err := t.chooseThreshold(ctx, cfg, m, images, choose, &out); err != nil {
			return out, err
		}
	}
	if err := t.describe(cfg, m, req, set, &out); err != nil {
		return out, err
	}
	training := models.Training{Ignore: models.CornersOf(t.Ignore)}
	training.Background = models.BackgroundOf(out.Alignment.Reference)
	if t.For != nil {
		training.Background = models.BackgroundIn(t.For, t.Model)
	}
	if len(m.Frames) == 1 {
		training.FrameSize = []int{m.Frames[0].Width, m.Frames[0].Height}
	}
	if !t.DryRun {
		if out.Files, out.Training, err = m.Version(ctx, cfg, training, set.origins); err != nil {
			return out, fmt.Errorf("write the version: %w", err)
		}
		out.Training.Side = t.Side
	}
	return out, nil
}

// proposeAlignment decides whether a new product's parts should be located and cropped before inspection. Cropping is
// ruled out if the user has marked areas to ignore, because those areas have fixed positions in the frame.
func (t *TrainTask) proposeAlignment(ctx context.Context, req train.Request, images int) (train.Alignment, error) {
	// An outline hides only the background, so the parts may still lie at any angle inside it.
	isOutlined := len(t.Outline) > 0
	if t.For != nil || len(req.Ignore) > 0 && !isOutlined {
		return train.Alignment{}, nil
	}
	a, err := train.ProposeAlignment(ctx, req.Good, images, t.Align)
	if a.Locates() && isOutlined {
		return a.Whole(), err
	}
	return a, err
}

// chooseThreshold sets the threshold of model m to the value that choose returns. It stores the images'
// scores in out, rescaled so that the new threshold is 0.5.
func (t *TrainTask) chooseThreshold(
	ctx context.Context,
	cfg train.Config,
	m *train.Model,
	images Source,
	choose Chooser,
	out *Trained,
) error {
	scores := map[string]float64{}
	regionOf := map[string]string{}
	for _, e := range t.New {
		regionOf[e.Key()] = e.WholeRegion().Key()
	}
	for _, defect := range m.Defects {
		scores[defect.Name] = defect.Score
		scores[regionOf[defect.Name]] = max(scores[regionOf[defect.Name]], defect.Score)
	}
	if err := t.scoreForChooser(ctx, cfg, m, images, scores); err != nil {
		return fmt.Errorf("score the new version: %w", err)
	}
	if threshold := choose(Draft{m.Validation, scores}); threshold != train.ProposedScore {
		if err := m.Rethreshold(threshold); err != nil {
			return err
		}
		for key, score := range scores {
			scores[key] = graph.ScoreOf(score*(1-threshold), threshold*(1-score))
		}
	}
	out.Draft = Draft{m.Validation, scores}
	return nil
}

func (s trainingSet) noteSkipped(m *train.Model) {
	for _, skipped := range m.Skipped {
		s.skip(skipped.Name, skipped.Err)
	}
}

func (s trainingSet) skip(name string, why error) {
	s.skipped[name] = why.Error()
	s.guards[name] = inspection.GuardOf(why)
	s.lacksPixels[name] = errors.Is(why, inspection.ErrReduced)
}

// scoreForChooser runs m on each frame of t.ForChooser that is not yet in `scores`, and adds its score.
func (t *TrainTask) scoreForChooser(
	ctx context.Context, cfg train.Config, m *train.Model, images Source, scores map[string]float64,
) error {
	var frames []Frame
	for _, f := range t.ForChooser {
		if _, known := scores[f.Key()]; !known {
			frames = append(frames, t.cropsToScore(f)...)
		}
	}
	if len(frames) == 0 {
		return nil
	}
	all, err := m.Score(ctx, cfg, len(frames), func(i int) (inspection.Image, string, error) {
		im, _, err := t.cut(ctx, Example{Frame: frames[i]}, images)
		return im, models.CellOf(t.regionOf(frames[i])), err
	})
	for i, score := range all {
		if key := frames[i].WholeRegion().Key(); score != inspection.NoScore {
			scores[key] = max(scores[key], score)
			scores[frames[i].Key()] = max(scores[frames[i].Key()], score)
		}
	}
	return err
}
