// Package quantize builds the int8 graph of a float model, for OpenVINO. It does static post-training quantisation with
// min-max calibration, and writes the result in ONNX's QDQ format.
//
// Only the weights and the input of each convolution are quantised. OpenVINO fuses a convolution with its activation and
// with the next rounding, so nothing before a SiLU is rounded. ONNX Runtime does not, and runs such a graph more slowly
// than the float graph. Attention blocks, fully connected layers and a detector's decoding all stay in float.
//
// The package does not know whether the result is accurate enough. Package proof finds that out.
package quantize

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/assay-vision/assay/models/onnx"
)

// ErrNoConvolution means that quantising the graph would gain nothing.
var ErrNoConvolution = errors.New("the graph has no float32 convolution before its last layer")

const (
	// maxWeight keeps weights within 7 bits. A processor without VNNI adds two products in 16 bits, which weights of 8
	// bits would saturate, and a cluster may mix processors.
	maxWeight = 63
	// minSpan keeps a scale above 0 if all of its values are 0.
	minSpan = 1e-6
	// perChannelOpset is the first version of the standard operators whose DequantizeLinear has an axis.
	perChannelOpset = 13
	// prefix begins the names of the added tensors.
	prefix = "assay/int8/"
)

// span is the range of the values that a tensor has had. The zero value covers only 0, which must always be exact
// because convolutions pad with it.
type span struct{ low, high float32 }

// network is a float graph with the convolutions that will be quantised.
type network struct {
	file   []byte
	model  *onnx.Model
	layers []onnx.Convolution
	inputs []string // inputs has the distinct input tensors of the layers.
}

// readNetwork chooses the layers. The last convolutions stay in float, because no later layer averages their rounding
// errors before those reach a score or a box.
func readNetwork(file []byte) (*network, error) {
	model, err := onnx.Read(file)
	if err != nil {
		return nil, err
	}
	n := &network{file: file, model: model}
	for _, c := range onnx.Convolutions(file, model) {
		if c.Following == 0 || c.Weights.Floats == nil || len(c.Weights.Shape) == 0 {
			continue
		}
		n.layers = append(n.layers, c)
		if !slices.Contains(n.inputs, c.Input) {
			n.inputs = append(n.inputs, c.Input)
		}
	}
	if len(n.layers) == 0 {
		return nil, ErrNoConvolution
	}
	return n, nil
}

// domain returns the domain of the QuantizeLinear and DequantizeLinear nodes. Raising an old graph's opset would change
// the meaning of operators such as Softmax and Resize. Such a graph gets Microsoft's forms of the two nodes instead,
// which are the same as those of opset 13, and which both runtimes read.
func (n *network) domain() string {
	if n.model.Opsets[""] < perChannelOpset {
		return "com.microsoft"
	}
	return ""
}

// quantized returns the int8 graph, given the span of each of n.inputs.
func (n *network) quantized(spans []span) ([]byte, error) {
	changes := map[string]onnx.Splice{}
	var constants []onnx.Weight
	for i, c := range n.layers {
		at := slices.Index(n.inputs, c.Input)
		name := fmt.Sprint(prefix, "input", at)
		var change onnx.Splice
		sharesInput := func(other onnx.Convolution) bool { return other.Input == c.Input }
		if !slices.ContainsFunc(n.layers[:i], sharesInput) {
			parameters := activationParameters(name, spans[at])
			constants = append(constants, parameters...)
			change.Before = []onnx.Node{
				n.node("QuantizeLinear", name+"/rounded", c.Input, parameters[0].Name, parameters[1].Name),
				n.node("DequantizeLinear", name, name+"/rounded", parameters[0].Name, parameters[1].Name),
			}
			for _, add := range c.Shortcuts {
				changes[add] = onnx.Splice{Inputs: map[string]string{c.Input: name}}
			}
		}
		weightName := fmt.Sprint(prefix, "weights", i)
		w, err := quantizeWeights(weightName, c.Weights)
		if err != nil {
			return nil, fmt.Errorf("convolution %.80q: %w", c.Output, err)
		}
		constants = append(constants, w...)
		dequantize := n.node("DequantizeLinear", weightName, w[0].Name, w[1].Name, w[2].Name)
		dequantize.Attributes = map[string]any{"axis": 0}
		change.Before = append(change.Before, dequantize)
		change.Inputs = map[string]string{c.Input: name, c.Weights.Name: weightName}
		changes[c.Output] = change
	}
	return onnx.Rewire(n.file, n.model, changes, constants)
}

func (n *network) node(op, output string, inputs ...string) onnx.Node {
	return onnx.Node{Op: op, Domain: n.domain(), Inputs: inputs, Outputs: []string{output}}
}

// activationParameters returns the scale and the zero point that map a span to uint8.
func activationParameters(name string, s span) []onnx.Weight {
	scale := max(float64(s.high)-float64(s.low), minSpan) / math.MaxUint8
	return []onnx.Weight{
		{Name: name + "/scale", Floats: []float32{float32(scale)}},
		{Name: name + "/zero", Uint8s: []uint8{uint8(math.Round(-float64(s.low) / scale))}},
	}
}

// quantizeWeights rounds weights symmetrically, with one scale for each output channel. It returns the rounded values,
// the scales and the zero points.
func quantizeWeights(name string, w onnx.Weight) ([]onnx.Weight, error) {
	channels := w.Shape[0]
	values := make([]int8, 0, len(w.Floats))
	scales := make([]float32, 0, channels)
	for channel := range slices.Chunk(w.Floats, len(w.Floats)/channels) {
		largest := max(slices.Max(channel), -slices.Min(channel), minSpan)
		if !isFinite(largest) {
			return nil, errors.New("a weight is not a finite number")
		}
		scale := largest / maxWeight
		scales = append(scales, scale)
		for _, v := range channel {
			values = append(values, int8(math.Round(float64(v/scale))))
		}
	}
	return []onnx.Weight{
		{Name: name + "/rounded", Shape: w.Shape, Int8s: values},
		{Name: name + "/scale", Shape: []int{channels}, Floats: scales},
		{Name: name + "/zero", Shape: []int{channels}, Int8s: make([]int8, channels)},
	}, nil
}

func isFinite(v float32) bool { return math.Abs(float64(v)) <= math.MaxFloat32 }
