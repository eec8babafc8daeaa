package train

import (
	"context"
	"fmt"
	"image"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// minImages is how many good images training needs.
const minImages = 3

// Config says how models are run. The zero value takes the defaults.
type Config struct {
	Runtime runtimes.Config // Runtime configures ONNX Runtime. This package always runs models on the CPU.
	Limits  imaging.Limits  // Limits restricts the size of the images in a model's self-test (golden set).
	// Cache keeps crops, features and other intermediate results for the next training. It may be nil. The model is the
	// same with and without it.
	Cache *diskcache.Cache
}

// GoodImage is an image of a good part.
type GoodImage struct {
	Name  string
	Image inspection.Image
	// Part optionally identifies the physical part. Cross-validation holds out all images of a part together, for
	// example all crops of one frame.
	Part string
	// Cell says which of Request.Cells the image shows, as named by models.CellOf. Leave it empty if there are no
	// cells.
	Cell string
	// Added is true if the image comes from an operator's decision. Such images are a biased sample, because operators
	// mostly see parts that a model has flagged.
	Added bool
}

// Request contains the images and options for Train. Training always starts from scratch, so to extend a model, pass
// its old images together with the new ones.
type Request struct {
	Options
	// Backbone is the pretrained network that the grades graph.Fine and graph.Multiscale need. Pass the result of
	// FindBackbone, or the model.onnx of an existing model of such a grade.
	Backbone []byte
	// Good yields the good images, with an error for each that cannot be read. Train iterates over it several times.
	Good    iter.Seq2[GoodImage, error]
	Defects []DefectImage
	// Cells names the grid cells into which a large region is divided, if any. Each cell is compared only with good
	// images of that same cell.
	Cells models.Cells
	// MaxSide is an upper limit, in pixels, on the default that is chosen when Side is 0. A MaxSide of 0 means no
	// limit.
	MaxSide int
	// Budget is the time that the model's recipe allows for a frame, or 0 if there is no recipe yet.
	Budget time.Duration
	// RunsPerPart is the number of model runs for each part, one per view and region. It includes the runs of the
	// recipe's other models. Zero means 1. Together, these runs may use half of CycleTime. Each run can cause a false
	// call, so they also split ReviewShare.
	RunsPerPart int
	// Unbinned keeps a new model from getting models.DecodeBinned.
	Unbinned bool
	// Turns is the number of angles at which each good image is used for training. Use more than 1 for parts whose
	// orientation cannot be determined. The model then stores and searches up to four times as many image patches.
	Turns int
	// Progress, if not nil, is called after each image's features have been extracted. The last call has done == total.
	Progress func(done, total int)
}

// ColourUseFor returns Options.Colour for a state of the switch "Ignore colour".
func ColourUseFor(ignore bool) models.ColourUse {
	if ignore {
		return models.ColourIgnored
	}
	return models.ColourCompared
}

func (r Request) runs() int { return max(r.RunsPerPart, 1) }

// validate checks the request. It also returns the network parsed from r.Backbone, or nil if training will not use that
// network.
func (r Request) validate(cache *diskcache.Cache) (dino *graph.DINO, err error) {
	switch {
	case r.Side != 0 && (r.Side < graph.MinSide || r.Side > graph.MaxSide):
		err = fmt.Errorf("%w: an input size of %d px: want %d to %d",
			inspection.ErrInvalid, r.Side, graph.MinSide, graph.MaxSide)
	case !(r.ReviewShare >= 0 && r.ReviewShare <= MaxReviewShare):
		err = fmt.Errorf("%w: a review share of %g %%: want at most %g %%",
			inspection.ErrInvalid, 100*r.ReviewShare, 100*MaxReviewShare)
	case r.CycleTime != 0 && (r.CycleTime < time.Millisecond || r.CycleTime > time.Hour):
		err = fmt.Errorf("%w: a cycle time of %s: want 1ms to 1h", inspection.ErrInvalid, r.CycleTime)
	case r.Grade.NeedsDINO(), r.chooses() && r.Backbone != nil:
		if dino, err = graph.ReadCachedDINO(r.Backbone, cache); err != nil {
			err = fmt.Errorf("the backbone of grade fine: %w; `make fine` writes %s", err, BackboneFile)
		}
	case r.Grade != "" && r.Grade != graph.Standard:
		err = fmt.Errorf("%w: grade %q: want standard, fine or multiscale", inspection.ErrInvalid, r.Grade)
	}
	return dino, err
}

// Model is a trained anomaly model with its training report.
type Model struct {
	Graph []byte // Graph is the content of the file model.onnx.
	// Int8Graph is a quantised copy of Graph that runs faster on CPUs. It is nil if it was too inaccurate: either
	// Int8Deviation exceeded MaxInt8Deviation, or the graph failed the golden set in Model.Version.
	Int8Graph []byte
	// Int8Deviation is the root mean square difference between the scores of Graph and Int8Graph on the bad
	// training images and a sample of the good ones.
	Int8Deviation float64
	Manifest      []byte // Manifest is the content of the file model.yaml.
	Decode        models.Decode
	Grade         graph.Grade
	Size          graph.Size
	Colour        models.ColourUse
	// Threshold is the raw anomaly value (distance) that the model reports as a score of 0.5.
	Threshold float64
	// Frames lists the sizes of the training images, most common first.
	Frames  []inspection.Size
	Images  []ScoredImage   // the good images that could be decoded
	Defects []LearnedDefect // Defects lists the images of bad parts that were used in training.
	Skipped []SkippedImage  // the images that could not be used
	// PixelSize is the factor by which a typical good image is downscaled for the model. For example, it is 4 if 1024
	// pixels become 256. If the two axes differ, the larger factor is used.
	PixelSize float64
	// Choice records how Grade and Size were chosen. It has no timings if the request set DryRun together with
	// Grade or Side.
	Choice Choice
	// Validation contains the results of cross-validation.
	Validation Validation
	// Rise is set if the threshold is notably higher because each part has many regions.
	Rise ThresholdRise
	// Classes lists the defect classes that the model can recognise, sorted. Any other defect is reported as "anomaly".
	Classes []string
	// Hidden is the fraction of the images that is masked by Options.Ignore. It is measured both by area and by the
	// amount of edge detail, and the larger value is used.
	Hidden float64

	// facts maps the name of each good training image to its size, brightness and other properties.
	facts       map[string]inspection.ImageFacts
	cells       models.Cells
	float, int8 graphSource
	turns       int

	region string // region names the recipe's region if the model was taught with Alignment.Box.
}

// ScoredImage is a good training image with its anomaly score from cross-validation.
type ScoredImage struct {
	Name  string
	Score float64 // Score is from 0 to 1. At 0.5 or more, the model would wrongly flag this good image.
	// Excluded is true if the image is an outlier and was left out of training. It may show a defect, which the model
	// would otherwise learn to accept.
	Excluded bool
	// KeptOutlier is true if the image is unlike most others, but was used for training anyway.
	KeptOutlier bool
	Added       bool         // Added is as in GoodImage.
	Resized     *image.NRGBA // Resized is the image, scaled to the model's input size.
	part        string
	heat        []float64  // heat contains the anomaly score of each image patch, row by row.
	size        graph.Size // size describes those patches.
	// cut says where the image was cropped from its frame. It is nil if the part was not located and cropped.
	cut *cut
}

// SkippedImage is an image that could not be used for training.
type SkippedImage struct {
	Name string
	Err  error
}

// HeatAt returns the anomaly score at pixel (x, y) of p.Resized.
func (p ScoredImage) HeatAt(x, y int) float64 { return p.heat[p.size.PatchAt(x, y)] }

// Train builds an anomaly detection model (PatchCore) from at least 3 good images of one product and view. Outliers are
// excluded, unless they have GoodImage.Added set: a false call is unusual by its nature.
// Given at least MinDefects bad parts, Train also fits and cross-validates a defect head. See Threshold for how the
// threshold is chosen.
// Train uses all cores. For a given Grade and Side, it gives the same model on any number of cores. Errors wrap
// inspection.ErrInvalid or ErrUnavailable, or come from ctx.
func Train(ctx context.Context, cfg Config, req Request, log *slog.Logger) (*Model, error) {
	dino, err := req.validate(cfg.Cache)
	if err != nil {
		return nil, err
	}
	rt, err := runtimes.New(cfg.Runtime, log)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rt.Close() }()
	survey, err := surveyImages(ctx, req)
	if err != nil {
		return nil, err
	}
	backbones := map[graph.Grade]*graph.DINO{graph.Fine: dino, graph.Multiscale: dino}
	isTimed := req.chooses() || !req.DryRun
	// The time is that of all patches, because learning may later add a defect head, which needs them all.
	timeOf := func(m *Model, inInt8 bool) (time.Duration, error) {
		e := graph.Extractor{Size: m.Size, DINO: backbones[m.Grade], Int8: inInt8}
		e.Colour = m.Colour == models.ColourCompared
		return runTime(ctx, rt, e, req.Turns)
	}
	untrained := func(grade graph.Grade, side int) *Model {
		m := &Model{Grade: grade, Colour: req.Colour, cells: req.Cells}
		m.chooseInput(survey, side)
		return m
	}
	plan := func(grade graph.Grade, side int) (*Model, time.Duration, error) {
		m := untrained(grade, side)
		if !isTimed || len(m.Frames) == 0 {
			return m, 0, nil
		}
		took, err := timeOf(m, true)
		return m, took, err
	}
	m, err := req.choose(plan)
	if err != nil {
		return nil, err
	}
	m.Choice.Multiscale = req.multiscaleCost(m, untrained, func(m *Model) float64 {
		return multiplications(graph.Extractor{Size: m.Size, DINO: dino}, req.Turns)
	})
	if err := m.train(ctx, rt, cfg.Cache, req, backbones[m.Grade]); err != nil {
		return nil, err
	}
	// Without an int8 graph, a node runs the slower float graph, so the budget must allow for that one.
	if m.Int8Graph == nil && !req.DryRun && m.Choice.PartTime > 0 {
		took, err := timeOf(m, false)
		if err != nil {
			return nil, err
		}
		if m.Choice = req.timed(m.Choice, took); m.Grade == graph.Multiscale {
			req.setMultiscaleTime(m.Choice.Multiscale, m.Choice.PartTime)
		}
	}
	return m, nil
}

// train loads the images and fits the model. chooseInput must have been called first.
func (m *Model) train(
	ctx context.Context, rt *runtimes.Runtime, cache *diskcache.Cache, req Request, dino *graph.DINO,
) error {
	set, err := m.load(ctx, req)
	if err != nil {
		return err
	}
	if n := len(set.names); n < minImages {
		return fmt.Errorf("%w: %d different good images: give at least %d, better 20 or more%s",
			inspection.ErrInvalid, n, minImages, m.skipReasons())
	}
	e := graph.Extractor{Size: m.Size, DINO: dino, Cells: m.cells, Labelled: len(m.Defects) >= MinDefects}
	e.Selects = dino != nil && !e.Labelled
	if e.Mask, err = m.mask(req); err != nil {
		return err
	}
	if m.Colour == models.ColourCompared && !slices.ContainsFunc(set.images, graph.HasColour) {
		m.Colour = ""
	}
	e.Colour = m.Colour == models.ColourCompared
	m.float.extractor = e
	m.turns = req.Turns
	t := &trainer{
		rt:          rt,
		cache:       cache,
		extractor:   e.Scales()[0],
		set:         set,
		defects:     m.Defects,
		statedShare: req.ReviewShare,
		runs:        req.runs(),
		turns:       turnsFor(req.Turns, len(set.images)),
	}
	if err := t.checkCells(graph.Indices(len(set.images))); err != nil {
		return err
	}
	t.numberParts(graph.Indices(len(set.images)))
	step := countSteps(ctx, len(e.Scales())*len(t.parts)+1, req.Progress)
	if t.maps, err = t.extract(ctx, t.extractor, step); err != nil {
		return err
	}
	if err := m.fit(ctx, t, req.DryRun, step); err != nil {
		return err
	}
	step()
	return nil
}

// fit removes outliers, trains on the remaining images, and fills in m's ONNX graphs, manifest and report. The
// trainer t has the features of the model's first scale.
func (m *Model) fit(ctx context.Context, t *trainer, floatOnly bool, step func()) error {
	excluded, outliers, err := t.screen(ctx)
	if err != nil {
		return err
	}
	good := falseIndices(excluded)
	t.groupDuplicates(ctx)
	scales, err := fitScales(ctx, t, m.float.extractor, good, step)
	if err != nil {
		return err
	}
	heldOut := scales.summarize(scales.ofOwnFold)
	m.Threshold = t.threshold(heldOut, nil, good)
	// Measure how much the number of regions raised the threshold. If the threshold is above capOf, it was chosen from
	// the defective images, so the regions are not the cause.
	if m.Threshold <= t.capOf(heldOut, nil, good) {
		m.Rise = t.thresholdRise(heldOut, good)
	}
	m.Classes = scales[0].scorer.Classes
	m.Validation = scales.validate(m.Threshold, good)
	m.facts = map[string]inspection.ImageFacts{}
	m.Hidden = t.extractor.Mask.HiddenFraction(pick(t.set.images, good))
	var lighting models.Lighting
	for i, resized := range t.set.images {
		// Score each image only with defect heads that were not trained on it. Normally that is the defect head of the
		// image's own fold. For an excluded outlier, it is all of them.
		distance, patches := scales.ofOwnFold(i)
		if excluded[i] {
			distance, patches = scales.ofAllFolds(i)
		}
		p := ScoredImage{
			Name:     t.set.names[i],
			Score:    graph.ScoreOf(distance, m.Threshold),
			Excluded: excluded[i],
			part:     t.set.parts[i],
			Resized:  resized,
			size:     m.Size,
		}
		for _, d := range patches {
			p.heat = append(p.heat, graph.ScoreOf(d, m.Threshold))
		}
		if !p.Excluded {
			p.KeptOutlier = outliers[i]
			p.Added = t.set.added[i]
			lighting.Include(t.set.colours[i])
			m.facts[p.Name] = t.set.facts[i]
		}
		m.Images = append(m.Images, p)
	}
	for k, i := range t.defective() {
		distance, patches := scales.ofAllFolds(i)
		m.Defects[k].Score = graph.ScoreOf(distance, m.Threshold)
		m.Defects[k].Guess = m.Size.PeakBox(patches, m.Defects[k].given)
		m.Defects[k].peak = m.Size.PeakBox(patches, inspection.Size{Width: 1, Height: 1})
	}
	m.Manifest = graph.WithLighting(m.float.extractor.Manifest(m.Decode, len(good), len(m.Defects), m.Classes),
		lighting.Brightness, lighting.RedToBlue)
	m.float.scorers = scales.scorers()
	if m.Graph, err = m.float.at(m.Threshold); err != nil || floatOnly {
		return err
	}
	return m.quantize(ctx, scales, good)
}

// Files returns the model's ONNX files and manifest, keyed by file name. Use Model.Version to get the training and
// self-test images as well.
func (m *Model) Files() map[string][]byte {
	files := map[string][]byte{models.GraphFile: m.Graph, models.ManifestFile: m.Manifest}
	if m.Int8Graph != nil {
		files[graph.Int8File] = m.Int8Graph
	}
	return files
}

// Facts returns the measurements of the learned images. It leaves out the excluded outliers, such as an empty fixture,
// so that they do not widen a recipe's image limits.
func (m *Model) Facts() []inspection.ImageFacts { return slices.Collect(maps.Values(m.facts)) }
