package inference

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/reduced"
	"github.com/assay-vision/assay/inspection"
)

// errNotReducible is the error of Reduce for a frame that another node must see whole.
var errNotReducible = fmt.Errorf("%w: the frame cannot be reduced: judge the whole frame", inspection.ErrRefused)

// reductionTool is the schedule.Source.Tool under which the scheduler times the reduction of a frame with regions. No
// real tool can have this name.
const reductionTool = "(reduction)"

// ForecastReduction estimates the size of the image that Reduce would make of a frame, and when it would be ready. Only
// the image's header is read. The size is 0 if the recipe is not prepared, or if its frames cannot be reduced.
func (e *Engine) ForecastReduction(job inspection.Job) (bytes int, f inspection.Forecast) {
	if job.Recipe == nil {
		return 0, f
	}
	e.mu.Lock()
	in := e.instances[instanceKey{job.Recipe.Digest, job.Model.Digest}]
	e.mu.Unlock()
	if in == nil {
		return 0, f
	}
	if bytes = in.reducedBytes(&job.Frame); bytes == 0 {
		return 0, f
	}
	return bytes, e.devices.CPU().Forecast(batch.NoModel, in.reductionOptions(&job), batch.Reservation{})
}

// reducedBytes estimates the size of a frame's reduced image. It returns 0 unless all tools of the frame's view are
// models with one input that look at the whole frame, at the located part or at fixed regions.
func (in *instance) reducedBytes(f *inspection.Frame) (bytes int) {
	const headerBytes = 300 // for the frame, and again for each patch
	if f.Image.Format == inspection.FormatReduced || in.recipe.Tiling != (inspection.Tiling{}) {
		return 0
	}
	channels := 1
	if in.colour != imaging.Gray && imaging.HasColour(f.Image) {
		channels = 3
	}
	inputPixels := func(l *loadedModel) int { return l.Specs[0].Width * l.Specs[0].Height }
	if in.model != nil {
		if !in.model.seesOnlyInput() {
			return 0
		}
		return 2*headerBytes + channels*inputPixels(in.model)
	}
	for _, g := range in.recipe.ToolRegions(f.View) {
		model := in.tools[g.Tool]
		if g.Each != nil || model == nil || !model.seesOnlyInput() {
			return 0
		}
		pixels := inputPixels(model)
		if !in.recipe.PaintsFor(g.Tool) { // A small region travels as it is, and the other node enlarges it.
			pixels = min(pixels, g.Rect().Dx()*g.Rect().Dy())
		}
		bytes = max(bytes, headerBytes) + headerBytes + channels*pixels
	}
	return bytes
}

// reductionOptions returns the scheduling options for reducing a frame. For a model on the whole frame, reducing is the
// same work as filling the model's input, so the two share their time estimate.
func (in *instance) reductionOptions(job *inspection.Job) batch.Options {
	opts := taskOptionsOf(job)
	if in.model == nil {
		opts.Source.Tool = reductionTool
	}
	return opts
}

// Reduce prepares a frame for another node, without running a model. It decodes and measures the image, locates the
// part, and keeps only the pixels that the recipe's models see. Inspect gives the same judgement for the reduced image as
// for the whole frame. If the part is missing, Reduce returns that judgement instead, because it needs no model.
//
// The work waits for a CPU worker like any frame of its line. An error means only that there is no reduced image, for
// example because the part is misshapen or time is short. The caller should then have the whole frame judged.
func (e *Engine) Reduce(ctx context.Context, job inspection.Job) (inspection.Reduction, error) {
	in, err := e.acquireInstance(job.Recipe, job.Model)
	if err != nil {
		return inspection.Reduction{}, err
	}
	ref := in.referenceFor(&job.Frame)
	if ref == nil || in.reducedBytes(&job.Frame) == 0 {
		e.releaseInstance(in)
		return inspection.Reduction{}, errNotReducible
	}
	defer close(e.devices.NoteFrame())
	job.Frame.Image.Data.Ref()
	t := &reduceTask{engine: e, in: in, reference: ref, job: &job, enqueued: time.Now()}
	if err := e.devices.CPU().Do(ctx, batch.NoModel, in.reductionOptions(&job), t); err != nil {
		return inspection.Reduction{}, err
	}
	if t.result.Image == nil && t.result.Judgement == nil {
		return inspection.Reduction{}, errNotReducible
	}
	return t.result, nil
}

// reduceTask is the Task that makes a frame's reduced image. It calls the Fill methods of the tasks that would inspect
// the frame, so the pixels cannot differ from those of an inspection. The tensors that they write are thrown away.
type reduceTask struct {
	engine    *Engine
	in        *instance
	reference *reference
	job       *inspection.Job
	enqueued  time.Time
	result    inspection.Reduction
}

var _ batch.Task = (*reduceTask)(nil)

// Fill implements Task.
func (t *reduceTask) Fill(worker int, _ [][]byte) error {
	if t.in.model != nil {
		return t.reduceFrame(worker)
	}
	return t.reduceRegions(worker)
}

func (t *reduceTask) reduceFrame(worker int) error {
	s := newFrameTask(t.engine, t.in, nil, &t.job.Frame, t.reference)
	defer s.image.Data.Release()
	s.enqueued = t.enqueued
	s.reduction = beginReduction(t.in, &t.job.Frame)
	err := t.fillAndDiscard(worker, t.in.model, s)
	if errors.Is(err, inspection.ErrNotLocated) {
		t.result.Judgement = new(s.judgeNotLocated(t.job, err))
		return nil
	}
	if err != nil || s.misshapen != nil || len(s.reduction.copy.Patches) == 0 {
		return err
	}
	t.in.model.noteLighting(&s.reduction.copy.Patches[0], s.meanColour)
	t.result = inspection.Reduction{Image: s.reduction.encode(s.facts), Timings: s.timings}
	return nil
}

func (t *reduceTask) reduceRegions(worker int) error {
	frame := &t.job.Frame
	f := &toolFrame{engine: t.engine, in: t.in, reference: t.reference, image: frame.Image, optics: frame.Optics()}
	f.reduction = beginReduction(t.in, frame)
	f.regions, _ = planTools(t.in, frame.View)
	f.pixels = t.engine.frameImages.get()
	defer t.engine.frameImages.put(f.pixels)
	locating := locateTask{frame: f, enqueued: t.enqueued}
	if err := locating.Fill(worker, nil); err != nil {
		return err
	}
	if f.notLocated != nil {
		j, err := f.judge(t.job)
		t.result.Judgement = &j
		return err
	}
	if f.misshapen != nil {
		return nil
	}
	start := time.Now()
	for _, region := range f.regions {
		region.frame = f
		if !f.mayShow(region.area) {
			return nil
		}
		if err := t.fillAndDiscard(worker, region.model, region); err != nil {
			return err
		}
		if region.input != nil {
			region.model.noteLighting(region.input, region.meanColour)
		}
	}
	t.result = inspection.Reduction{Image: f.reduce(), Timings: f.timings}
	t.result.Timings.ComputeInput += time.Since(start)
	return nil
}

// fillAndDiscard lets a task fill a sample of the model that is never run.
func (t *reduceTask) fillAndDiscard(worker int, model *loadedModel, task batch.Task) error {
	w := t.engine.workerStates[worker]
	size := model.Specs[0].SampleBytes()
	w.sample = slices.Grow(w.sample[:0], size)[:size]
	return task.Fill(worker, [][]byte{w.sample})
}

// noteLighting stores in a model's input what the judging node needs for the note on lighting. That node cannot measure
// it, because the input has been resized, and may have a border.
func (l *loadedModel) noteLighting(input *reduced.Patch, meanColour [3]float64) {
	if l.lighting.IsSet() {
		input.MeanColour = &meanColour
	}
}

// Read implements Task.
func (t *reduceTask) Read([]decode.Output, int, time.Time, time.Time) error { return nil }

// Release implements Task.
func (t *reduceTask) Release() {
	t.job.Frame.Image.Data.Release()
	t.engine.releaseInstance(t.in)
}
