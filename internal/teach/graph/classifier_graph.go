package graph

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// SortOutput names the output of a Classifier's graph. It has a score for each class, and then one for each of
// models.UnsureLabels.
const SortOutput = "scores"

// A patch's colour is spread over a square grid of Gaussian bins. The two colour values themselves would not do,
// because a linear function of them cannot single out a colour between two others, such as orange.
const (
	binsPerAxis = 11
	colourBins  = binsPerAxis * binsPerAxis
	binPitch    = 0.4
	binSigma    = 0.3
)

// exposureWidth is the number of values that builder.exposure computes.
const exposureWidth = 2

// block is one stretch of an image's feature vector. Each block is scaled on its own.
type block struct {
	from, to int
	pooling  Pooling
	isColour bool
}

// sortLayout describes the feature vector from which a Classifier works. The blocks of Anywhere come first, then those of
// InPlace, and then the exposure. Within each pooling, the colour comes first.
type sortLayout struct {
	blocks  []block
	pooled  int   // pooled is the total length of the blocks of Anywhere.
	patches block // patches contains the features of the backbone's last map, one patch after another.
	width   int   // width is the number of features of one such patch.
}

func (l sortLayout) length() int { return l.patches.to + exposureWidth }

// sortLayout returns the layout of the vector that sortFeatures computes.
func (e Extractor) sortLayout() (l sortLayout) {
	end := 0
	add := func(length int, pooling Pooling, isColour bool) {
		l.blocks = append(l.blocks, block{end, end + length, pooling, isColour})
		end += length
	}
	l.width = Channels
	if e.DINO != nil {
		l.width = e.DINO.width
	}
	widths := []int{colourBins, l.width, l.width}
	for i, width := range widths {
		add(width, Anywhere, i == 0) // the mean
		add(width, Anywhere, i == 0) // the maximum
	}
	if e.DINO != nil {
		add(l.width, Anywhere, false) // the class token
	}
	l.pooled = end
	for i, width := range widths {
		add(e.Size.Patches()*width, InPlace, i == 0)
	}
	l.patches = l.blocks[len(l.blocks)-1]
	return l
}

// sortFeatures adds the backbone, and returns an image's feature vector as sortLayout describes it.
func (e Extractor) sortFeatures(b *builder) (string, error) {
	e.normalize(b)
	colours := e.patchColours(b)
	maps := []string{b.binColours(colours)}
	exposure := b.exposure()
	var pooled, token, inPlace []string
	if e.DINO == nil {
		e.Labelled = true
		small := e.smallFeatures(b)
		maps = append(maps, small[1], small[0])
		if err := e.markSmallBackbone(b); err != nil {
			return "", err
		}
	} else {
		d := e.dinoBuilder(b)
		state := d.earlyLayers(d.adapt(e))
		early := b.unit(d.patchFeatures(state))
		state = d.lateLayers(state, d.tokens())
		b.backbone.Second.Bypass = []onnx.Tensor{floatTensor(early, -1, e.Size.Patches(), d.width)}
		maps = append(maps, early, b.unit(d.patchFeatures(state)))
		token = append(token, b.op("Flatten", b.unit(d.norm(b.slice(state, 1, 0, 1), "layernorm"))))
	}
	b.backbone.Bypass = []onnx.Tensor{
		floatTensor(colours, -1, e.Size.Patches(), ColourWidth),
		floatTensor(exposure, -1, exposureWidth),
	}
	overPatches := attrs{"axes": []int{1}, "keepdims": 0}
	for _, x := range maps {
		pooled = append(pooled, b.opWith("ReduceMean", overPatches, x), b.opWith("ReduceMax", overPatches, x))
		inPlace = append(inPlace, b.op("Flatten", x))
	}
	return b.opWith("Concat", attrs{"axis": 1}, slices.Concat(pooled, token, inPlace, []string{exposure})...), nil
}

// exposure returns an image's mean grey value and the logarithm of its contrast. A change of 1 means 128 grey levels,
// or 2.7 times the contrast.
func (b *builder) exposure() string {
	second := attrs{"axes": []int{1}}
	grey := b.op("Flatten", b.opWith("ReduceMean", second, floatInput))
	mean := b.opWith("ReduceMean", second, grey)
	contrast := b.opWith("ReduceMean", second, b.op("Abs", b.op("Sub", grey, mean)))
	return b.opWith("Concat", attrs{"axis": 1}, mean, b.op("Log", b.op("Add", contrast, b.scalar(0.5/inputStd))))
}

// binColours turns colours of the shape [n, patches, ColourWidth] into unit vectors with one value for each bin.
func (b *builder) binColours(colours string) string {
	const minExponent = -12 // Far smaller values would lead to subnormal numbers, with which processors are slow.
	bins := Bank{ColourGain: 1 / (2 * binSigma * binSigma)}
	centre := func(i int) float32 { return float32(i-binsPerAxis/2) * binPitch }
	for i := range colourBins {
		bins.Colours = append(bins.Colours, centre(i/binsPerAxis), centre(i%binsPerAxis))
	}
	exponents := b.cosines(b.liftColours(colours), bins.liftedColours(), liftedWidth)
	return b.unit(b.op("Exp", b.op("Max", exponents, b.scalar(minExponent))))
}

// SortFeatures returns a graph whose TensorOutput is the value for SortExample.Features.
func (e Extractor) SortFeatures() ([]byte, error) {
	b := &builder{}
	x, err := e.sortFeatures(b)
	if err != nil {
		return nil, err
	}
	b.output(TensorOutput, x, -1, 1, 1, e.sortLayout().length())
	return e.finish(b, e.DINO == nil)
}

// SortEmbedding summarises the output of SortFeatures, for PartImages.Embedding.
func (e Extractor) SortEmbedding(features []float32) (embedding Embedding) {
	l := e.sortLayout()
	for patch := range slices.Chunk(features[l.patches.from:l.patches.to], l.width) {
		for i, v := range patch {
			embedding[i%len(embedding)] += float64(v)
		}
	}
	return embedding
}

// Graph builds the complete model. Each test for "unsure" gives a ratio r that reaches 1 at the test's limit, and the
// score of the test's reason is r / (1 + r). The score for "unsure" is the highest of these scores.
func (s *Classifier) Graph() ([]byte, error) {
	e := s.Extractor
	l := e.sortLayout()
	b := &builder{}
	x, err := e.sortFeatures(b)
	if err != nil {
		return nil, err
	}
	from, to := 0, l.pooled
	if s.Pooling == InPlace {
		from, to = l.pooled, l.patches.to
	}
	centred := b.op("Sub", b.slice(x, 1, from, to), b.floats(s.mean[from:to], to-from))
	weights, bias := s.linear(from, to)
	scores := b.opWith("Gemm", attrs{"transB": 1},
		centred, b.floats(weights, s.classes, to-from), b.floats(bias, s.classes))
	scores = b.op("Clip", scores, b.scalar(0), b.scalar(1))

	top := b.largest(scores, 2)
	lead := b.op("Max", b.op("Sub", b.slice(top, 1, 0, 1), b.slice(top, 1, 1, 2)), b.scalar(1e-4))
	best := b.opWith("ArgMax", attrs{"axis": 1, "keepdims": 0}, scores)
	byReason := map[string][]string{"close": {b.op("Div", b.scalar(models.MinLead), lead)}}
	for _, t := range s.tests {
		byReason[t.reason] = append(byReason[t.reason], t.ratio(b, x, best))
	}
	var ratios []string
	for _, reason := range models.UnsureReasons {
		ratios = append(ratios, b.fold("Max", byReason[reason]))
	}
	ratios = slices.Insert(ratios, 0, b.fold("Max", ratios))
	// Rounding errors can make the distance of an image from its own copy negative.
	ratio := b.op("Max", b.opWith("Concat", attrs{"axis": 1}, ratios...), b.scalar(0))
	unsure := b.op("Div", ratio, b.op("Add", ratio, b.scalar(1)))
	b.output(SortOutput, b.opWith("Concat", attrs{"axis": 1}, scores, unsure), -1, s.classes+len(ratios))

	b.Metadata = map[string]string{onnx.BackboneKey: b.backbone.String()}
	if e.DINO != nil {
		b.Metadata[digestKey] = e.DINO.digest
	}
	return e.finish(b, e.DINO == nil)
}

// largest returns the k largest values along the last axis of x, in descending order.
func (b *builder) largest(x string, k int) string {
	return b.node(onnx.Node{Op: "TopK", Inputs: []string{x, b.ints(k)}}, 2)[0]
}

// ratio adds the nodes that divide an image's distance from a class by that class's limit. The tensor x contains the
// feature vectors, class has the shape [n], and the result has the shape [n, 1].
func (t noveltyTest) ratio(b *builder, x, class string) string {
	x = b.slice(x, 1, t.from, t.to)
	if t.gains != nil {
		x = b.op("Mul", x, b.floats(t.gains, len(t.gains)))
	}
	x = b.reshape(x, -1, (t.to-t.from)/t.width, t.width)
	var banks, squares, limits []float32
	for c := range t.members {
		for _, member := range t.bankMembers(c) {
			banks = append(banks, t.vectors[member]...)
		}
		limits = append(limits, float32(t.limit(c, noGroup)))
	}
	for v := range slices.Chunk(banks, t.width) {
		squares = append(squares, dot(v, v))
	}
	classes := len(t.members)
	count := len(squares) / classes
	bank := b.op("Gather", b.floats(banks, classes, count, t.width), class)
	products := b.op("MatMul", b.op("Mul", x, b.scalar(-2)), b.transpose(bank, 0, 2, 1))
	// These are the squared distances, except for the term |x|².
	partial := b.op("Add", products, b.op("Gather", b.floats(squares, classes, 1, count), class))
	last := attrs{"axes": []int{-1}}
	var distance string
	if t.isReverse() {
		distance = t.shortfallNodes(b, b.op("Add", partial, b.opWith("ReduceSumSquare", last, x)), class)
	} else {
		nearest := b.op("Add", b.reduce("ReduceMin", partial), b.reduce("ReduceSumSquare", x))
		distance = b.opWith("ReduceMean", last, b.largest(nearest, t.worst))
	}
	return b.op("Div", distance, b.op("Gather", b.floats(limits, classes, 1), class))
}

// bankMembers returns the examples in a class's bank. All banks must have one size, so a class with fewer members
// repeats some of them, which changes no distance.
func (t noveltyTest) bankMembers(class int) []int {
	longest := len(slices.MaxFunc(t.members, func(a, b []int) int { return len(a) - len(b) }))
	return slices.Repeat(t.members[class], longest)[:longest]
}

const classifierManifestText = `# A taught classifier. The class with the highest score counts if "unsure" scores below 0.5.
task: classify
description: "Taught from %d examples, grade %s, pooled %s"
license: "the backbone is %s, Apache-2.0"

inputs: # the examples were prepared in this way: any change moves the scores
  - {name: %s, layout: %s, type: %s, width: %d, height: %d, color: %s, resize: %s, interpolation: %s}

output:
  decoder: classifier
  tensors: {scores: ` + SortOutput + `}
  activation: none

labels: [%s]
class_numbers: [%s]
`

// Manifest returns the manifest for Graph. SortExample.Class is an index into classes.
func (s *Classifier) Manifest(classes []inspection.SortClass) []byte {
	grade, network := Standard, "EfficientNet-lite0"
	if s.Extractor.DINO != nil {
		grade, network = Fine, "DINOv2-small"
	}
	var labels, numbers []string
	for _, class := range classes {
		labels = append(labels, strconv.Quote(class.Name))
		numbers = append(numbers, strconv.Itoa(class.Number))
	}
	for _, label := range models.UnsureLabels() {
		labels = append(labels, strconv.Quote(label))
	}
	in := InputOf(s.Extractor.Size, models.DecodeFull)
	return fmt.Appendf(nil, classifierManifestText, len(s.examples), grade, s.Pooling, network,
		in.Name, in.Layout, in.Type, in.Width, in.Height, in.Color, in.Resize, in.Interpolation,
		strings.Join(labels, ", "), strings.Join(numbers, ", "))
}
