package graph

import (
	"math"
	"slices"

	"github.com/assay-vision/assay/inference/parallel"
	"github.com/assay-vision/assay/models/onnx"
)

// Int8Variant and Int8File are the variant name and the file name of a model's quantised version.
const (
	Int8Variant = "int8"
	Int8File    = "model.int8.onnx"
)

const (
	// maxBankValue limits quantised values to about 7 bits, so that all processors compute the same results. Larger
	// values would overflow the 16-bit intermediate sums on x86 processors without the VNNI instructions.
	maxBankValue = 64
	// searchBlock is how many memory bank entries the nearest-neighbour search processes at a time. It is small enough
	// for the results to stay in the CPU cache.
	searchBlock = 576
)

// int8Search contains the quantised operands of a nearest-neighbour search. The cosine similarity of two vectors is
// dot(query[i], bank[j]) * gain[i].
type int8Search struct {
	// query and zeroPoint are tensor names. query contains the input features, quantised to uint8, with shape [...,
	// patches, width]. zeroPoint contains the uint8 value that stands for 0.
	query, zeroPoint string
	gain             string // gain names a tensor with one scale factor per patch, with shape [..., patches, 1].
	bank             []int8 // bank contains the quantised feature vectors of the good patches, one after another.
}

// newInt8Search prepares an 8-bit nearest-neighbour search. It quantises x, the features of the input image, and bank,
// the features of good parts. Each patch of x is scaled separately, so that large values are not clipped and the images
// of a batch do not affect each other.
func (b *builder) newInt8Search(x string, bank []float32, width int) int8Search {
	const tiny = 1e-6
	lastAxis := attrs{"axes": []int{-1}}
	largest := b.op("Max", b.opWith("ReduceMax", lastAxis, b.op("Abs", x)), b.scalar(tiny))
	scaled := b.op("Mul", x, b.op("Div", b.scalar(math.MaxInt8), largest))
	s := int8Search{zeroPoint: b.constant(onnx.Weight{Uint8s: []uint8{-math.MinInt8}})}
	s.query = b.op("QuantizeLinear", scaled, b.scalar(1), s.zeroPoint)
	var step float64
	s.bank, step = quantizeBank(bank, width)
	// Normalise by the length of the quantised query, not of the original. The two lengths differ slightly, and that
	// difference would dominate the error when patches are similar.
	rounded := b.op("DequantizeLinear", s.query, b.scalar(1), s.zeroPoint)
	s.gain = b.op("Div", b.scalar(step), b.op("Max", b.opWith("ReduceL2", lastAxis, rounded), b.scalar(tiny)))
	return s
}

// products adds an ONNX node that computes the int32 dot product of s.query with each vector in the slice `part`.
func (s int8Search) products(b *builder, part []int8, width int) string {
	weights := onnx.Weight{Shape: []int{width, len(part) / width}, Int8s: transposed(part, width)}
	return b.op("MatMulInteger", s.query, b.constant(weights), s.zeroPoint)
}

// int8Cosines computes the cosine similarity of each patch in x to each vector in bank, using 8-bit arithmetic.
func (b *builder) int8Cosines(x string, bank []float32, width int) string {
	s := b.newInt8Search(x, bank, width)
	return b.op("Mul", b.opWith("Cast", attrs{"to": onnxFloat}, s.products(b, s.bank, width)), s.gain)
}

// int8Nearest finds each patch's highest cosine similarity to any vector in bank, using 8-bit arithmetic.
func (b *builder) int8Nearest(x string, bank []float32, width int) string {
	s := b.newInt8Search(x, bank, width)
	var maxima []string
	for block := range slices.Chunk(s.bank, searchBlock*width) {
		maxima = append(maxima, b.reduce("ReduceMax", s.products(b, block, width)))
	}
	best := b.opWith("Cast", attrs{"to": onnxFloat}, b.fold("Max", maxima))
	return b.op("Mul", best, b.op("Squeeze", s.gain, b.ints(-1)))
}

// quantizeBank quantises unit-length feature vectors to int8, so that bank[i] is about values[i] * step.
//
// A vector should still match its quantised copy perfectly, with a dot product of 1. Plain rounding misses that by
// about 0.002, which is too much for a model with a small threshold. So each vector is stretched slightly before
// rounding, and bisection finds the best stretch.
func quantizeBank(bank []float32, width int) (values []int8, step float64) {
	const maxStretch, bisections = 0.01, 8
	largest := max(maxAbs(bank), minThreshold)
	step = float64(largest) * (1 + maxStretch) / maxBankValue
	values = make([]int8, len(bank))
	parallel.For(len(bank)/width, func(vector int) {
		at := vector * width
		stretch := 1.0
		change := maxStretch
		for range bisections {
			cosine := 0.0
			gain := stretch / step
			for i, v := range bank[at : at+width] {
				whole := math.RoundToEven(float64(v) * gain)
				values[at+i] = int8(whole)
				cosine += whole * float64(v)
			}
			change /= 2
			stretch += math.Copysign(change, 1-cosine*step)
		}
	})
	return values, step
}

// maxAbs returns the largest absolute value. It avoids the built-in max, whose handling of NaN is slow.
func maxAbs(values []float32) (largest float32) {
	for _, v := range values {
		if v > largest {
			largest = v
		} else if -v > largest {
			largest = -v
		}
	}
	return largest
}
