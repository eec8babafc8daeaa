package worker

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/teach"
	"github.com/assay-vision/assay/internal/teach/taught"
	"github.com/assay-vision/assay/models"
)

// TrainTask is a request to train a new model, or to retrain an existing model version (the base).
type TrainTask struct {
	// BaseFiles contains the files of the model version to retrain, keyed by path. It is nil for a new model.
	BaseFiles map[string][]byte
	// Base says which of the old training images in BaseFiles to reuse, and which image areas to ignore.
	Base models.Training
	New  []Example
	// Parts says which physical part each image shows, so that cross-validation keeps a part's images together. The key
	// is Frame.Key for a new image, and the file name for an old one.
	Parts map[string]string
	// Grade selects the kind of model, such as "standard" or "fine". If it is empty, retraining keeps the model's
	// current grade, and for a new model teach.Train chooses one.
	Grade taught.Grade
	// Backbone is the pretrained network for a taught.Fine model. It may be nil if the previous version already
	// contains that network.
	Backbone []byte

	// These fields are for retraining an existing model.
	Recipes map[string]*inspection.Recipe // the recipes that define how frames are cropped, by name
	// ForChooser lists extra frames to score, as input for choosing the threshold.
	ForChooser []Frame

	// These fields apply to a model's first version.
	Model string // the model's name
	Side  int    // Side is the side length of the model's input, in pixels. 0 selects a default.
	// Colour says whether the model compares colours.
	Colour models.ColourUse
	// Unbinned is as in teach.Request.
	Unbinned bool
	// CycleTime is the time from one part to the next. It limits how slow the model may be.
	CycleTime time.Duration
	// ReviewShare is the fraction of good parts that may be sent to review. 0 selects a default.
	ReviewShare float64
	OnProgress  func(Progress) // may be nil
	ScreenOnly  bool           // only check the images, and return no model files
	// Outlined is true if Base.Ignore hides only the background outside an outline that the user drew. The parts may
	// still lie at any angle inside that outline.
	Outlined bool
	Align    teach.AlignOptions // Align says how a new product's parts are located.
	// For is the recipe that will use the model. It must also be listed in Recipes. If For is nil, the worker decides
	// by itself how to locate and crop the parts.
	For *inspection.Recipe
	// Classes is set to teach a classifier instead of a surface model. Origin.Class then names each example's class.
	Classes []inspection.SortClass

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
}

// Key identifies the frame and its region.
func (f Frame) Key() string {
	if f.Region == "" {
		return string(f.ID)
	}
	return string(f.ID) + "/" + f.Region
}

// Example is a new training image. Origin.Defects are in px of the frame.
type Example struct {
	Frame
	Origin models.TrainingImage

	// These fields apply only to a model's first version.
	Image int // Image is the index of the original image in the user's request.
	// Selected is true for a bad part that an earlier model flagged. Such parts are a biased sample, so they may
	// overstate the new model's accuracy.
	Selected bool
}

// Draft contains the scores of a retrained model, from which its threshold is chosen. Images have the same keys as in
// TrainTask.Parts.
type Draft struct {
	Validation teach.Validation
	Classes    []string
	// Scores contains the model's raw scores, before any recipe rules. It covers the defective training images and the
	// frames in TrainTask.ForChooser.
	Scores  map[string]float64
	Skipped map[string]string // Skipped maps each image that was left out of training to the reason.
}

// Chooser picks a new version's threshold from the scores in a Draft.
type Chooser func(Draft) float64

// Trained is the result of a TrainTask.
type Trained struct {
	Files    map[string][]byte
	Training models.Training // Training is a copy of the training section in the model's manifest.

	// These fields are set when an existing model was retrained.
	Draft     Draft   // Draft contains the retrained model's scores, rescaled so that the chosen threshold is 0.5.
	Threshold float64 // Threshold is the score that the Chooser picked, before rescaling.
	// Outliers lists the keys of new images that were used as good examples although they look unlike the others.
	Outliers []string

	// These fields are set for a model's first version.
	// Screened contains the score and warnings of each image, in the order of TrainTask.New.
	Screened  []ScreenedImage
	Report    Report
	Limits    inspection.ImageLimits
	Hidden    float64 // Hidden is the fraction of the image that the model ignores, from 0 to 1.
	Alignment teach.Alignment
	Sorted    Sorted // Sorted is set for a classifier, together with Report.Choice.
}

// request returns the training settings. A retrained model inherits them from its previous version.
func (t *TrainTask) request() (teach.Request, error) {
	req := teach.Request{
		Ignore:    models.Boxes(t.Base.Ignore),
		Frame:     t.Base.Frame(),
		Grade:     t.Grade,
		Backbone:  t.Backbone,
		Side:      t.Side,
		Colour:    t.Colour,
		Unbinned:  t.Unbinned,
		FloatOnly: t.ScreenOnly,
	}
	if graph := t.BaseFiles[models.GraphFile]; graph != nil {
		base, err := models.ParseManifest(models.ManifestFile, t.BaseFiles[models.ManifestFile])
		if err != nil {
			return req, err
		}
		for _, r := range t.Recipes {
			req.ReviewShare = max(req.ReviewShare, r.ReviewShare)
			req.RunsPerPart = max(req.RunsPerPart, teach.RunsPerPart(r))
		}
		req.Cells = base.Cells
		req.Turns = base.Training.Turns
		req.Colour = base.Training.Colour
		req.BaseDecode = base.Inputs[0].Decode
		req.Grade = cmp.Or(t.Grade, taught.GradeOf(graph))
		if t.Backbone == nil {
			req.Backbone = graph
		}
	}
	return req, nil
}

// trainingSet contains the worker's bookkeeping for the images of a teach.Request.
type trainingSet struct {
	origins map[string]models.TrainingImage
	good    []string // keys of the new good images
	sizes   map[string]inspection.Size
	skipped map[string]string
	// guards contains the code of the locator's guard for each skipped image that the locator has refused.
	guards map[string]inspection.ProblemCode
}

// addImages adds both the inherited and the new images to req.
func (t *TrainTask) addImages(ctx context.Context, cfg teach.Config, req *teach.Request, images Source) trainingSet {
	kept, defects, origins := teach.BaseImages(t.Base.Images, t.BaseFiles)
	set := trainingSet{
		origins: origins,
		sizes:   map[string]inspection.Size{},
		skipped: map[string]string{},
		guards:  map[string]inspection.ProblemCode{},
	}
	var good []Example
	for _, e := range t.New {
		if origins[e.Key()] = e.Origin; !e.Origin.Defective() {
			good = append(good, e)
			set.good = append(set.good, e.Key())
		} else if im, boxes, err := t.cut(ctx, e, images); err != nil {
			set.skip(e.Key(), err)
		} else {
			defects = append(defects, teach.DefectImage{
				Name:  e.Key(),
				Image: im,
				Boxes: boxes,
				Class: e.Origin.Class,
				Cell:  models.CellOf(t.regionOf(e.Frame)),
			})
		}
	}
	for _, d := range defects {
		d.Part = t.Parts[d.Name]
		req.Defects = append(req.Defects, d)
	}
	cut := func(_ int, e Example) (teach.GoodImage, error) {
		im, _, err := t.cut(ctx, e, images)
		cell := models.CellOf(t.regionOf(e.Frame))
		return teach.GoodImage{Name: e.Key(), Image: im, Part: t.Parts[e.Key()], Cell: cell, Added: e.Origin.Added}, err
	}
	req.Good = func(yield func(teach.GoodImage, error) bool) {
		for _, g := range kept {
			if g.Part = t.Parts[g.Name]; !yield(g, nil) {
				return
			}
		}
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

func (t *TrainTask) run(ctx context.Context, cfg teach.Config, images Source, choose Chooser) (out Trained, _ error) {
	req, err := t.request()
	if err != nil {
		return out, err
	}
	t.placements = map[string]placement{}
	t.cuts = &cutState{cache: cfg.Cache, cutters: map[string]*teach.Cutter{}}
	defer t.cuts.close()
	if t.Classes != nil {
		return t.trainClassifier(ctx, cfg, images)
	}
	set := t.addImages(ctx, cfg, &req, images)
	if t.BaseFiles == nil {
		req = t.firstRequest(req, set)
	}
	if t.For != nil && len(t.For.Tools) == 0 {
		req.Turns = teach.AlignmentOf(t.For).Turns
	}
	if out.Alignment, err = t.proposeAlignment(ctx, req, len(set.good)); err != nil {
		return out, err
	}
	m, err := out.Alignment.Train(ctx, cfg, req, slog.New(slog.DiscardHandler))
	if err != nil {
		return out, err
	}
	set.noteSkipped(m)
	training := models.Training{Ignore: t.Base.Ignore, FrameSize: t.Base.FrameSize, FoundHeldOut: t.Base.FoundHeldOut}
	if t.BaseFiles == nil {
		if err := t.describeFirst(cfg, m, req, set, &out); err != nil {
			return out, err
		}
		training.Background = models.BackgroundOf(out.Alignment.Reference)
		if t.For != nil {
			training.Background = models.BackgroundIn(t.For, t.Model)
		}
		if len(m.Frames) == 1 {
			training.FrameSize = []int{m.Frames[0].Width, m.Frames[0].Height}
		}
	} else if err := t.chooseThreshold(ctx, cfg, m, set, images, choose, &out); err != nil {
		return out, err
	}
	if !t.ScreenOnly {
		if out.Files, out.Training, err = m.Version(ctx, cfg, training, set.origins); err != nil {
			return out, fmt.Errorf("write the version: %w", err)
		}
	}
	return out, nil
}

// proposeAlignment decides whether a new product's parts should be located and cropped before inspection. Cropping is
// ruled out if the user has marked areas to ignore, because those areas have fixed positions in the frame.
func (t *TrainTask) proposeAlignment(ctx context.Context, req teach.Request, images int) (teach.Alignment, error) {
	if t.For != nil || t.BaseFiles != nil || len(req.Ignore) > 0 && !t.Outlined {
		return teach.Alignment{}, nil
	}
	a, err := teach.ProposeAlignment(ctx, req.Good, images, t.Align)
	if a.Locates() && t.Outlined {
		return a.Whole(), err
	}
	return a, err
}

// chooseThreshold sets the threshold of the retrained model m to the value that choose returns. It stores the images'
// scores in out, rescaled so that the new threshold is 0.5.
func (t *TrainTask) chooseThreshold(
	ctx context.Context,
	cfg teach.Config,
	m *teach.Model,
	set trainingSet,
	images Source,
	choose Chooser,
	out *Trained,
) error {
	d := draftOf(m, set)
	if err := t.scoreForChooser(ctx, cfg, m, images, d.Scores); err != nil {
		return fmt.Errorf("score the new version: %w", err)
	}
	if out.Threshold = choose(d); out.Threshold != teach.ProposedScore {
		if err := m.Rethreshold(out.Threshold); err != nil {
			return err
		}
	}
	out.Draft = draftOf(m, set)
	for key, score := range d.Scores {
		// Rethreshold has rescaled the model so that a score of out.Threshold becomes 0.5. Rescale the existing scores
		// to match.
		out.Draft.Scores[key] = taught.ScoreOf(score*(1-out.Threshold), out.Threshold*(1-score))
	}
	out.Outliers = keptOutliers(m)
	return nil
}

func (s trainingSet) noteSkipped(m *teach.Model) {
	for _, skipped := range m.Skipped {
		s.skip(skipped.Name, skipped.Err)
	}
}

func (s trainingSet) skip(name string, why error) {
	s.skipped[name] = why.Error()
	s.guards[name] = inspection.GuardOf(why)
}

func keptOutliers(m *teach.Model) (names []string) {
	for _, p := range m.Images {
		if p.KeptOutlier {
			names = append(names, p.Name)
		}
	}
	return names
}

func draftOf(m *teach.Model, set trainingSet) Draft {
	d := Draft{Validation: m.Validation, Classes: m.Classes, Scores: map[string]float64{}, Skipped: set.skipped}
	for _, defect := range m.Defects {
		d.Scores[defect.Name] = defect.Score
	}
	return d
}

// scoreForChooser runs m on each frame of t.ForChooser that is not yet in `scores`, and adds its score. It skips frames
// whose recipe uses tiling, because a model trained on tiles cannot score a whole frame.
func (t *TrainTask) scoreForChooser(
	ctx context.Context, cfg teach.Config, m *teach.Model, images Source, scores map[string]float64,
) error {
	frames := slices.DeleteFunc(slices.Clone(t.ForChooser), func(f Frame) bool {
		_, known := scores[f.Key()]
		r := t.Recipes[f.Recipe]
		return known || r == nil || r.Tiling != (inspection.Tiling{})
	})
	if len(frames) == 0 {
		return nil
	}
	all, err := m.Score(ctx, cfg, len(frames), func(i int) (inspection.Image, string, error) {
		im, _, err := t.cut(ctx, Example{Frame: frames[i]}, images)
		return im, models.CellOf(t.regionOf(frames[i])), err
	})
	for i, score := range all {
		if score != inspection.NoScore {
			scores[frames[i].Key()] = score
		}
	}
	return err
}
