package inference

import (
	"errors"
	"fmt"
	"image"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/locate"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// frameTask is the Task that runs a model on one frame. It also stores the results.
type frameTask struct {
	engine     *Engine
	in         *instance
	dispatcher *device.Dispatcher
	// templates contains the image of a good part, prepared once for each model input. It is nil if the recipe uses no
	// template.
	templates []*imaging.Template
	// locator finds the part's position and angle. It is nil unless the recipe locates the part.
	locator *locate.Locator
	// image is the frame's image as received. The task keeps a reference to its buffer until Release.
	image    inspection.Image
	enqueued time.Time // when the task was queued
	filled   time.Time // when Fill ended
	// place records how the image was fitted into the model's first input. It is needed to map the model's boxes back
	// to the image.
	place       inspection.Placement
	sharedImage *imaging.Image // decoded image shared by all tiles; nil for an untiled frame

	facts inspection.ImageFacts
	// outOfDomain is a message that is set when the image differs too much from the template image of a good part. The
	// model's output is then unreliable.
	outOfDomain string
	// misshapen is set if the part has a wrong shape, for example a wrong length. Such a part cannot pass.
	misshapen  error
	lighting   string     // lighting, if not empty, describes how the lighting differs from the training images.
	meanColour [3]float64 // meanColour is measured only if the model knows the lighting of its training images.
	answer     decode.Answer
	scene      inspection.Scene // scene is nil unless the recipe measures the objects of a taught detector.
	timings    inspection.Timings
	reduction  reduction

	// distributions contains a classifier's scores for all classes: one list for the frame, or one for each tile.
	distributions [][]inspection.Candidate
}

var _ batch.Task = (*frameTask)(nil)

// newFrameTask returns the task that runs a model on frame f. The task keeps the frame's image and the loaded recipe in
// memory until its Release method is called.
func newFrameTask(e *Engine, in *instance, r *device.Dispatcher, f *inspection.Frame, ref *reference) *frameTask {
	s := &frameTask{
		engine:     e,
		in:         in,
		dispatcher: r,
		image:      f.Image,
		templates:  ref.templates,
		locator:    ref.locator,
		enqueued:   time.Now(),
	}
	s.image.Data.Ref()
	return s
}

// Fill implements Task. It decodes, measures and aligns the image, and writes it to the input tensors.
func (s *frameTask) Fill(worker int, slots [][]byte) error {
	start := time.Now()
	s.timings.Queue = start.Sub(s.enqueued)
	t := s.engine.workerStates[worker]
	// Clear the worker's buffer afterwards, so that it keeps no pointer into this frame's data.
	defer t.image.Clear()
	if err := s.decode(t); err != nil {
		return err
	}
	decoded := time.Now()
	s.timings.Decode = decoded.Sub(start)
	seen := image.Pt(s.facts.Width, s.facts.Height)
	if s.locator != nil {
		seen = s.locator.Bounds().Size()
	}
	s.engine.recordAliasing(s.in.model, seen, image.Pt(t.image.Width(), t.image.Height()))
	shift, err := s.align(t)
	if err != nil {
		return err
	}
	for i, spec := range specsFor(s.in.model, s.dispatcher) {
		var template *imaging.Template
		if s.templates != nil {
			template = s.templates[i]
		}
		place, err := t.imaging.Fill(slots[i], spec, t.image, template, shift)
		if err != nil {
			return err
		}
		if i == 0 {
			s.place = place
		}
		if i == 0 && s.in.recipe.Objects.Background != nil {
			s.scene = sceneOf(t.imaging, spec, place, s.view(), nil)
		}
	}
	s.keepInput(t)
	s.filled = time.Now()
	s.timings.ComputeInput = s.filled.Sub(decoded)
	return nil
}

// specsFor describes the tensors that a task must fill. The dispatcher is nil if the frame is only being reduced.
func specsFor(model *loadedModel, d *device.Dispatcher) []imaging.Spec {
	if d == nil {
		return model.Specs
	}
	return d.Specs()
}

// view says where the model's input was cut from the frame. It is zero if the model sees the whole frame.
func (s *frameTask) view() cropView {
	if s.locator == nil {
		return cropView{}
	}
	size := inspection.Size{Width: s.facts.Width, Height: s.facts.Height}
	return cropView{area: s.locator.Bounds(), part: *s.facts.Pose, frame: size}
}

// imageFor returns the buffer that holds the decoded frame on worker t.
func (s *frameTask) imageFor(t *workerState) *imaging.Image {
	if s.sharedImage != nil {
		return s.sharedImage
	}
	return t.image
}

// decode decodes and measures the image. If the task has a locator, decode also finds the part and cuts it out upright,
// so that the model sees only the part.
func (s *frameTask) decode(t *workerState) error {
	full := s.sharedImage != nil || s.in.recipe.Reference.Align != inspection.AlignNone
	p := s.imageFor(t)
	if s.reduction.from != nil {
		return s.restore(p)
	}
	frame := p
	if s.locator != nil {
		frame = t.crop
		// Clear the worker's buffer afterwards, so that it keeps no pointer into this frame's data.
		defer frame.Clear()
	}
	specs := s.in.model.Specs
	if specs[0].Colour != s.in.colour { // The locator needs colour, although the model does not.
		specs = []imaging.Spec{{Colour: s.in.colour}}
	}
	err := t.imaging.DecodeFor(s.image, specs, full, frame)
	if err != nil {
		return err
	}
	if frame.Padded() {
		s.engine.metrics.padded.Inc()
	}
	if s.facts, err = t.imaging.MeasureFor(s.image, frame, s.in.recipe.Image); err != nil {
		return err
	}
	if s.locator != nil {
		pose, foreground, err := s.locator.LocateForeground(frame)
		if errors.Is(err, locate.ErrLength) {
			s.misshapen = err
		} else if err != nil {
			return err
		}
		if frame, err = frame.For(s.in.model.Specs[0], t.converted); err != nil {
			return err
		}
		if !s.isPainted() {
			foreground = nil
		}
		if err := s.locator.CutForModel(p, frame, pose, s.locator.Bounds(), foreground, s.binning()); err != nil {
			return err
		}
		s.facts.Pose = &pose
	}
	if trained := s.in.model.lighting; trained.IsSet() {
		s.meanColour = t.imaging.MeanColour(p)
		s.lighting = trained.Deviation(s.meanColour)
	}
	return nil
}

// binning returns the factor by which the part's crop is binned. Tiles are cut from a crop at full resolution.
func (s *frameTask) binning() int {
	if s.sharedImage != nil {
		return 1
	}
	return s.in.model.binning(s.area())
}

// isPainted reports whether the model sees a painted background.
func (s *frameTask) isPainted() bool { return s.in.recipe.PaintsFor("") && s.in.model.isSurfaceModel() }

// align measures how far the image is shifted from its template, if the recipe asks for alignment. It then checks that
// the two images are similar.
//
// A shift beyond the recipe's limit is still corrected. Such a frame cannot pass, but its detections are kept as
// evidence.
func (s *frameTask) align(t *workerState) (shift imaging.Shift, err error) {
	if s.templates == nil || s.reduction.from != nil {
		return shift, nil
	}
	template := s.templates[0]
	p := s.imageFor(t)
	if s.in.recipe.Reference.Align == inspection.AlignTranslation {
		if shift, s.facts.Aligned, err = t.imaging.Align(template, p); err != nil {
			return imaging.Shift{}, err
		}
		s.facts.ShiftX = shift.X
		s.facts.ShiftY = shift.Y
	}
	s.outOfDomain, err = s.in.model.checkDomain(t.imaging, template, p, shift)
	return shift, err
}

// checkDomain checks that an image is similar enough to its template for the model to be reliable. It returns an
// explanation if not, and "" otherwise. template may be nil.
func (l *loadedModel) checkDomain(
	w *imaging.Worker,
	template *imaging.Template,
	p *imaging.Image,
	shift imaging.Shift,
) (why string, err error) {
	limits := l.madeFor
	if template == nil || limits.MaxDifference == 0 { // the model takes no template
		return "", nil
	}
	const remedy = "check that the part is there, lit, and of this template, and that model %s is made for it"
	match, err := w.Compare(template, p, shift)
	switch {
	case err != nil:
	case match.Difference > limits.MaxDifference:
		why = fmt.Sprintf("%.0f %% of the image differs from its template %q, at most %.0f %% may: "+remedy,
			100*match.Difference, template.Key(), 100*limits.MaxDifference, l.ref.Name)
	case match.Similarity < limits.MinSimilarity:
		why = fmt.Sprintf("the layout of the image differs from its template %q, similarity %.2f is below %g: "+remedy,
			template.Key(), match.Similarity, limits.MinSimilarity, l.ref.Name)
	}
	return why, err
}

// Read implements Task. The time spent waiting for the rest of the batch to be filled is recorded as queue time.
func (s *frameTask) Read(outs []decode.Output, at int, start, end time.Time) (err error) {
	s.timings.Queue += start.Sub(s.filled)
	s.timings.ComputeInfer = end.Sub(start)
	from := time.Now()
	if s.answer, err = s.in.model.Decoder.Decode(outs, at, s.place); err != nil {
		return fmt.Errorf("read the model's answer: %w", err)
	}
	if s.answer.Distribution != nil {
		s.distributions = [][]inspection.Candidate{s.answer.Distribution}
	}
	s.timings.ComputeOutput = time.Since(from)
	return nil
}

// Release implements Task.
func (s *frameTask) Release() {
	s.image.Data.Release()
	s.engine.releaseInstance(s.in)
}

// judge turns the model's output into a verdict by applying the recipe's rules.
func (s *frameTask) judge(job *inspection.Job) (_ inspection.Judgement, err error) {
	start := time.Now()
	// Copy the facts, because a pointer into s would keep the whole task from being garbage collected.
	facts := s.facts
	facts.Repeated = job.Repeated
	o := inspection.Observation{
		Completed:       true,
		View:            job.Frame.View,
		Facts:           &facts,
		Compared:        s.in.usesReference,
		Misshapen:       s.misshapen,
		InputMismatch:   s.outOfDomain,
		Candidates:      s.answer.Candidates,
		AnomalyLabels:   anomalyLabels(&s.in.model.Source.Manifest),
		CrossClassIoU:   s.in.model.agnosticIoU,
		Classifies:      s.in.model.Source.Manifest.Task == models.TaskClassify,
		TruncationScore: s.answer.TruncatedAt,
		Lighting:        s.lighting,
		Distributions:   s.distributions,
		Sorted:          s.answer.Sorted,
		InputPixel:      inputPixel(s.place),
		Output:          s.scene,
	}
	scores := s.answer.Heatmap
	if s.locator != nil {
		view := s.view()
		if err := view.observationToFrame(&o, job.Recipe.ReportAt-s.in.widestBand); err != nil {
			return inspection.Judgement{}, err
		}
		if scores != nil {
			scores = composeMaps([]cropMap{{scores, view}})
		}
	}
	if o.Heatmap, err = encodeHeatmap(scores); err != nil {
		return inspection.Judgement{}, err
	}
	ruling := job.Recipe.Judge(o)
	if job.Trial != nil && job.Trial != DiscardTrial {
		job.Trial.Observation = o
	}
	s.timings.ComputeOutput += time.Since(start)
	s.engine.observe(job, s.timings)
	judgement := ruling.Judgement(*job, s.engine.node, &facts, s.timings, time.Now())
	judgement.Device = s.dispatcher.Device()
	judgement.Variant = s.dispatcher.Variant()
	if s.in.secondLook != nil &&
		s.in.needsSecondLook(job.Recipe, o, &toolGroup{model: s.in.model, dispatcher: s.dispatcher}) {
		return judgement, errCloseCall
	}
	if s.in.model.lighting.IsSet() && showsLighting(&ruling) {
		s.in.model.lightingMonitor.observe(&job.Frame, s.lighting, start)
	}
	s.engine.observeScore(job, &o, &ruling)
	if ruling.Verdict == inspection.Pass { // A frame that did not pass is always stored whole.
		judgement.Reduced = s.reduction.encode(s.facts)
	}
	return judgement, nil
}

// judgeNotLocated returns the judgement for a frame in which no part was found. The recipe's limits on image quality
// are still checked, because they may reveal the cause, such as a failed lamp.
func (s *frameTask) judgeNotLocated(job *inspection.Job, why error) inspection.Judgement {
	facts := s.facts
	facts.Repeated = job.Repeated
	ruling := job.Recipe.Judge(inspection.Observation{
		Completed:  true,
		View:       job.Frame.View,
		Facts:      &facts,
		Compared:   true,
		NotLocated: why,
	})
	return ruling.Judgement(*job, s.engine.node, &facts, s.timings, time.Now())
}
