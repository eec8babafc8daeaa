package taught

import (
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// hiddenUnits is the width of a Network's hidden layer.
const hiddenUnits = 32

// Layer is a dense layer.
type Layer struct {
	Weights []float32 // [outputs, inputs]
	Bias    []float32 // [outputs]
}

func (l Layer) inputs() int { return len(l.Weights) / len(l.Bias) }

func (l Layer) row(output int) []float32 { return l.Weights[output*l.inputs():][:l.inputs()] }

// Network gives a patch a logit, by one hidden layer of ReLU units. It takes the maps of Extractor.LabelMaps, joined.
type Network struct{ Hidden, Output Layer }

// Classifier is the part of a model that is learned from labels: the networks of all folds of the cross-validation.
//
// Each network gives the image a distance of its own, and the model has their mean. Averaging their maps instead would
// give lower scores than the held-out ones that set the threshold, because the networks peak at different patches.
type Classifier struct {
	Networks          []Network
	Gain, Zero, Floor float64 // see Distance
}

// Distance returns the distance of a patch, given the sum of the banks' terms. The logit never lowers it, so being
// unlike the known defects cannot hide an unknown one. Floor makes up for the threshold that the logits raise.
func (c Classifier) Distance(nearest, logit float64) float64 {
	return max(nearest+c.Gain*max(logit-c.Zero, 0), c.Floor*nearest)
}

// classify is Distance in a graph. It turns nearest, [n, 1, patches], into [n, networks, patches].
func (b *builder) classify(c Classifier, nearest, features string) string {
	term := b.op("Mul", b.op("Relu", b.op("Sub", b.logits(features, c.Networks), b.scalar(c.Zero))), b.scalar(c.Gain))
	return b.op("Max", b.op("Add", nearest, term), b.op("Mul", nearest, b.scalar(c.Floor)))
}

// Logits returns a graph that takes features, [n, 1, patches, width]. Its TensorOutput is [n, 1, networks, patches].
// SimilarityManifest opens it.
func Logits(patches int, networks []Network) ([]byte, error) {
	b := &builder{}
	width := networks[0].Hidden.inputs()
	x := b.reshape(b.input(floatInput, models.Float32, -1, 1, patches, width), -1, patches, width)
	b.output(TensorOutput, b.logits(x, networks), -1, 1, len(networks), patches)
	return onnx.Extend(onnx.Empty("logits"), b.Extension)
}

// logits turns [n, patches, width] into [n, networks, patches]. The networks run as one, whose output layer is block
// diagonal.
func (b *builder) logits(x string, networks []Network) string {
	var hidden, output Layer
	for i, n := range networks {
		hidden.Weights = append(hidden.Weights, n.Hidden.Weights...)
		hidden.Bias = append(hidden.Bias, n.Hidden.Bias...)
		before := make([]float32, i*hiddenUnits)
		after := make([]float32, (len(networks)-1-i)*hiddenUnits)
		output.Weights = slices.Concat(output.Weights, before, n.Output.Weights, after)
		output.Bias = append(output.Bias, n.Output.Bias...)
	}
	return b.transpose(b.dense(b.op("Relu", b.dense(x, hidden)), output), 0, 2, 1)
}

// dense applies a layer to the last axis of x.
func (b *builder) dense(x string, l Layer) string {
	weights := b.floats(transposed(l.Weights, l.inputs()), l.inputs(), len(l.Bias))
	return b.op("Add", b.op("MatMul", x, weights), b.floats(l.Bias, len(l.Bias)))
}
