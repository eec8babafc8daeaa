package graph

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

const (
	dinoLayers = 10 // only the first 10 of DINOv2's 12 layers are used
	// dinoMiddle is a middle layer whose output is used in addition to the last layer's. It captures texture, while the
	// last layer captures shape.
	dinoMiddle = 6
	dinoHeads  = 6
	dinoStride = 14 // dinoStride is the side length of a DINOv2 image patch, in pixels.

	// dinoPrefix is the name prefix of the pretrained DINOv2 weights in an ONNX file. A float model contains these
	// weights unchanged, so retraining can read them back from the model.
	dinoPrefix = "dinov2/"
	digestKey  = "assay.taught.dinov2.sha256"

	classToken = "embeddings.cls_token"
	positions  = "embeddings.position_embeddings"
	projection = "embeddings.patch_embeddings.projection"
)

// DINO is the feature extractor of the more accurate model type, Fine. It consists of the first layers of DINOv2 (Oquab
// et al. 2023, arXiv 2304.07193), and matches Dinov2Model in Hugging Face transformers.
type DINO struct {
	weights map[string]onnx.Weight
	width   int // width is the number of features per image patch.
	grid    int // grid is the side length of the pretrained position embeddings, in patches.
	digest  string
	// int8Layers returns the quantised layers. They are computed once, because teaching builds several int8 graphs.
	int8Layers func() []int8Layer
}

// Multiplications returns how many multiplications the layers need for an image with the given number of patches.
func (d *DINO) Multiplications(patches int) float64 {
	const matrices = 12 // A layer has four square matrices for its attention, and two that are four times as large.
	return dinoLayers * float64(patches) * float64(d.width) * float64(matrices*d.width+2*patches)
}

// DINOShapes returns the name and shape of each weight tensor that NewDINO needs. For DINOv2-small, width is 384 and
// grid is 37.
func DINOShapes(width, grid int) map[string][]int {
	shapes := map[string][]int{classToken: {1, 1, width}, positions: {1, 1 + grid*grid, width}}
	affine := func(name string, shape ...int) {
		shapes[name+".weight"] = shape
		shapes[name+".bias"] = shape[:1]
	}
	affine(projection, width, 3, dinoStride, dinoStride)
	affine("layernorm", width)
	for i := range dinoLayers {
		layer := layerName(i)
		for _, name := range []string{"attention.query", "attention.key", "attention.value", "output.dense"} {
			affine(layer+"attention."+name, width, width)
		}
		affine(layer+"mlp.fc1", 4*width, width)
		affine(layer+"mlp.fc2", width, 4*width)
		for _, n := range []string{"1", "2"} {
			affine(layer+"norm"+n, width)
			shapes[layer+"layer_scale"+n+".lambda1"] = []int{width}
		}
	}
	return shapes
}

func layerName(i int) string { return fmt.Sprintf("encoder.layer.%d.", i) }

// NewDINO builds the backbone from a checkpoint's weights, keyed by name. The error wraps inspection.ErrInvalid.
func NewDINO(weights map[string]onnx.Weight) (*DINO, error) { return newDINO(weights, nil) }

func newDINO(weights map[string]onnx.Weight, cache *diskcache.Cache) (*DINO, error) {
	shape := weights[positions].Shape
	if len(shape) != 3 || shape[1] < 2 || shape[2]%dinoHeads != 0 {
		return nil, fmt.Errorf("%w: the file contains no DINOv2 weights", inspection.ErrInvalid)
	}
	d := &DINO{
		weights: weights,
		width:   shape[2],
		grid:    int(math.Sqrt(float64(shape[1] - 1))),
	}
	shapes := DINOShapes(d.width, d.grid)
	var values [][]float32
	for _, name := range slices.Sorted(maps.Keys(shapes)) {
		if got := weights[name].Shape; !slices.Equal(got, shapes[name]) {
			return nil, fmt.Errorf("%w: weight %s has the shape %v, want %v",
				inspection.ErrInvalid, name, got, shapes[name])
		}
		values = append(values, weights[name].Floats)
	}
	// The key is a much faster hash of the same values, so damaged weights never get the digest of intact ones.
	if key := diskcache.KeyOf("digest", values); !cache.Load(key, &d.digest) {
		sum := sha256.New()
		var data []byte
		for _, tensor := range values {
			data = data[:0]
			for _, v := range tensor {
				data = binary.LittleEndian.AppendUint32(data, math.Float32bits(v))
			}
			sum.Write(data)
		}
		d.digest = hex.EncodeToString(sum.Sum(nil))
		cache.Store(key, d.digest)
	}
	d.int8Layers = sync.OnceValue(func() []int8Layer {
		return parallel.Map(Indices(dinoLayers), func(i int) int8Layer { return d.quantize(i, cache) })
	})
	return d, nil
}

// ReadDINO reads the DINOv2 weights from an ONNX file, which may come from DINO.File or be a trained Fine model. It
// verifies the weights' checksum, because damaged weights would still give plausible scores. The error wraps
// inspection.ErrInvalid.
func ReadDINO(file []byte) (*DINO, error) { return ReadCachedDINO(file, nil) }

// ReadCachedDINO is like ReadDINO, but keeps the weights' checksum and the quantised layers in a cache.
func ReadCachedDINO(file []byte, cache *diskcache.Cache) (*DINO, error) {
	m, err := onnx.Read(file)
	if err != nil {
		return nil, err
	}
	weights, err := onnx.ReadWeights(file, dinoPrefix)
	if err != nil {
		return nil, err
	}
	d, err := newDINO(weights, cache)
	if err == nil && d.digest != m.Metadata[digestKey] {
		return nil, fmt.Errorf("%w: the DINOv2 weights do not match their checksum", inspection.ErrInvalid)
	}
	return d, err
}

// File returns the network as an ONNX file. The input is RGB with ImageNet normalisation, and has the shape [n, 3, 196,
// 266]. The output has the shape [n, patches, width]. The input is deliberately not square, so that tests notice
// swapped axes.
func (d *DINO) File() ([]byte, error) {
	const rows, columns = 14, 19
	b := dinoBuilder{builder: &builder{}, DINO: d, rows: rows, columns: columns}
	image := b.input(floatInput, models.Float32, -1, 3, rows*dinoStride, columns*dinoStride)
	b.output(TensorOutput, b.patchFeatures(b.lateLayers(b.earlyLayers(image), b.tokens())), -1, rows*columns, d.width)
	b.Metadata = map[string]string{digestKey: d.digest, "license": "facebook/dinov2-small, Apache-2.0"}
	return onnx.Extend(onnx.Empty("dinov2"), b.Extension)
}

// dinoBuilder builds the ONNX graph of DINOv2 for an image of rows x columns patches. Nodes that depend only on weights
// cost nothing at run time, because ONNX Runtime evaluates them while loading.
type dinoBuilder struct {
	*builder
	*DINO
	rows, columns int
	inInt8        bool
	isRepeat      bool // isRepeat is true if the graph may already have the same layers for a coarser scale.
}

func (b dinoBuilder) weight(name string) string {
	w := b.weights[name]
	w.Name = dinoPrefix + name
	return b.constant(w)
}

// putWeightsFirst moves the pretrained DINOv2 weights to the front of b.Weights. All models of the same precision then
// have a common prefix of weights, which they can share.
func (b dinoBuilder) putWeightsFirst() {
	var shared, own []onnx.Weight
	for _, w := range b.Weights {
		if strings.HasPrefix(w.Name, dinoPrefix) {
			shared = append(shared, w)
		} else {
			own = append(own, w)
		}
	}
	b.Weights = slices.Concat(shared, own)
	b.backbone.Weights = len(shared)
}

// adapt converts the image that e has normalised for EfficientNet into input for DINOv2. It changes the normalisation,
// and scales the image so that each of e's patches has dinoStride pixels.
func (b dinoBuilder) adapt(e Extractor) string {
	x := e.normalized()
	switch e.Size.Patch {
	case finerPatch:
	case coarserPatch:
		x = b.averageSquares(x, coarserPatch/dinoStride)
	default:
		const ratio = float32(dinoStride) / Stride
		x = b.opWith("Resize", attrs{"mode": "linear"}, x, "", b.floats([]float32{1, 1, ratio, ratio}, 4))
	}
	mean := []float32{0.485, 0.456, 0.406}
	std := []float32{0.229, 0.224, 0.225}
	gain := make([]float32, 3)
	offset := make([]float32, 3)
	for c := range gain {
		gain[c] = inputStd / 255. / std[c]
		offset[c] = (inputMean/255. - mean[c]) / std[c]
	}
	return b.op("Add", b.op("Mul", x, b.floats(gain, 3, 1, 1)), b.floats(offset, 3, 1, 1))
}

// earlyLayers adds the layers up to dinoMiddle as the backbone's first stage. It returns their hidden state, which has
// the shape [n, tokens, width].
func (b dinoBuilder) earlyLayers(image string) string {
	// These two weights come first in the float graphs of all versions, which thus share their weights on disk.
	b.weight("layernorm.weight")
	b.weight("layernorm.bias")
	in, out := b.stage("early/", b.embed(image), b.tokens(), 0, dinoMiddle)
	b.backbone.Inputs = append(b.backbone.Inputs, in)
	b.backbone.Outputs = append(b.backbone.Outputs, out)
	return out.Name
}

// lateLayers adds the remaining layers as the backbone's second stage. Their input and their result are hidden states
// of the shape [n, tokens, width]. The first token must be the class token, and the others may be any of the patches.
func (b dinoBuilder) lateLayers(state string, tokens int) string {
	in, out := b.stage("late/", state, tokens, dinoMiddle, dinoLayers)
	second := cmp.Or(b.backbone.Second, &onnx.SecondStage{})
	second.Inputs = append(second.Inputs, in)
	second.Outputs = append(second.Outputs, out)
	b.backbone.Second = second
	b.putWeightsFirst()
	return out.Name
}

// stage adds the layers with the indices from to to-1. Models can share a stage only if its bytes are identical. So the
// stage numbers its tensors in a scope of its own, and reads the number of tokens from its input's shape.
func (b dinoBuilder) stage(scope, state string, tokens, from, to int) (in, out onnx.Tensor) {
	outer := b.builder
	b.builder = &builder{scope: scope}
	if b.isRepeat {
		b.repeat = "finer/"
	}
	input := b.op("Identity", state)
	shape := b.op("Shape", input)
	x := b.reshape(input, -1, b.width)
	for i := from; i < to; i++ {
		if b.inInt8 {
			x = b.op("Add", x, b.int8Attention(x, i, shape))
		} else {
			x = b.op("Add", x, b.attention(x, layerName(i), shape))
		}
		// Do not quantise the first layer's MLP, because its extreme values would cause large rounding errors.
		if b.inInt8 && i > 0 {
			x = b.op("Add", x, b.int8MLP(x, i))
		} else {
			x = b.op("Add", x, b.mlp(x, layerName(i)))
		}
	}
	x = b.op("Reshape", x, shape)
	outer.Nodes = append(outer.Nodes, b.Nodes...)
	for _, w := range b.Weights {
		outer.constant(w)
	}
	return floatTensor(input, -1, tokens, b.width), floatTensor(x, -1, tokens, b.width)
}

// patchFeatures drops the class token from a hidden state, and applies DINOv2's final normalisation to the patches.
func (b dinoBuilder) patchFeatures(state string) string {
	return b.norm(b.slice(state, 1, 1, b.tokens()), "layernorm")
}

func (b dinoBuilder) tokens() int { return 1 + b.rows*b.columns }

// embed adds the nodes that turn an image into transformer tokens: one class token, followed by one token per patch.
// The result has the shape [n, tokens, width].
func (b dinoBuilder) embed(image string) string {
	flatten := func(x string) string {
		return b.transpose(b.reshape(x, -1, b.width, b.rows*b.columns), 0, 2, 1)
	}
	all := b.weight(positions)
	grid := b.reshape(b.transpose(b.slice(all, 1, 1, 1+b.grid*b.grid), 0, 2, 1), 1, b.width, b.grid, b.grid)
	// Resize the position embeddings to the image's grid. ONNX's default cubic mode matches PyTorch's bicubic mode
	// without align_corners.
	grid = b.opWith("Resize", attrs{"mode": "cubic"}, grid, "", "", b.ints(1, b.width, b.rows, b.columns))
	fixed := b.opWith("Concat", attrs{"axis": 1}, b.op("Add", b.weight(classToken), b.slice(all, 1, 0, 1)),
		flatten(grid))

	x := b.opWith("Conv", attrs{"strides": []int{dinoStride, dinoStride}},
		image, b.weight(projection+".weight"), b.weight(projection+".bias"))
	// Prepend a row of zeros, to which the next line adds the class token.
	x = b.op("Pad", flatten(x), b.ints(0, 1, 0, 0, 0, 0))
	return b.op("Add", x, fixed)
}

// attention adds a layer's self-attention, and returns what it adds to x. The tensor x has the shape [n*tokens, width],
// and `shape` names a tensor with the values n, tokens and width.
func (b dinoBuilder) attention(x, layer, shape string) string {
	headWidth := b.width / dinoHeads
	byHead := b.opWith("Concat", attrs{"axis": 0}, b.slice(shape, 0, 0, 2), b.ints(dinoHeads, headWidth))
	x = b.norm(x, layer+"norm1")
	heads := func(name, gain string, perm ...int) string {
		return b.transpose(b.op("Reshape", b.linear(x, layer+"attention.attention."+name, gain), byHead), perm...)
	}
	query := heads("query", b.scalar(1/math.Sqrt(float64(headWidth))), 0, 2, 1, 3)
	weights := b.op("Softmax", b.op("MatMul", query, heads("key", "", 0, 2, 3, 1)))
	y := b.reshape(b.transpose(b.op("MatMul", weights, heads("value", "", 0, 2, 1, 3)), 0, 2, 1, 3), -1, b.width)
	return b.linear(y, layer+"attention.output.dense", b.weight(layer+"layer_scale1.lambda1"))
}

// mlp adds a layer's multilayer perceptron, and returns what it adds to x.
func (b dinoBuilder) mlp(x, layer string) string {
	y := b.gelu(b.linear(b.norm(x, layer+"norm2"), layer+"mlp.fc1", ""))
	return b.linear(y, layer+"mlp.fc2", b.weight(layer+"layer_scale2.lambda1"))
}

// linear adds a dense layer. The argument `gain` optionally names a tensor by which the outputs are multiplied. This
// costs nothing at run time, because the gain is folded into the weights.
func (b dinoBuilder) linear(x, name, gain string) string {
	bias := b.weight(name + ".bias")
	w := b.weight(name + ".weight")
	if gain != "" {
		bias = b.op("Mul", bias, gain)
		w = b.op("Mul", w, b.reshape(gain, -1, 1))
	}
	return b.opWith("Gemm", attrs{"transB": 1}, x, w, bias)
}

func (b dinoBuilder) norm(x, name string) string {
	return b.normBy(x, b.weight(name+".weight"), b.weight(name+".bias"))
}

// normBy adds a layer normalisation. Its inputs are the tensor, the gain and optionally the bias.
func (b dinoBuilder) normBy(inputs ...string) string {
	return b.opWith("LayerNormalization", attrs{"epsilon": float32(1e-6)}, inputs...)
}

// gelu adds the GELU activation function, for which ONNX opset 17 has no operator. It uses a pattern of basic operators
// that ONNX Runtime recognises and fuses.
func (b dinoBuilder) gelu(x string) string {
	erf := b.op("Erf", b.op("Div", x, b.scalar(math.Sqrt2)))
	return b.op("Mul", b.op("Mul", x, b.op("Add", erf, b.scalar(1))), b.scalar(0.5))
}
