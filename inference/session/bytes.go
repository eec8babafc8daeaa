package session

import (
	"fmt"
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// WithByteInputs returns a copy of the graph that has the inputs of models.Manifest.WithByteInputs, and converts them
// to the original inputs in its first nodes.
func (g *Graph) WithByteInputs() (_ *Graph, err error) {
	converted := *g
	converted.Manifest = g.Manifest.WithByteInputs()
	converted.images = slices.Clone(g.images)
	for i, floats := range g.Manifest.Inputs {
		if !floats.CanTakeBytes() {
			continue
		}
		in := g.byteInput(floats, converted.Manifest.Inputs[i])
		in.Replaces = g.images[i]
		if converted.Bytes, err = onnx.TakeBytes(converted.Bytes, in); err != nil {
			return nil, fmt.Errorf("give bytes to input %q: %w", floats.Name, err)
		}
		converted.images[i] = in.Name
	}
	return &converted, nil
}

// byteInput describes how the input `floats` is computed from the input `pixels`.
func (g *Graph) byteInput(floats, pixels models.Input) onnx.ByteInput {
	batch := int64(-1)
	for _, t := range g.Info.Inputs {
		if t.Name == floats.Name && len(t.Shape) == 4 && t.Shape[0] > 0 {
			batch = t.Shape[0]
		}
	}
	in := onnx.ByteInput{Name: "assay/bytes/" + floats.Name, Shape: imageShape(pixels, batch, g.ranks[floats.Name])}
	if pixels.Layout != floats.Layout { // Only NHWC ever replaces NCHW.
		in.Permutation = []int{0, 3, 1, 2}
		if len(in.Shape) == 3 {
			in.Permutation = []int{2, 0, 1}
		}
	}
	// The factors are rounded as in package imaging, so that the network gets the same values by either way.
	in.Scale = perChannel(floats, func(c int) float64 { return floats.Scale / floats.Std[c] })
	in.Offset = perChannel(floats, func(c int) float64 { return -floats.Mean[c] / floats.Std[c] })
	return in
}

// perChannel returns a tensor that broadcasts a value for each colour component over an input. The tensor is a scalar
// if the values are equal, because a scalar has the faster kernels.
func perChannel(in models.Input, value func(component int) float64) onnx.Weight {
	w := onnx.Weight{Shape: []int{in.Channels()}}
	if in.Layout == models.NCHW {
		w.Shape = []int{in.Channels(), 1, 1}
	}
	for channel := range in.Channels() {
		w.Floats = append(w.Floats, float32(value(channel%in.Color.Components())))
	}
	if slices.Min(w.Floats) == slices.Max(w.Floats) {
		return onnx.Weight{Floats: w.Floats[:1]}
	}
	return w
}
