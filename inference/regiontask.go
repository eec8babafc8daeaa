package inference

import (
	"errors"
	"fmt"
	"image"
	"math"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// locateTask is the Task that prepares a frame before its regions are inspected. It decodes and measures the image, and
// finds the part.
type locateTask struct {
	frame    *toolFrame
	enqueued time.Time
}

var _ batch.Task = (*locateTask)(nil)

// Fill implements Task.
func (t *locateTask) Fill(worker int, _ [][]byte) (err error) {
	f := t.frame
	w := f.engine.workerStates[worker].imaging
	start := time.Now()
	f.timings.Queue = start.Sub(t.enqueued)
	if f.reduction.from != nil {
		return f.restore()
	}
	colour := f.in.colour
	if f.trial != nil && f.trial.Colour && len(f.in.models) == 0 {
		colour = imaging.RGB
	}
	if err := w.DecodeFor(f.image, []imaging.Spec{{Colour: colour}}, true, f.pixels); err != nil {
		return err
	}
	if f.pixels.Padded() {
		f.engine.metrics.padded.Inc()
	}
	if f.facts, err = w.MeasureFor(f.image, f.pixels, f.in.recipe.Image); err != nil {
		return err
	}
	decoded := time.Now()
	f.timings.Decode = decoded.Sub(start)
	err = t.locate(w)
	f.timings.ComputeInput = time.Since(decoded)
	if errors.Is(err, inspection.ErrNotLocated) {
		f.notLocated = err
		return nil
	}
	return err
}

// locate finds the part's pose, using the recipe's alignment method.
func (t *locateTask) locate(w *imaging.Worker) error {
	f := t.frame
	switch {
	case f.reference.locator != nil:
		pose, foreground, err := f.reference.locator.LocateForeground(f.pixels)
		if errors.Is(err, locate.ErrLength) {
			f.misshapen = err
		} else if err != nil {
			return err
		}
		f.pose = pose
		f.foreground = foreground
		f.facts.Pose = &pose
	case f.in.recipe.Reference.Align == inspection.AlignTranslation:
		shift, aligned, err := w.Align(f.reference.templates[0], f.pixels)
		if err != nil {
			return err
		}
		f.facts.Aligned = aligned
		f.facts.ShiftX = shift.X
		f.facts.ShiftY = shift.Y
		// Round the shift, because the recipe moves its regions by whole pixels.
		f.pose = inspection.Pose{X: math.Round(shift.X), Y: math.Round(shift.Y)}
	case f.in.usesReference:
		return f.reference.templates[0].CheckSize(f.pixels)
	}
	return nil
}

// Read implements Task.
func (t *locateTask) Read([]decode.Output, int, time.Time, time.Time) error { return nil }

// Release implements Task.
func (t *locateTask) Release() { t.frame.release() }

// regionTask is the Task that runs a tool on one region. It also stores the results.
type regionTask struct {
	frame  *toolFrame // nil until the task is queued
	region inspection.Region
	area   image.Rectangle
	model  *loadedModel // nil if the tool has no model
	// dispatcher is nil unless the region's model is to run.
	dispatcher *device.Dispatcher
	object     *objectCrop // nil if the region has a fixed place

	place      inspection.Placement // place records how the crop was fitted into the model's first input.
	lighting   string
	meanColour [3]float64 // meanColour is measured only if the model knows the lighting of its training images.
	answer     decode.Answer
	output     inspection.Observation // output is the tool's result, with positions in frame coordinates.
	started    time.Time              // started is when the tool or its model began to run.
	timings    inspection.Timings
	// err says why the task did not finish. It is written by the frame's goroutine, never by a worker.
	err error
	// luma is a greyscale copy of the crop. It is saved only when a user is trying out a recipe.
	luma *image.Gray

	// input is the region's image as resized for the model, or nil. Together with readsPixels and beyond, it records
	// what was inspected, so that the rest of the frame need not be stored.
	input       *reduced.Patch
	readsPixels bool // the tool has read the region's pixels directly
	// beyond lists the areas outside the region that the tool also read. The tool declares them by calling
	// inspection.Crop.Uses.
	beyond []image.Rectangle
}

var _ batch.Task = (*regionTask)(nil)

// bytes returns the region's area in pixels, which the scheduler uses to estimate the cost of Fill.
func (t *regionTask) bytes() int { return t.area.Dx() * t.area.Dy() }

// isPainted reports whether the region's tool sees a painted background.
func (t *regionTask) isPainted() bool {
	return t.model != nil && t.frame.in.recipe.PaintsFor(t.region.Tool) && t.model.isSurfaceModel()
}

func (t *regionTask) view() cropView {
	if t.frame == nil {
		return cropView{}
	}
	size := inspection.Size{Width: t.frame.facts.Width, Height: t.frame.facts.Height}
	if t.object != nil {
		return cropView{area: t.area, part: t.object.pose, frame: size, ofObject: true}
	}
	return cropView{area: t.area, part: t.frame.pose, frame: size}
}

// Fill implements Task. It crops the region from the frame, rotates it upright and runs the region's tool. If the tool
// has a model, Fill also writes the model's input tensors.
func (t *regionTask) Fill(worker int, slots [][]byte) error {
	f := t.frame
	th := f.engine.workerStates[worker]
	start := time.Now()
	crop := &regionCrop{task: t, worker: th}
	if patch, isKept := t.keptInput(); isKept {
		t.input = &patch
		th.crop.SetInput(patch)
		// Clear the worker's buffer afterwards, so that it keeps no pointer into this frame's data.
		defer th.crop.Clear()
	} else if t.model != nil {
		if err := crop.cut(); err != nil {
			return err
		}
	}
	t.started = time.Now()
	checker := f.in.recipe.Tools[t.region.Tool].Checker
	output, err := checker.Run(crop)
	t.output.Output = output
	t.timings.ComputeInfer = time.Since(t.started)
	if err == nil && t.model != nil {
		err = t.fillSample(th, slots)
	}
	t.timings.ComputeInput = time.Since(start) - t.timings.ComputeInfer
	if err == nil && t.model == nil && f.trial != nil {
		crop.saveLuma()
	}
	return err
}

// regionCrop implements inspection.Crop for a task. The crop is cut lazily, because some tools read the frame directly.
type regionCrop struct {
	task   *regionTask
	worker *workerState
	isCut  bool
}

func (c *regionCrop) cut() (err error) {
	if c.isCut {
		return nil
	}
	t := c.task
	f := t.frame
	switch locator := f.reference.locator; {
	case t.object != nil:
		err = locate.CutObject(c.worker.crop, f.pixels, t.object.rule, t.object.set.objects, t.object.index)
	case t.model == nil || locator == nil:
		err = f.reference.cut(c.worker.crop, f.pixels, f.pose, t.area)
	case !t.isPainted():
		err = locator.CutForModel(c.worker.crop, f.pixels, f.pose, t.area, nil, t.model.binning(t.area))
	case f.reduction.from != nil:
		err = reduced.Lacks("region " + t.region.Name + " needs the part's silhouette")
	default:
		err = locator.CutForModel(c.worker.crop, f.pixels, f.pose, t.area, f.foreground, t.model.binning(t.area))
	}
	c.isCut = err == nil
	return err
}

func (c *regionCrop) Region() inspection.Region { return c.task.region }

func (c *regionCrop) Optics() inspection.Optics { return c.task.frame.optics }

func (c *regionCrop) Calibration(o inspection.Optics) (*inspection.Calibration, error) {
	if find := c.task.frame.engine.calibration; find != nil {
		return find(o)
	}
	return nil, nil
}

func (c *regionCrop) Uses(r image.Rectangle) { c.task.beyond = append(c.task.beyond, r) }

func (c *regionCrop) Grey() (*image.Gray, error) {
	c.task.readsPixels = true
	if err := c.cut(); err != nil {
		return nil, err
	}
	grey, err := c.worker.imaging.Grey(c.worker.crop)
	if err != nil {
		return nil, err
	}
	return c.task.withoutNeighbours(grey), nil
}

func (c *regionCrop) Frame() (inspection.Pixels, inspection.Pose) {
	c.task.readsPixels = true
	f := c.task.frame
	pose := f.pose
	// Return the exact shift, because f.pose is rounded to whole pixels, which is too coarse for measuring positions.
	if f.in.recipe.Reference.Align == inspection.AlignTranslation {
		pose = inspection.Pose{X: f.facts.ShiftX, Y: f.facts.ShiftY}
	}
	return inspection.Pixels{
		Size:     inspection.Size{Width: f.pixels.Width(), Height: f.pixels.Height()},
		Bytes:    f.pixels.Bytes(),
		Channels: f.pixels.Channels(),
		BGR:      !f.pixels.IsRGB(),
	}, pose
}

func (t *regionTask) fillSample(th *workerState, slots [][]byte) error {
	t.frame.engine.recordAliasing(t.model, t.area.Size(), t.area.Size())
	if trained := t.model.lighting; trained.IsSet() {
		t.meanColour = th.imaging.MeanColour(th.crop)
		if t.input != nil && t.input.MeanColour != nil { // The crop is a kept input, which has been resized.
			t.meanColour = *t.input.MeanColour
		}
		t.lighting = trained.Deviation(t.meanColour)
	}
	templates := t.frame.reference.crops[t.region.Name]
	if templates == nil && device.NeedsReference(t.model.Specs) {
		return fmt.Errorf("%w: it reaches beyond the frame's template: draw it inside", inspection.ErrNotLocated)
	}
	for i, spec := range specsFor(t.model, t.dispatcher) {
		if t.object != nil && spec.Resize == imaging.Crop { // A centre crop would hide both ends of a long object.
			spec.Resize = imaging.Stretch
		}
		crop, err := th.crop.For(spec, th.converted)
		if err != nil {
			return err
		}
		var template *imaging.Template
		if templates != nil {
			template = templates[i]
		}
		place, err := th.imaging.Fill(slots[i], spec, crop, template, imaging.Shift{})
		if err != nil {
			return err
		}
		if i > 0 {
			continue
		}
		t.place = place
		t.keepInput(th.imaging)
		if t.frame.in.recipe.Tools[t.region.Tool].Objects.Background != nil {
			t.output.Output = sceneOf(th.imaging, spec, place, t.view(), t.region.Polygon)
		}
		if t.output.InputMismatch, err = t.model.checkDomain(th.imaging, template, crop, imaging.Shift{}); err != nil {
			return err
		}
	}
	return t.model.Source.Manifest.Cells.Tag(slots[0], models.CellOf(t.region))
}

// Read implements Task. It decodes the model's output and converts it to frame coordinates.
func (t *regionTask) Read(outs []decode.Output, at int, start, end time.Time) (err error) {
	if t.model == nil {
		t.output.Completed = true
		return nil
	}
	t.started = start
	t.timings.ComputeInfer += end.Sub(start)
	from := time.Now()
	if t.answer, err = t.model.Decoder.Decode(outs, at, t.place); err != nil {
		return fmt.Errorf("read the model's answer: %w", err)
	}
	o := &t.output
	o.Candidates = t.answer.Candidates
	o.Distributions = [][]inspection.Candidate{t.answer.Distribution}
	o.Sorted = t.answer.Sorted
	o.AnomalyLabels = anomalyLabels(&t.model.Source.Manifest)
	o.CrossClassIoU = t.model.agnosticIoU
	o.Classifies = t.model.Source.Manifest.Task == models.TaskClassify
	o.InputPixel = inputPixel(t.place)
	o.TruncationScore = t.answer.TruncatedAt
	o.Lighting = t.lighting
	err = t.view().observationToFrame(o, t.frame.in.recipe.ReportAt-t.frame.in.widestBand)
	o.Completed = err == nil
	t.timings.ComputeOutput = time.Since(from)
	return err
}

// Release implements Task.
func (t *regionTask) Release() { t.frame.release() }

// observation returns the region's result for the recipe to judge, or an error if the tool did not finish.
func (t *regionTask) observation() (inspection.Observation, error) {
	switch {
	case t.output.Completed || t.err == nil:
		return t.output, nil
	case errors.Is(t.err, inspection.ErrNotLocated):
		return inspection.Observation{NotLocated: t.err}, nil
	}
	return inspection.Observation{}, fmt.Errorf("tool %s in region %s: %w", t.region.Tool, t.region.Name, t.err)
}
