package graph

import (
	"image"
	"math"
	"slices"

	"github.com/assay-vision/assay/models/onnx"
)

// The backbones' features change little with the hue, so a model also compares the colours of patches (ADR 0100). The
// similarity of two patches is the cosine of their features, minus Bank.ColourGain times the squared difference of
// their colours. This file has that rule twice: in Go for teaching, and as graph nodes for inspection.
const (
	// ColourWidth is the number of values in a patch's colour. They are log-chromaticities, which hardly depend on the
	// brightness: red against blue, and green against both. A grey patch has the colour (0, 0).
	ColourWidth = 2
	// MaxSquaredColourDifference is an upper bound for any two colours, even for opposite ones such as red and cyan.
	MaxSquaredColourDifference = 16
	// colourUnit is the difference in colour that counts as much as the distance of a typical good image does.
	colourUnit = 0.2
	// Before the logarithm, each channel is raised by darkLevel grey levels and by greyShare of the channels' mean.
	// Otherwise the noise in a nearly black channel would decide the colour of a dark or saturated patch.
	darkLevel = 10
	greyShare = 0.15
	// liftedWidth is the number of values that liftColours makes of one colour.
	liftedWidth = ColourWidth + 2
)

// HasColour reports whether an image has a pixel that is not grey. It skips the first pixel, which may contain the
// index of a grid cell.
func HasColour(im *image.NRGBA) bool {
	for p := range slices.Chunk(im.Pix[4:], 4) {
		if p[0] != p[1] || p[1] != p[2] {
			return true
		}
	}
	return false
}

// ColourGain returns Bank.ColourGain, given the held-out distances that the good images have without colour.
func ColourGain(distances []float64) float64 {
	return 1 / (BankWeight(distances) * colourUnit * colourUnit)
}

// ColourPenalty returns by how much the similarity of two patches with the colours a and b is lower than their cosine.
func ColourPenalty(a, b []float32, gain float32) float32 {
	red := a[0] - b[0]
	green := a[1] - b[1]
	return gain * (red*red + green*green)
}

// patchColours adds the nodes that compute each patch's colour, of the shape [n, patches, ColourWidth]. They read the
// output of normalize, in which the masked areas are grey.
func (e Extractor) patchColours(b *builder) string {
	means := b.averageSquares(e.normalized(), e.Size.patchSide())
	means = b.transpose(b.reshape(means, -1, 3, e.Size.Patches()), 0, 2, 1)
	rgb := b.op("Add", b.op("Mul", means, b.scalar(inputStd)), b.scalar(inputMean))
	grey := b.opWith("ReduceMean", attrs{"axes": []int{-1}}, rgb)
	raised := b.op("Add", rgb, b.op("Add", b.op("Mul", grey, b.scalar(greyShare)), b.scalar(darkLevel)))
	sixth := float32(1 / math.Sqrt(6))
	axes := []float32{
		1 / math.Sqrt2, -sixth,
		0, 2 * sixth,
		-1 / math.Sqrt2, -sixth,
	}
	return b.op("MatMul", b.op("Log", raised), b.floats(axes, 3, ColourWidth))
}

// liftColours adds the nodes that turn each colour c into the vector (c, |c|², 1). Its dot product with a vector of
// Bank.liftedColours is the colour's share of the similarity, so one matrix product compares all pairs of patches.
func (b *builder) liftColours(colours string) string {
	squares := b.opWith("ReduceSumSquare", attrs{"axes": []int{-1}}, colours)
	return b.op("Pad", b.opWith("Concat", attrs{"axis": 2}, colours, squares), b.ints(0, 0, 0, 0, 0, 1), b.scalar(1))
}

// liftedColours returns the vector ColourGain * (2c, -1, -|c|²) for each of the bank's colours c.
func (bank Bank) liftedColours() (lifted []float32) {
	gain := float32(bank.ColourGain)
	for c := range slices.Chunk(bank.Colours, ColourWidth) {
		lifted = append(lifted, 2*gain*c[0], 2*gain*c[1], -gain, -gain*(c[0]*c[0]+c[1]*c[1]))
	}
	return lifted
}

// joinColours appends the lifted colours to the features x and to the banks' patches, which both have the given width.
// The search for the highest dot product then includes the colour.
func (b *builder) joinColours(x, lifted string, banks []Bank, width int) (string, []Bank) {
	banks = slices.Clone(banks)
	for i, bank := range banks {
		colours := bank.liftedColours()
		joined := make([]float32, 0, len(bank.Patches)+len(colours))
		for p := range len(bank.Patches) / width {
			joined = append(joined, bank.Patches[p*width:][:width]...)
			joined = append(joined, colours[p*liftedWidth:][:liftedWidth]...)
		}
		banks[i].Patches = joined
	}
	return b.opWith("Concat", attrs{"axis": 2}, x, lifted), banks
}

// int8NearestInColour is like int8Nearest, but includes the colour. The colour stays in float, because its share of the
// similarity is a small difference of large terms.
func (b *builder) int8NearestInColour(x, lifted string, bank Bank, patches, width int) string {
	s := b.newInt8Search(b.reshape(x, -1, width), bank.Patches, width)
	// Dividing the colours by the gain is much cheaper than multiplying all products by it.
	lifted = b.op("Div", b.reshape(lifted, -1, liftedWidth), s.gain)
	colours := bank.liftedColours()
	var maxima []string
	for block := range slices.Chunk(s.bank, searchBlock*width) {
		count := len(block) / width
		ofBlock := b.floats(transposed(colours[:count*liftedWidth], liftedWidth), liftedWidth, count)
		colours = colours[count*liftedWidth:]
		products := b.opWith("Cast", attrs{"to": onnxFloat}, s.products(b, block, width))
		maxima = append(maxima, b.reduce("ReduceMax", b.op("Gemm", lifted, ofBlock, products)))
	}
	return b.reshape(b.op("Mul", b.fold("Max", maxima), b.reshape(s.gain, -1)), -1, patches)
}

// colourInput adds the nodes that compute the lifted colours of an image. It returns their name, and the value for
// onnx.Backbone.Bypass. Both are empty unless e.Colour is set.
func (e Extractor) colourInput(b *builder) (lifted string, bypass []onnx.Tensor) {
	if !e.Colour {
		return "", nil
	}
	lifted = b.liftColours(e.patchColours(b))
	return lifted, []onnx.Tensor{floatTensor(lifted, -1, e.Size.Patches(), liftedWidth)}
}

// discolouration adds a second search for the features x, without colour. It returns how much larger their term with
// colour is, in the shape [n, 1, patches]. The result is "" unless the scorer's defect head needs it.
func (e Extractor) discolouration(b *builder, s Scorer, x, term string) string {
	if s.DefectHead == nil || s.DefectHead.Colour == 0 {
		return ""
	}
	return b.reshape(b.op("Sub", term, e.term(b, s, e.BankMaps()[0], x, "")), -1, 1, e.Size.Patches())
}
