package graph

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/models/onnx"
)

// int8Layer contains the quantised dense layers of one transformer layer.
type int8Layer struct{ QueryKeyValue, Output, FC1, FC2 int8Dense }

// int8Dense is a dense layer whose weights are quantised to 7 bits, with a separate scale for each output.
// Its fields are exported for the cache.
type int8Dense struct {
	Name         string
	Weights      []byte // Weights contains int8 values, with one row for each input.
	Scales, Bias []float32
}

// quantize converts the layer with the given index to int8. It first folds the gains and biases of the layer norms and
// the layer scales into the adjacent weights, and joins query, key and value into one product.
func (d *DINO) quantize(index int, cache *diskcache.Cache) (quantized int8Layer) {
	key := diskcache.KeyOf("int8 layer", d.digest, index)
	if cache.Load(key, &quantized) {
		return quantized
	}
	layer := layerName(index)
	values := func(name string) []float32 { return d.weights[layer+name].Floats }
	dense := func(names ...string) (l Layer) {
		for _, name := range names {
			l.Weights = append(l.Weights, values(name+".weight")...)
			l.Bias = append(l.Bias, values(name+".bias")...)
		}
		return l
	}
	queryKeyValue := dense("attention.attention.query", "attention.attention.key", "attention.attention.value")
	queryKeyValue.foldInput(values("norm1.weight"), values("norm1.bias"))
	output := dense("attention.output.dense")
	output.foldOutput(values("layer_scale1.lambda1"))
	fc1 := dense("mlp.fc1")
	fc1.foldInput(values("norm2.weight"), values("norm2.bias"))
	fc2 := dense("mlp.fc2")
	fc2.foldOutput(values("layer_scale2.lambda1"))
	prefix := dinoPrefix + layer + "int8."
	quantized = int8Layer{
		QueryKeyValue: queryKeyValue.quantize(prefix + "qkv"),
		Output:        output.quantize(prefix + "output"),
		FC1:           fc1.quantize(prefix + "fc1"),
		FC2:           fc2.quantize(prefix + "fc2"),
	}
	cache.Store(key, quantized)
	return quantized
}

// foldInput changes l in place, so that it computes for x what it has so far computed for gain*x + bias.
func (l Layer) foldInput(gain, bias []float32) {
	for output := range l.Bias {
		row := l.row(output)
		for i, w := range row {
			// The conversion forbids a fused multiply-add, so that all processors write the same shared weights.
			l.Bias[output] += float32(w * bias[i])
			row[i] *= gain[i]
		}
	}
}

// foldOutput changes l in place, so that each of its outputs is multiplied by a gain.
func (l Layer) foldOutput(gains []float32) {
	for output, gain := range gains {
		l.Bias[output] *= gain
		row := l.row(output)
		for i := range row {
			row[i] *= gain
		}
	}
}

func (l Layer) quantize(name string) int8Dense {
	rounded := make([]int8, 0, len(l.Weights))
	var scales []float32
	for row := range slices.Chunk(l.Weights, l.inputs()) {
		scale := max(maxAbs(row), 1e-12) / maxBankValue
		scales = append(scales, scale)
		for _, v := range row {
			rounded = append(rounded, int8(math.RoundToEven(float64(v/scale))))
		}
	}
	weights := diskcache.Bytes(transposed(rounded, l.inputs()))
	return int8Dense{Name: name, Weights: weights, Scales: scales, Bias: l.Bias}
}

// int8Attention is like attention, for the layer with the given index.
func (b dinoBuilder) int8Attention(x string, index int, shape string) string {
	layer := b.int8Layers()[index]
	joined := b.int8Linear(b.standardize(x), layer.QueryKeyValue)
	var inputs []string
	for _, part := range b.node(onnx.Node{Op: "Split", Inputs: []string{joined}, Attributes: attrs{"axis": 1}}, 3) {
		inputs = append(inputs, b.op("Reshape", part, shape))
	}
	y := b.node(onnx.Node{
		Op:         "MultiHeadAttention",
		Domain:     "com.microsoft",
		Inputs:     inputs,
		Attributes: attrs{"num_heads": dinoHeads},
	}, 1)[0]
	return b.int8Linear(b.reshape(y, -1, b.width), layer.Output)
}

// int8MLP is like mlp, for the layer with the given index.
func (b dinoBuilder) int8MLP(x string, index int) string {
	layer := b.int8Layers()[index]
	return b.int8Linear(b.gelu(b.int8Linear(b.standardize(x), layer.FC1)), layer.FC2)
}

// standardize adds a layer normalisation without gain and bias.
func (b dinoBuilder) standardize(x string) string {
	return b.normBy(x, b.floats(slices.Repeat([]float32{1}, b.width), b.width))
}

// int8Linear adds a dense layer, as the pattern of standard operators that ONNX Runtime fuses into one
// DynamicQuantizeMatMul. The fused operator is not written directly, because onnx.Int8CannotSaturate would then deny
// the graph the fast kernels.
//
// DynamicQuantizeLinear computes one scale for the whole tensor, so the images of a batch would affect each other's
// scores. Nodes of all versions therefore run a graph with this operator on one image at a time.
func (b dinoBuilder) int8Linear(x string, l int8Dense) string {
	outputs := b.node(onnx.Node{Op: "DynamicQuantizeLinear", Inputs: []string{x}}, 3)
	values, scale, zeroPoint := outputs[0], outputs[1], outputs[2]
	n := len(l.Bias)
	weights := onnx.Weight{Name: l.Name, Shape: []int{len(l.Weights) / n, n}, Int8s: diskcache.Values[int8](l.Weights)}
	scales := onnx.Weight{Name: l.Name + ".scale", Shape: []int{n}, Floats: l.Scales}
	bias := onnx.Weight{Name: l.Name + ".bias", Shape: []int{n}, Floats: l.Bias}
	sums := b.opWith("Cast", attrs{"to": onnxFloat}, b.op("MatMulInteger", values, b.constant(weights), zeroPoint))
	return b.op("Add", b.op("Mul", sums, b.op("Mul", scale, b.constant(scales))), b.constant(bias))
}
