package inference

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/device"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// TensorModel is a model loaded for clients that send raw tensors instead of frames. These clients always get the
// outputs of model.onnx. It does not share a session with recipes, because they may run a variant, such as int8, whose
// outputs differ slightly.
type TensorModel struct {
	inspection.Signature
	engine  *Engine
	model   *loadedModel
	batched bool // batched is true if the first axis of each output is the batch axis.
	// slots is a semaphore that limits how many samples this model may queue. The limit leaves room for simulated
	// frames, which share the same queue.
	slots chan struct{}
}

// Serve loads a model for use with Infer, warms it up and runs its self-test. The caller must close the model before
// closing the engine. Serve returns the same errors as Prepare.
func (e *Engine) Serve(ctx context.Context, m *models.Model) (*TensorModel, error) {
	s := &TensorModel{engine: e}
	l, err := e.open(m, func(m *device.Model) (err error) {
		s.batched, err = m.OpenForTensors(ctx)
		return err
	})
	if err != nil {
		return nil, err
	}
	l.forTensors = true
	s.model = l
	e.mu.Lock()
	e.resident[l] = true
	e.mu.Unlock()
	if err := l.Place(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	s.slots = make(chan struct{}, 2*e.threads*slices.Max(l.Describe().BatchSizes))
	if err := s.describe(ctx, m); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

// describe fills in the model's Signature. It finds the output shapes by running a sample of zeros, because the shapes
// that a graph declares may be wrong.
func (s *TensorModel) describe(ctx context.Context, m *models.Model) error {
	s.Model = m.Ref
	s.MaxBatch = slices.Max(m.Manifest.BatchSizes)
	s.describeClasses(m.Manifest)
	probe := &tensorTask{}
	for _, in := range m.Manifest.Inputs {
		c := int64(in.Channels())
		h := int64(in.Height)
		w := int64(in.Width)
		t := inspection.Tensor{
			Name:  in.Name,
			Type:  inspection.TensorFP32,
			Shape: []int64{1, c, h, w},
		}
		if in.Layout == models.NHWC {
			t.Shape = []int64{1, h, w, c}
		}
		if in.Type == models.Uint8 {
			t.Type = inspection.TensorUint8
		}
		s.Inputs = append(s.Inputs, t)
		probe.inputs = append(probe.inputs, make([]byte, t.Size()))
	}
	if err := s.run(ctx, probe); err != nil {
		return err
	}
	for _, out := range probe.outputs {
		if out.DynamicRows && hasDetectionRows(m.Manifest) {
			out.Shape = slices.Repeat([]int64{-1}, len(out.Shape))
		}
		if len(out.Shape) == 0 || out.Shape[0] != 1 {
			s.MaxBatch = 0
		}
		s.Outputs = append(s.Outputs, inspection.Tensor{
			Name:  out.Name,
			Type:  inspection.TensorFP32,
			Shape: out.Shape,
		})
	}
	if s.MaxBatch > 0 {
		for _, t := range slices.Concat(s.Inputs, s.Outputs) {
			t.Shape[0] = -1
		}
	}
	return nil
}

// describeClasses fills in the task, class names and input size, which a client needs to prepare images and to label
// results.
func (s *TensorModel) describeClasses(m models.Manifest) {
	s.Task = string(m.Task)
	if m.Output.Decoder == models.DecoderSegmentation {
		s.Task = "semantic"
	}
	if m.Output.Rotated {
		s.Task = "obb"
	}
	s.Classes = slices.Clone(m.Labels)
	if at := m.Output.Background; at != nil {
		s.Classes = slices.Insert(s.Classes, *at, "background")
	}
	if m.Output.Binary {
		s.Classes = s.Classes[1:]
	}
	s.Width = m.Inputs[0].Width
	s.Height = m.Inputs[0].Height
	s.Channels = m.Inputs[0].Channels()
	s.EndToEnd = m.Output.Decoder == models.DecoderEnd2End
}

// hasDetectionRows reports whether any output has one row per detection, and so changes size between runs. All other
// outputs have a constant size, because the input size is fixed.
func hasDetectionRows(m models.Manifest) bool {
	for _, axes := range m.OutputAxes() {
		if slices.ContainsFunc(axes, func(a models.Axis) bool { return a.MayBeEmpty }) {
			return true
		}
	}
	return false
}

// Close frees the model. Call it once.
func (s *TensorModel) Close() error {
	s.engine.releaseModel(s.model)
	return nil
}

// Infer runs a model on tensors that match its Signature, and returns the outputs listed in its manifest as FP32. Each
// sample is queued at bulk priority, so production frames go first. Nothing is recorded. Errors wrap
// inspection.ErrInvalid, ErrOverloaded, ErrClosed or ctx's error. After an error, a worker may still be reading the
// inputs.
func (*Engine) Infer(ctx context.Context, s *TensorModel, inputs []inspection.Tensor) ([]inspection.Tensor, error) {
	if err := s.Check(inputs); err != nil {
		return nil, err
	}
	tasks := make([]tensorTask, inputs[0].Shape[0])
	for _, want := range s.Inputs {
		in, _ := inspection.FindTensor(inputs, want.Name)
		if len(in.Data) != in.Size() {
			return nil, fmt.Errorf("%w: input %q has %d bytes: %s %v needs %d",
				inspection.ErrInvalid, in.Name, len(in.Data), in.Type, in.Shape, in.Size())
		}
		n := len(in.Data) / len(tasks)
		for i := range tasks {
			tasks[i].inputs = append(tasks[i].inputs, in.Data[i*n:(i+1)*n])
		}
	}
	all, ctx := errgroup.WithContext(ctx)
	for i := range tasks {
		all.Go(func() error {
			return inspection.CatchPanic(func() error { return s.run(ctx, &tasks[i]) })
		})
	}
	if err := all.Wait(); err != nil {
		return nil, err
	}
	return s.stack(tasks)
}

// stack joins the outputs of samples along the batch axis.
func (s *TensorModel) stack(tasks []tensorTask) ([]inspection.Tensor, error) {
	outputs := slices.Clone(s.Outputs)
	for k := range outputs {
		out := &outputs[k]
		out.Shape = slices.Clone(tasks[0].outputs[k].Shape)
		if s.MaxBatch > 0 {
			out.Shape[0] = int64(len(tasks))
		}
		out.Data = make([]byte, 0, out.Size())
		for _, task := range tasks {
			if !slices.Equal(task.outputs[k].Shape, tasks[0].outputs[k].Shape) {
				return nil, fmt.Errorf("%w: output %q differs in size between samples: send them one by one",
					inspection.ErrInvalid, out.Name)
			}
			// Encoding floats cannot fail.
			out.Data, _ = binary.Append(out.Data, binary.LittleEndian, task.outputs[k].Data)
		}
	}
	return outputs, nil
}

func (s *TensorModel) run(ctx context.Context, task *tensorTask) error {
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	task.batched = s.batched
	opts := batch.Options{Priority: inspection.PriorityBulk}
	return s.model.Dispatch(opts, batch.Reservation{}).Do(ctx, opts, task)
}

// tensorTask is the Task that runs one sample of an Infer request.
type tensorTask struct {
	inputs  [][]byte // inputs contains the data of each input tensor, in the order of the model's manifest.
	batched bool     // batched is true if the first axis of each output is the batch axis.
	outputs []decode.Output
}

func (t *tensorTask) Fill(_ int, slots [][]byte) error {
	for i, slot := range slots {
		copy(slot, t.inputs[i])
	}
	return nil
}

func (t *tensorTask) Read(outs []decode.Output, at int, _, _ time.Time) error {
	for _, out := range outs {
		out.Shape = slices.Clone(out.Shape)
		if t.batched {
			n := len(out.Data) / int(out.Shape[0])
			out.Shape[0] = 1
			out.Data = out.Data[at*n : (at+1)*n]
		}
		out.Data = slices.Clone(out.Data)
		t.outputs = append(t.outputs, out)
	}
	return nil
}

func (*tensorTask) Release() {}
