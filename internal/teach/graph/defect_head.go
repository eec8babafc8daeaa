package graph

import (
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// hiddenUnits is the width of a Network's hidden layer.
const hiddenUnits = 32

// Layer is a dense layer.
type Layer struct {
	Weights []float32 // Weights is a row-major matrix with one row per output and one column per input.
	Bias    []float32 // Bias has one value per output.
}

func (l Layer) inputs() int { return len(l.Weights) / len(l.Bias) }

func (l Layer) row(output int) []float32 { return l.Weights[output*l.inputs():][:l.inputs()] }

// Network is a small neural network that rates how likely an image patch is to be defective. It takes the patch's
// features, has one hidden ReLU layer, and outputs a logit.
type Network struct{ Hidden, Output Layer }

// DefectHead is the component of a model that is trained on known defects. It has one network per cross-validation
// fold.
//
// An image's score is the mean of the networks' whole-image scores. The networks must not be averaged patch by patch:
// they peak at different patches, so the scores would come out too low for the threshold.
type DefectHead struct {
	Networks []Network
	// Gain, Zero and Floor control how a patch's logit raises its anomaly distance d:
	//
	//	max(d + Gain*max(logit-Zero, 0), Floor*(d + Colour*discolouration))
	Gain, Zero, Floor float64
	// Colour is the extra weight of a patch's discolouration, which is the share of d that is due to its colour. Without
	// it, a discoloured part would stay below the higher threshold of a model with a defect head.
	Colour float64
}

// Distance rates how anomalous an image patch is. It starts from the distance to the nearest good patch, and adds a
// penalty based on the defect head's logit. The penalty is never negative, so the defect head cannot hide an unfamiliar
// defect.
//
// Adding a defect head raises the model's threshold. To keep unfamiliar defects detectable, the result is at least
// c.Floor * nearest.
func (c DefectHead) Distance(nearest, discolouration, logit float64) float64 {
	return max(nearest+c.Gain*max(logit-c.Zero, 0), c.Floor*(nearest+c.Colour*discolouration))
}

// classify adds the graph nodes that compute DefectHead.Distance. The tensors `nearest` and discolouration have the
// shape [n, 1, patches], and the result has the shape [n, networks, patches]. If c.Colour is 0, discolouration is "".
func (b *builder) classify(c DefectHead, nearest, discolouration, features string) string {
	gross := nearest
	if discolouration != "" {
		gross = b.op("Add", nearest, b.op("Mul", discolouration, b.scalar(c.Colour)))
	}
	term := b.op("Mul", b.op("Relu", b.op("Sub", b.logits(features, c.Networks), b.scalar(c.Zero))), b.scalar(c.Gain))
	return b.op("Max", b.op("Add", nearest, term), b.op("Mul", gross, b.scalar(c.Floor)))
}

// Logits returns a graph that runs the networks on features of shape [n, 1, patches, width]. Its TensorOutput has the
// shape [n, 1, networks, patches].
func Logits(patches int, networks []Network) ([]byte, error) {
	b := &builder{}
	width := networks[0].Hidden.inputs()
	x := b.reshape(b.input(floatInput, models.Float32, -1, 1, patches, width), -1, patches, width)
	b.output(TensorOutput, b.logits(x, networks), -1, 1, len(networks), patches)
	return onnx.Extend(onnx.Empty("logits"), b.Extension)
}

// logits adds ONNX nodes that apply each of the networks to x. The input has the shape [n, patches, width], and the
// result [n, networks, patches]. The networks run side by side as one wide network, with a block-diagonal output layer.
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
