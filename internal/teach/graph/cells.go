package graph

import "slices"

// onnxInt32 is ONNX's element type code for int32.
const onnxInt32 = 6

// cellTerm adds the graph nodes that score patches in a model with several cells. banks[i] contains the good patches of
// e.Cells[i]. The output, of shape [n, patches], is each patch's weighted distance to the nearest good patch in the
// same cell. Only that cell's bank is searched, so more cells do not slow the search.
func (e Extractor) cellTerm(b *builder, x string, banks []Bank, width int) string {
	pixels := b.reshape(floatPixels, -1, 3*e.Size.Height*e.Size.Width)
	tag := b.reshape(b.opWith("Gather", attrs{"axis": 1}, pixels, b.ints(0)), -1)
	// The grid cell's index is passed in the image's first pixel. Clamp the index, because warm-up runs use arbitrary
	// pixel values.
	cell := b.opWith("Cast", attrs{"to": onnxInt32}, b.op("Min", tag, b.scalar(float64(len(banks)-1))))
	ofCell := func(values []float32, shape ...int) string {
		return b.op("Gather", b.floats(values, append([]int{len(banks)}, shape...)...), cell)
	}

	longest := 0
	for _, bank := range banks {
		longest = max(longest, len(bank.Patches))
	}
	var patches, weights, ceilings []float32
	for _, bank := range banks {
		// Pad all banks to the same length by repeating their patches. Duplicates do not affect a nearest-neighbour
		// search.
		padded := slices.Repeat(bank.Patches, longest/len(bank.Patches)+1)[:longest]
		patches = append(patches, transposed(padded, width)...)
		weights = append(weights, float32(bank.Weight))
		ceilings = append(ceilings, float32(1-bank.Offset))
	}
	nearest := b.reduce("ReduceMax", b.op("MatMul", x, ofCell(patches, width, longest/width)))
	return b.op("Mul", b.op("Relu", b.op("Sub", ofCell(ceilings, 1), nearest)), ofCell(weights, 1))
}
