package graph

import (
	"slices"
	"strconv"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// builder collects the nodes and weights of a graph. Its methods take and return tensor names.
type builder struct {
	onnx.Extension
	backbone onnx.Backbone
	// scope is a part of every generated tensor name, so that the nodes of several builders can form one graph.
	scope string
	// repeat is a further part of the nodes' names, but not of the weights' names. With it, a graph can repeat a stage
	// without repeating the stage's weights.
	repeat string
}

type attrs = map[string]any

// onnxFloat is ONNX's element type code for float32.
const onnxFloat = 1

func (b *builder) op(op string, inputs ...string) string {
	return b.opWith(op, nil, inputs...)
}

func (b *builder) opWith(op string, a attrs, inputs ...string) string {
	return b.node(onnx.Node{Op: op, Inputs: inputs, Attributes: a}, 1)[0]
}

// node adds n with the given number of outputs, and returns their names.
func (b *builder) node(n onnx.Node, outputs int) []string {
	name := "taught/" + b.repeat + b.scope + n.Op + strconv.Itoa(len(b.Nodes))
	n.Outputs = []string{name}
	for i := 1; i < outputs; i++ {
		n.Outputs = append(n.Outputs, name+"."+strconv.Itoa(i))
	}
	b.Nodes = append(b.Nodes, n)
	return n.Outputs
}

// constant adds a weight, unless the graph already has a weight of that name.
func (b *builder) constant(w onnx.Weight) string {
	if w.Name == "" {
		w.Name = "taught/" + b.scope + "constant" + strconv.Itoa(len(b.Weights))
	}
	if !slices.ContainsFunc(b.Weights, func(other onnx.Weight) bool { return other.Name == w.Name }) {
		b.Weights = append(b.Weights, w)
	}
	return w.Name
}

// unit scales the vectors along the last axis of x to unit length.
func (b *builder) unit(x string) string {
	return b.op("Div", x, b.op("Max", b.opWith("ReduceL2", attrs{"axes": []int{-1}}, x), b.scalar(1e-6)))
}

func (b *builder) floats(values []float32, shape ...int) string {
	return b.constant(onnx.Weight{Shape: shape, Floats: values})
}

func (b *builder) scalar(v float64) string { return b.floats([]float32{float32(v)}) }

func (b *builder) ints(values ...int) string {
	return b.constant(onnx.Weight{Shape: []int{len(values)}, Ints: int64s(values)})
}

func (b *builder) reshape(x string, shape ...int) string {
	return b.op("Reshape", x, b.ints(shape...))
}

func (b *builder) transpose(x string, perm ...int) string {
	return b.opWith("Transpose", attrs{"perm": perm}, x)
}

func (b *builder) slice(x string, axis, from, to int) string {
	return b.op("Slice", x, b.ints(from), b.ints(to), b.ints(axis))
}

// averageSquares shrinks an image of the shape [n, channels, height, width] by averaging squares of side x side pixels.
func (b *builder) averageSquares(image string, side int) string {
	square := []int{side, side}
	return b.opWith("AveragePool", attrs{"kernel_shape": square, "strides": square}, image)
}

// reduce applies a reduction operator along the last axis, and drops that axis.
func (b *builder) reduce(op, x string) string {
	return b.opWith(op, attrs{"axes": []int{-1}, "keepdims": 0}, x)
}

// fold combines one or more tensors by a binary operator.
func (b *builder) fold(op string, tensors []string) string {
	x := tensors[0]
	for _, y := range tensors[1:] {
		x = b.op(op, x, y)
	}
	return x
}

func (b *builder) input(name string, kind models.TensorType, shape ...int) string {
	b.Inputs = []onnx.Tensor{{Name: name, Type: string(kind), Shape: int64s(shape)}}
	return name
}

// output reshapes x and makes it an output of the graph.
func (b *builder) output(name, x string, shape ...int) {
	b.Nodes = append(b.Nodes, onnx.Node{
		Op:      "Reshape",
		Inputs:  []string{x, b.ints(shape...)},
		Outputs: []string{name},
	})
	b.Outputs = append(b.Outputs, floatTensor(name, shape...))
}

func int64s(values []int) []int64 {
	out := make([]int64, len(values))
	for i, v := range values {
		out[i] = int64(v)
	}
	return out
}

func floatTensor(name string, shape ...int) onnx.Tensor {
	return onnx.Tensor{Name: name, Type: "float32", Shape: int64s(shape)}
}
