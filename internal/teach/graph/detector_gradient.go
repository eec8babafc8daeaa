package graph

import (
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// A patch's row of targets begins with the score and the box, as the head's output does. It continues with the weights
// of the box's loss and of the class's loss, and ends with the weighted one-hot vector of the class.
const (
	boxWeightColumn = boxOutputs + iota
	classWeightColumn
	firstClassColumn
)

// gradientLayout says where the parts of the gradient graph's input begin. The head's parameters come first, then the
// features [patches, Channels], and then the targets [patches, targetWidth].
type gradientLayout struct {
	patches, targetWidth   int
	features, targets, end int
}

func (l *DetectorLearner) layout() gradientLayout {
	g := gradientLayout{
		patches:     shardWindows * l.rows * l.columns,
		targetWidth: firstClassColumn + len(l.detector.Classes),
		features:    len(l.detector.parameters),
	}
	g.targets = g.features + g.patches*Channels
	g.end = g.targets + g.patches*g.targetWidth
	return g
}

// GradientGraph returns the graph that Step needs. The graph runs the head forwards and backwards on one shard, and its
// TensorOutput is the gradient of the loss for each parameter. Each convolution is a matrix product with the
// neighbourhoods of the patches (im2col).
func (l *DetectorLearner) GradientGraph() ([]byte, error) {
	layout := l.layout()
	b := &builder{}
	input := b.reshape(b.input(floatInput, models.Float32, -1, 1, 1, layout.end), layout.end)
	matrix := func(start, rows, columns int) string {
		return b.reshape(b.slice(input, 0, start, start+rows*columns), rows, columns)
	}
	layers := headLayers(len(l.detector.Classes))
	var weights, activations, neighbourhoods []string
	x := matrix(layout.features, layout.patches, Channels)
	for i, layer := range layers {
		if i > 0 {
			x = b.op("Relu", x)
		}
		activations = append(activations, x)
		neighbourhoods = append(neighbourhoods, l.neighbourhoods(b, x, layer.kernel, 1))
		weights = append(weights, matrix(layer.start, layer.fanIn(), layer.outputs))
		x = b.op("Gemm", neighbourhoods[i], weights[i], matrix(layer.biasStart(), 1, layer.outputs))
	}

	slope := l.lossSlope(b, x, matrix(layout.targets, layout.patches, layout.targetWidth))
	ones := b.floats(slices.Repeat([]float32{1}, layout.patches), 1, layout.patches)
	gradients := make([]string, 2*len(layers))
	for i, layer := range slices.Backward(layers) {
		gradients[2*i] = b.reshape(b.opWith("Gemm", attrs{"transA": 1}, neighbourhoods[i], slope), -1)
		gradients[2*i+1] = b.reshape(b.op("MatMul", ones, slope), -1)
		if i > 0 {
			// The slope passes back through a convolution with the mirrored kernel, and then through the ReLU.
			byTap := b.transpose(b.reshape(weights[i], -1, layer.inputs, layer.outputs), 0, 2, 1)
			slope = b.op("MatMul", l.neighbourhoods(b, slope, layer.kernel, -1), b.reshape(byTap, -1, layer.inputs))
			slope = b.op("Mul", slope, b.op("Sign", activations[i]))
		}
	}
	b.output(TensorOutput, b.opWith("Concat", attrs{"axis": 0}, gradients...), -1, 1, 1, layout.features)
	return onnx.Extend(onnx.Empty("gradient"), b.Extension)
}

// lossSlope returns the derivative of the loss by the head's output. The loss is the logistic loss for the score, the
// Huber loss for the box, and the cross-entropy for the class.
func (l *DetectorLearner) lossSlope(b *builder, output, targets string) string {
	const boxWeight, huberDelta = 2, 0.2
	classes := len(l.detector.Classes)
	columns := func(x string, from, count int) string { return b.slice(x, 1, from, from+count) }
	score := b.op("Sub", b.op("Sigmoid", columns(output, 0, 1)), columns(targets, 0, 1))
	box := b.op("Sub", columns(output, 1, boxOutputs-1), columns(targets, 1, boxOutputs-1))
	box = b.op("Mul", b.op("Clip", box, b.scalar(-huberDelta), b.scalar(huberDelta)), b.scalar(boxWeight/huberDelta))
	box = b.op("Mul", box, columns(targets, boxWeightColumn, 1))
	class := b.op("Mul", b.op("Softmax", columns(output, boxOutputs, classes)), columns(targets, classWeightColumn, 1))
	class = b.op("Sub", class, columns(targets, firstClassColumn, classes))
	return b.opWith("Concat", attrs{"axis": 1}, score, box, class)
}

// neighbourhoods turns x, of the shape [patches, headWidth], into [patches, kernel * kernel * headWidth]. Each row then
// has the rows of the patch's neighbours, with zeros beyond the window. The direction -1 reverses their order.
func (l *DetectorLearner) neighbourhoods(b *builder, x string, kernel, direction int) string {
	if kernel == 1 {
		return x
	}
	patches := l.layout().patches
	var indices []int
	for p := range patches {
		row, column := p/l.columns%l.rows, p%l.columns
		for tap := range kernel * kernel {
			down, right := direction*(tap/kernel-kernel/2), direction*(tap%kernel-kernel/2)
			neighbour := p + down*l.columns + right
			if row+down < 0 || row+down >= l.rows || column+right < 0 || column+right >= l.columns {
				neighbour = patches
			}
			indices = append(indices, neighbour)
		}
	}
	withZeros := b.opWith("Concat", attrs{"axis": 0}, x, b.floats(make([]float32, headWidth), 1, headWidth))
	return b.reshape(b.op("Gather", withZeros, b.ints(indices...)), patches, -1)
}
