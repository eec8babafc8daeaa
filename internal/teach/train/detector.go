package train

import (
	"context"
	"errors"
	"fmt"
	"image"
	"log/slog"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/ort"
	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inference/vision"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models"
)

// MaxDetectorImages is the most images, or crops of regions, from which a detector learns.
const MaxDetectorImages = 100

const (
	// minObjectPx is the side of the median object in the model's input, in px, below which many objects are missed.
	minObjectPx = 2 * graph.Stride
	// lowestDefectScore is the score below which a detector of defects gives no box. It is lower than for parts, so that
	// a recipe can trade false calls for fainter defects.
	lowestDefectScore = 0.1
	// stepsPerProgress is how many steps of training count as one step of progress.
	stepsPerProgress = 40
)

// DetectorExample is an image, or the crop of one region, in which every object has a box.
type DetectorExample struct {
	Name string // unique within a request
	Part string // Part identifies the physical part. All examples of a part are held out together.
	// Load returns the image, and the boxes in px of that image. It is called several times, and concurrently with the
	// Load of other examples. If its first call fails, the example is skipped.
	Load func() (inspection.Image, []inspection.PartBox, error)
}

// DetectorRequest contains the examples and options for TrainDetector.
type DetectorRequest struct {
	// Only Side and CycleTime apply to a detector. If Side is 0, the objects' size decides.
	Options
	Examples    []DetectorExample
	Use         inspection.DetectorUse
	RunsPerPart int                   // the number of model runs for each part; 0 means 1
	Progress    func(done, total int) // may be nil
}

// LearnedImage is an example that a detector has learned.
type LearnedImage struct {
	Name  string
	Boxes []inspection.PartBox // in px of the example
	// HeldOut is nil unless the example was held out.
	HeldOut *HeldOutBoxes

	source    DetectorExample
	size      inspection.Size
	thumbnail *image.NRGBA
}

// DetectorModel is a taught detector with the results of its test.
type DetectorModel struct {
	Images  []LearnedImage
	Skipped []SkippedImage
	Classes map[string]int // Classes has the number of boxes of each class.
	Choice  Choice
	// ObjectPx is the side of the median object in the model's input.
	ObjectPx float64
	// SameSize is true if all boxes have one size, as they do if a person has only clicked on the objects.
	SameSize bool
	// TooSlow is true if the model needs more than half of the request's cycle time.
	TooSlow bool

	filter   models.Interpolation
	manifest []byte
	graphs   map[string][]byte // graphs has the ONNX files, by their names.
	golden   *GoldenSet
}

// TooSmall reports whether the objects are so small in the model's input that many may be missed.
func (m *DetectorModel) TooSmall() bool { return m.ObjectPx < minObjectPx }

// TrainDetector teaches a detector (ADR 0196). If at least two parts have objects, it also trains a second head without
// about a quarter of the examples, and tests that head on them. It uses all cores, and gives the same model on any
// number of cores. An error about the request or its examples wraps inspection.ErrInvalid.
func TrainDetector(ctx context.Context, cfg Config, req DetectorRequest) (_ *DetectorModel, err error) {
	m := &DetectorModel{Classes: map[string]int{}}
	if err := m.readExamples(ctx, req.Examples); err != nil {
		return nil, err
	}
	if err := m.chooseInput(req.Side); err != nil {
		return nil, err
	}
	rt, err := runtimes.New(cfg.Runtime, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, rt.Close()) }()

	untrained := graph.Detector{
		Size:        m.Choice.Size,
		Classes:     slices.Sorted(maps.Keys(m.Classes)),
		LowestScore: inspection.DoubtfulScore,
	}
	if req.Use == inspection.DetectorDefects {
		untrained.LowestScore = lowestDefectScore
	}
	heldOut := m.chooseHeldOut()
	heads := 1 + min(len(heldOut), 1)
	step := countSteps(ctx, len(m.Images)+heads*graph.DetectorSteps/stepsPerProgress+1, req.Progress)
	views, err := m.extractViews(ctx, rt, untrained.Classes, step)
	if err != nil {
		return nil, err
	}
	detector, err := fitDetector(ctx, rt, untrained, slices.Concat(views...), step)
	if err != nil {
		return nil, err
	}
	runTime, err := m.buildGraphs(ctx, rt, detector)
	if err != nil {
		return nil, err
	}
	m.Choice.PartTime = runTime * time.Duration(max(req.RunsPerPart, 1))
	m.Choice.Budget = budgetFor(m.Choice.PartTime, req.CycleTime)
	m.TooSlow = req.CycleTime > 0 && 2*m.Choice.PartTime > req.CycleTime

	if len(heldOut) > 0 {
		for _, i := range heldOut {
			views[i] = nil
		}
		if detector, err = fitDetector(ctx, rt, untrained, slices.Concat(views...), step); err != nil {
			return nil, err
		}
		if err := m.test(ctx, rt, detector, heldOut); err != nil {
			return nil, err
		}
	}
	step()
	return m, nil
}

// readExamples fills m.Images and m.Classes. Unreadable examples go to m.Skipped.
func (m *DetectorModel) readExamples(ctx context.Context, examples []DetectorExample) error {
	read := func(_ int, x DetectorExample) (LearnedImage, error) {
		learned := LearnedImage{Name: x.Name, source: x}
		im, boxes, err := x.Load()
		if err != nil {
			return learned, err
		}
		// The image is decoded here too, so that a damaged file is skipped before it has a say in the input's size.
		l := loader{size: graph.SizeFor(1, graph.MinSide), allowsBlank: len(boxes) == 0}
		loaded, err := l.load(im, "")
		learned.size = inspection.Size{Width: loaded.facts.Width, Height: loaded.facts.Height}
		learned.Boxes = boxes
		if err == nil && isUnlit(loaded.facts) {
			err = blankError(loaded.facts)
		}
		return learned, err
	}
	for x, err := range parallel.MapSeq(slices.All(examples), read) {
		if ctx.Err() != nil || errors.Is(err, inspection.ErrUnavailable) {
			return errors.Join(ctx.Err(), err)
		}
		if err != nil {
			m.Skipped = append(m.Skipped, SkippedImage{x.Name, err})
			continue
		}
		m.Images = append(m.Images, x)
		for _, part := range x.Boxes {
			m.Classes[part.Class]++
		}
	}
	switch {
	case len(m.Classes) == 0:
		return fmt.Errorf("%w: no usable image has a box: draw a box around each object in at least one image%s",
			inspection.ErrInvalid, (&Model{Skipped: m.Skipped}).skipReasons())
	case len(m.Classes) > inspection.MaxDetectorClasses:
		return fmt.Errorf("%w: the boxes have %d classes: join classes until there are at most %d",
			inspection.ErrInvalid, len(m.Classes), inspection.MaxDetectorClasses)
	}
	return nil
}

// isUnlit reports whether an image is black all over. An empty belt may be plain, but a black image that was learned as
// background would let a failed lamp pass.
func isUnlit(f inspection.ImageFacts) bool {
	const darkest = 8
	return f.Mean < darkest && f.Contrast < minContrast
}

// chooseInput chooses the size of the model's input and the filter for resizing, and describes the objects' sizes.
func (m *DetectorModel) chooseInput(side int) error {
	const maxSide = 1440
	if side != 0 && (side < graph.MinSide || side > maxSide) {
		return fmt.Errorf("%w: an input size of %d px: want %d to %d for a detector",
			inspection.ErrInvalid, side, graph.MinSide, maxSide)
	}
	var ratios, heights, shares []float64
	var whole []inspection.Box
	for _, x := range m.Images {
		w, h := float64(x.size.Width), float64(x.size.Height)
		ratios = append(ratios, w/h)
		heights = append(heights, h)
		for _, part := range x.Boxes {
			b := part.Box
			shares = append(shares, b.W()*b.H()/(w*h))
			if b.IsWholeIn(x.size) {
				whole = append(whole, b)
			}
		}
	}
	share := vision.Median(shares)
	size := graph.DetectorSize(vision.Median(ratios), share)
	if side != 0 {
		size = graph.SizeFor(vision.Median(ratios), side)
	}
	m.Choice = Choice{Grade: graph.Standard, Size: size}
	m.ObjectPx = math.Sqrt(share * float64(size.Width*size.Height))
	m.SameSize = inspection.HaveOneSize(whole)
	m.filter = models.Area
	if float64(size.Height) >= vision.Median(heights) { // Averaging would enlarge each pixel to a visible block.
		m.filter = models.Linear
	}
	return nil
}

// resize returns an example at the size of the model's input.
func (m *DetectorModel) resize(x LearnedImage) (*image.NRGBA, error) {
	im, _, err := x.source.Load()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", x.Name, err)
	}
	l := loader{size: m.Choice.Size, allowsBlank: true, interpolates: m.filter == models.Linear}
	loaded, err := l.load(im, "")
	return loaded.resized, err
}

// placement says how an example was resized to the model's input.
func (m *DetectorModel) placement(x LearnedImage) (scaleX, scaleY float64) {
	size := m.Choice.Size
	return float64(size.Width) / float64(x.size.Width), float64(size.Height) / float64(x.size.Height)
}

func scaleBox(b inspection.Box, x, y float64) inspection.Box {
	return inspection.Box{X1: b.X1 * x, Y1: b.Y1 * y, X2: b.X2 * x, Y2: b.Y2 * y}
}

// fitDetector trains the head of a detector.
func fitDetector(
	ctx context.Context, rt *runtimes.Runtime, untrained graph.Detector, views []graph.DetectorView, step func(),
) (*graph.Detector, error) {
	learner := graph.NewDetectorLearner(untrained, views)
	gradient, err := loadGraph(rt, learner.GradientGraph)
	if err != nil {
		return nil, err
	}
	defer func() { _ = gradient.Close() }()
	var outputs [graph.DetectorShards][]decode.Output
	run := func(shard int, input []float32) (_ []float32, err error) {
		if outputs[shard], err = gradient.Run(diskcache.Bytes(input), outputs[shard]); err != nil {
			return nil, err
		}
		return outputs[shard][0].Data, nil
	}
	for done := 1; done <= graph.DetectorSteps; done++ {
		if err := learner.Step(ctx, run); err != nil {
			return nil, err
		}
		if done%stepsPerProgress == 0 {
			step()
		}
	}
	return learner.Detector(), nil
}

func loadGraph(rt *runtimes.Runtime, build func() ([]byte, error)) (*ort.Graph, error) {
	file, err := build()
	if err != nil {
		return nil, err
	}
	return rt.LoadGraph(file)
}
