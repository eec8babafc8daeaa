package benchmarks

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/assay-vision/assay/models/onnx"
)

// This file builds common networks with random weights, which run as fast as trained ones. Their last layers have
// small weights beside a large bias, so that every runtime and precision gives nearly the same answer.

const (
	networkInput  = "images"
	networkOutput = "output"
	// networkClasses is a usual number of classes for inspection.
	networkClasses = 6
	headGain       = 0.02
)

type attributes = map[string]any

// network is an ONNX graph that is being built.
type network struct {
	onnx.Extension
	networkOptions
	random *rand.Rand
}

// networkOptions are the ways in which a network can differ from the default export, which has a fixed batch of one.
type networkOptions struct {
	dynamicBatch bool
	// findsNothingInBlack makes a detector find no object in a black image. Its golden set can then have a good part
	// beside the defective one, which shows the node that the objects are defects.
	findsNothingInBlack bool
}

// batchAxis returns the length of the batch axis as a graph declares it, where -1 is a dynamic length.
func (o networkOptions) batchAxis() int64 {
	if o.dynamicBatch {
		return -1
	}
	return 1
}

// tensor is an image tensor with its number of channels.
type tensor struct {
	name     string
	channels int
}

func newNetwork(side int64, o networkOptions) (*network, tensor) {
	n := &network{networkOptions: o, random: rand.New(rand.NewPCG(1, 2))}
	n.Inputs = []onnx.Tensor{{Name: networkInput, Type: "float32", Shape: []int64{o.batchAxis(), 3, side, side}}}
	return n, tensor{networkInput, 3}
}

// file ends the graph with the node that was added last. The shape is that of one sample's output.
func (n *network) file(shape ...int64) ([]byte, error) {
	n.Nodes[len(n.Nodes)-1].Outputs = []string{networkOutput}
	shape = append([]int64{n.batchAxis()}, shape...)
	n.Outputs = []onnx.Tensor{{Name: networkOutput, Type: "float32", Shape: shape}}
	return onnx.Extend(onnx.Empty("benchmark"), n.Extension)
}

func (n *network) op(op string, a attributes, inputs ...string) string {
	name := fmt.Sprint("t", len(n.Nodes))
	n.Nodes = append(n.Nodes, onnx.Node{Op: op, Inputs: inputs, Outputs: []string{name}, Attributes: a})
	return name
}

func (n *network) constant(w onnx.Weight) string {
	w.Name = fmt.Sprint("w", len(n.Weights))
	n.Weights = append(n.Weights, w)
	return w.Name
}

func (n *network) ints(values ...int64) string {
	return n.constant(onnx.Weight{Shape: []int{len(values)}, Ints: values})
}

// reshape gives each sample a new shape.
func (n *network) reshape(x string, shape ...int64) string {
	batch := max(n.batchAxis(), 0) // Reshape keeps the length of an axis for which it gets 0.
	return n.op("Reshape", nil, x, n.ints(append([]int64{batch}, shape...)...))
}

func (n *network) floats(values []float32, shape ...int) string {
	return n.constant(onnx.Weight{Shape: shape, Floats: values})
}

// weights uses He's initialisation, times a gain. The first axis is that of the outputs.
func (n *network) weights(gain float64, shape ...int) string {
	inputs := 1
	for _, length := range shape[1:] {
		inputs *= length
	}
	values := make([]float32, shape[0]*inputs)
	for i := range values {
		values[i] = float32(gain * n.random.NormFloat64() * math.Sqrt(2/float64(inputs)))
	}
	return n.floats(values, shape...)
}

func (n *network) conv(x tensor, channels, kernel, stride int, gain float64) tensor {
	pad := kernel / 2
	a := attributes{"strides": []int{stride, stride}, "pads": []int{pad, pad, pad, pad}}
	weights := n.weights(gain, channels, x.channels, kernel, kernel)
	return tensor{n.op("Conv", a, x.name, weights, n.weights(0.1, channels)), channels}
}

func (n *network) relu(x tensor) tensor { return tensor{n.op("Relu", nil, x.name), x.channels} }

func (n *network) add(x, y tensor) tensor {
	return tensor{n.op("Add", nil, x.name, y.name), x.channels}
}

func (n *network) maxPool(x tensor, kernel, stride int) tensor {
	pad := kernel / 2
	a := attributes{
		"kernel_shape": []int{kernel, kernel},
		"strides":      []int{stride, stride},
		"pads":         []int{pad, pad, pad, pad},
	}
	return tensor{n.op("MaxPool", a, x.name), x.channels}
}

func (n *network) concat(all ...tensor) (joined tensor) {
	var names []string
	for _, x := range all {
		names = append(names, x.name)
		joined.channels += x.channels
	}
	joined.name = n.op("Concat", attributes{"axis": 1}, names...)
	return joined
}

// split divides the channels, of which the first tensor gets the given number.
func (n *network) split(x tensor, channels int) (first, second tensor) {
	sizes := n.ints(int64(channels), int64(x.channels-channels))
	first = tensor{n.op("Split", attributes{"axis": 1}, x.name, sizes), channels}
	second = tensor{first.name + "b", x.channels - channels}
	n.Nodes[len(n.Nodes)-1].Outputs = []string{first.name, second.name}
	return first, second
}

// resNet50 returns torchvision's ResNet-50 for 224 px, with its batch normalisation folded, and with a softmax.
func resNet50(o networkOptions) ([]byte, error) {
	n, x := newNetwork(224, o)
	x = n.maxPool(n.relu(n.conv(x, 64, 7, 2, 1)), 3, 2)
	for stage, blocks := range []int{3, 4, 6, 3} {
		width := 64 << stage
		for block := range blocks {
			stride := 1
			if block == 0 && stage > 0 {
				stride = 2
			}
			y := n.relu(n.conv(n.relu(n.conv(x, width, 1, 1, 1)), width, 3, stride, 1))
			y = n.conv(y, 4*width, 1, 1, 0.25) // A small gain keeps the sums of 16 blocks from growing.
			if block == 0 {
				x = n.conv(x, 4*width, 1, stride, 1)
			}
			x = n.relu(n.add(y, x))
		}
	}
	features := n.op("Flatten", nil, n.op("GlobalAveragePool", nil, x.name))
	bias := make([]float32, networkClasses)
	bias[0] = 3
	weights := n.weights(headGain, networkClasses, x.channels)
	n.op("Softmax", nil, n.op("Gemm", attributes{"transB": 1}, features, weights, n.floats(bias, networkClasses)))
	return n.file(networkClasses)
}

// silu is Ultralytics' module Conv.
func (n *network) silu(x tensor, channels, kernel, stride int) tensor {
	y := n.conv(x, channels, kernel, stride, 1)
	return tensor{n.op("Mul", nil, y.name, n.op("Sigmoid", nil, y.name)), channels}
}

// c2f is Ultralytics' module of that name.
func (n *network) c2f(x tensor, channels, repeats int, shortcut bool) tensor {
	first, last := n.split(n.silu(x, channels, 1, 1), channels/2)
	all := []tensor{first, last}
	for range repeats {
		y := n.silu(n.silu(last, last.channels, 3, 1), last.channels, 3, 1)
		if shortcut {
			y = n.add(last, y)
		}
		last = y
		all = append(all, y)
	}
	return n.silu(n.concat(all...), channels, 1, 1)
}

func (n *network) upsample(x tensor) tensor {
	a := attributes{"mode": "nearest", "coordinate_transformation_mode": "asymmetric", "nearest_mode": "floor"}
	return tensor{n.op("Resize", a, x.name, "", n.floats([]float32{1, 1, 2, 2}, 4)), x.channels}
}

const yoloSide = 640

func yolov8n(o networkOptions) ([]byte, error) { return yolov8(16, o) }

func yolov8s(o networkOptions) ([]byte, error) { return yolov8(32, o) }

// yolov8 returns YOLOv8 for 640 px, as Ultralytics 8.0 to 8.3 export it. The width is the number of channels of its
// first layer. It finds a few objects in every image.
func yolov8(width int, o networkOptions) ([]byte, error) {
	n, x := newNetwork(yoloSide, o)
	x = n.c2f(n.silu(n.silu(x, width, 3, 2), 2*width, 3, 2), 2*width, 1, true)
	p3 := n.c2f(n.silu(x, 4*width, 3, 2), 4*width, 2, true)
	p4 := n.c2f(n.silu(p3, 8*width, 3, 2), 8*width, 2, true)
	pyramid := []tensor{n.silu(n.c2f(n.silu(p4, 16*width, 3, 2), 16*width, 1, true), 8*width, 1, 1)}
	for i := range 3 {
		pyramid = append(pyramid, n.maxPool(pyramid[i], 5, 1))
	}
	p5 := n.silu(n.concat(pyramid...), 16*width, 1, 1)
	middle := n.c2f(n.concat(n.upsample(p5), p4), 8*width, 1, false)
	small := n.c2f(n.concat(n.upsample(middle), p3), 4*width, 1, false)
	medium := n.c2f(n.concat(n.silu(small, 4*width, 3, 2), middle), 8*width, 1, false)
	large := n.c2f(n.concat(n.silu(medium, 8*width, 3, 2), p5), 16*width, 1, false)
	return n.file(4+networkClasses, int64(n.detect(small, medium, large)))
}

// detect adds Ultralytics' module Detect for the strides 8, 16 and 32, and returns the number of anchors.
func (n *network) detect(levels ...tensor) (anchors int) {
	const bins = 16 // bins is the length of the distribution of each side of a box.
	var rows []string
	var xs, ys, strides []float32
	for level, x := range levels {
		branch := func(hidden, channels int) tensor {
			return n.conv(n.silu(n.silu(x, hidden, 3, 1), hidden, 3, 1), channels, 1, 1, headGain)
		}
		both := n.concat(branch(4*bins, 4*bins), branch(levels[0].channels, networkClasses))
		rows = append(rows, n.reshape(both.name, int64(both.channels), -1))
		stride := 8 << level
		for cell := range yoloSide / stride * yoloSide / stride {
			xs = append(xs, float32(cell%(yoloSide/stride))+0.5)
			ys = append(ys, float32(cell/(yoloSide/stride))+0.5)
			strides = append(strides, float32(stride))
		}
	}
	anchors = len(strides)
	steps := make([]float32, bins)
	for i := range steps {
		steps[i] = float32(i)
	}
	all := tensor{n.op("Concat", attributes{"axis": 2}, rows...), 4*bins + networkClasses}
	distributions, classes := n.split(all, 4*bins)
	sides := n.reshape(distributions.name, 4, bins, -1)
	sides = n.op("Softmax", attributes{"axis": 1}, n.op("Transpose", attributes{"perm": []int{0, 2, 1, 3}}, sides))
	sides = n.reshape(n.op("Conv", nil, sides, n.floats(steps, 1, bins, 1, 1)), 4, -1)
	before, after := n.split(tensor{sides, 4}, 2)
	centres := n.floats(append(xs, ys...), 1, 2, anchors)
	low, high := n.op("Sub", nil, centres, before.name), n.op("Add", nil, centres, after.name)
	centre := n.op("Div", nil, n.op("Add", nil, low, high), n.floats([]float32{2}))
	boxes := n.op("Concat", attributes{"axis": 1}, centre, n.op("Sub", nil, high, low))
	scores := n.op("Sigmoid", nil, n.op("Add", nil, classes.name, n.objectBias(anchors)))
	n.op("Concat", attributes{"axis": 1}, n.op("Mul", nil, boxes, n.floats(strides, 1, anchors)), scores)
	return anchors
}

// objectBias returns the bias of each class at each anchor, which decides where the detector finds objects.
func (n *network) objectBias(anchors int) string {
	const objects, absent, present = 4, -8, 2
	bias := slices.Repeat([]float32{absent}, networkClasses*anchors)
	for i := range objects { // These cells lie on the diagonal of the finest grid.
		bias[i*anchors+(i+1)*16*(yoloSide/8+1)] = present
	}
	name := n.floats(bias, 1, networkClasses, anchors)
	if !n.findsNothingInBlack {
		return name
	}
	// The limit is `absent` if the image's central pixel is black, and above `present` from a grey value of 3 on.
	const centre = yoloSide / 2
	pixel := n.op("Slice", nil, networkInput, n.ints(0, centre, centre), n.ints(1, centre+1, centre+1), n.ints(1, 2, 3))
	brightness := n.op("Mul", nil, n.reshape(pixel, 1, 1), n.floats([]float32{1000}))
	return n.op("Min", nil, name, n.op("Add", nil, brightness, n.floats([]float32{absent})))
}
