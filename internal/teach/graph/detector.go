package graph

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// DetectorOutput names the output of a Detector's graph, of the shape [n, patches, 6]. Each row has a box (x1, y1, x2,
// y2 in px of the input), its score, and the index of its best class.
const DetectorOutput = "boxes"

const (
	// patchesPerObject is how many patches wide the median object is in the input that DetectorSize chooses.
	patchesPerObject = 4
	// The limits for the patches of a detector's input. The upper limit is about two million pixels.
	minDetectorPatches, maxDetectorPatches = 144, 8000
	// headWidth is the number of channels of the head's hidden layers.
	headWidth = 48
	// boxOutputs is the number of the head's outputs before the classes: the score, and the box's offset and log size.
	boxOutputs = 5
	// The head gives a box's offset in multiples of offsetUnit patches, and its size relative to sizeUnit patches.
	offsetUnit, sizeUnit = 2, 3
	// foundOutput is the head's score from which a box counts as found. The graph maps it to inspection.FoundScore.
	foundOutput = 0.4
	// detectorOverlap is the intersection over union above which the weaker of two boxes is suppressed.
	detectorOverlap = 0.35
)

// DetectorSize returns the input size at which an object is about four patches wide. The argument objectShare is the
// object's share of the image's area, and ratio is the image's width divided by its height. Small objects stay
// narrower than four patches, because the input has at most about two million pixels.
func DetectorSize(ratio, objectShare float64) Size {
	patches := min(max(patchesPerObject*patchesPerObject/objectShare, minDetectorPatches), maxDetectorPatches)
	const maxSide = 8192 / Stride // the longest side that a manifest allows
	side := func(squared float64) int { return Stride * min(max(int(math.Round(math.Sqrt(squared))), 1), maxSide) }
	return Size{Width: side(patches * ratio), Height: side(patches / ratio)}
}

// headLayer describes one convolution of a detector's head.
type headLayer struct {
	kernel, inputs, outputs int
	// start is the index of the layer's first parameter. The weights have the shape [kernel, kernel, inputs, outputs],
	// and the biases follow them.
	start int
}

func (l headLayer) fanIn() int     { return l.kernel * l.kernel * l.inputs }
func (l headLayer) biasStart() int { return l.start + l.fanIn()*l.outputs }
func (l headLayer) end() int       { return l.biasStart() + l.outputs }

func headLayers(classes int) []headLayer {
	layers := []headLayer{
		{kernel: 1, inputs: Channels, outputs: headWidth},
		{kernel: 3, inputs: headWidth, outputs: headWidth},
		{kernel: 3, inputs: headWidth, outputs: headWidth},
		{kernel: 1, inputs: headWidth, outputs: boxOutputs + classes},
	}
	for i := range layers[1:] {
		layers[i+1].start = layers[i].end()
	}
	return layers
}

// Detector is a small convolutional head on the frozen backbone of the grade standard. For each patch it gives a score,
// a box and a class, as CenterNet does (Zhou et al. 2019, arXiv 1904.07850). See ADR 0196.
type Detector struct {
	Size    Size
	Classes []string
	// LowestScore is the score below which the graph gives no box.
	LowestScore float64

	parameters  []float32 // parameters has the weights and biases of all headLayers.
	mean, scale []float32 // The head reads each feature as (feature - mean) * scale.
}

// DetectorFeatures returns a graph whose TensorOutput is the value for DetectorView.Features.
func (e Extractor) DetectorFeatures() ([]byte, error) {
	b := &builder{}
	e.normalize(b)
	b.output(TensorOutput, b.transpose("features", 0, 2, 3, 1), -1, 1, 1, e.Size.Patches()*Channels)
	return e.finish(b, true)
}

// Graph builds the complete model, with the int8 backbone if inInt8 is true. A patch proposes its box only if none of
// its eight neighbours has a higher score. All other rows of DetectorOutput have the score 0.
func (d *Detector) Graph(inInt8 bool) ([]byte, error) {
	e := Extractor{Size: d.Size, Int8: inInt8}
	b := &builder{}
	e.normalize(b)
	if err := e.markSmallBackbone(b); err != nil {
		return nil, err
	}
	x := "features"
	for i, l := range headLayers(len(d.Classes)) {
		if i > 0 {
			x = b.op("Relu", x)
		}
		weights, bias := d.convolution(l)
		pad := l.kernel / 2
		x = b.opWith("Conv", attrs{"pads": []int{pad, pad, pad, pad}},
			x, b.floats(weights, l.outputs, l.inputs, l.kernel, l.kernel), b.floats(bias, l.outputs))
	}
	rows := b.opWith("Concat", attrs{"axis": 1}, d.corners(b, x), d.peakScores(b, x), d.bestClass(b, x))
	const width = 6
	b.output(DetectorOutput, b.transpose(rows, 0, 2, 3, 1), -1, d.Size.Patches(), width)
	b.Metadata = map[string]string{onnx.BackboneKey: b.backbone.String()}
	return e.finish(b, true)
}

// convolution returns a layer's weights in ONNX's order, [outputs, inputs, kernel, kernel], and its biases. The first
// layer absorbs the standardisation of the features.
func (d *Detector) convolution(l headLayer) (weights, bias []float32) {
	taps := l.kernel * l.kernel
	weights = make([]float32, l.fanIn()*l.outputs)
	bias = append(bias, d.parameters[l.biasStart():l.end()]...)
	for at, w := range d.parameters[l.start:l.biasStart()] {
		tap, in, out := at/l.outputs/l.inputs, at/l.outputs%l.inputs, at%l.outputs
		if l.start == 0 {
			w *= d.scale[in]
			bias[out] -= w * d.mean[in]
		}
		weights[(out*l.inputs+in)*taps+tap] = w
	}
	return weights, bias
}

// corners returns each patch's box, of the shape [n, 4, rows, columns], from the head's output.
func (d *Detector) corners(b *builder, head string) string {
	const maxLogSize = 5 // Without a limit, an image unlike any other could give a box without area or without end.
	patches := d.Size.Patches()
	centres := make([]float32, 2*patches)
	for p := range patches {
		centres[p] = (float32(p%d.Size.columns()) + 0.5) * Stride
		centres[patches+p] = (float32(p/d.Size.columns()) + 0.5) * Stride
	}
	centre := b.op("Add", b.op("Mul", b.slice(head, 1, 1, 3), b.scalar(offsetUnit*Stride)),
		b.floats(centres, 2, d.Size.rows(), d.Size.columns()))
	logSize := b.op("Clip", b.slice(head, 1, 3, boxOutputs), b.scalar(-maxLogSize), b.scalar(maxLogSize))
	half := b.op("Mul", b.op("Exp", logSize), b.scalar(sizeUnit*Stride/2))
	return b.opWith("Concat", attrs{"axis": 1}, b.op("Sub", centre, half), b.op("Add", centre, half))
}

// peakScores returns the score of each patch that is a local maximum and reaches d.LowestScore, and otherwise 0.
func (d *Detector) peakScores(b *builder, head string) string {
	logitOf := func(p float64) float64 { return math.Log(p / (1 - p)) }
	logit := b.op("Add", b.slice(head, 1, 0, 1), b.scalar(logitOf(inspection.FoundScore)-logitOf(foundOutput)))
	highest := b.opWith("MaxPool", attrs{"kernel_shape": []int{3, 3}, "pads": []int{1, 1, 1, 1}}, logit)
	isPeak := b.reaches(logit, b.op("Max", highest, b.scalar(logitOf(d.LowestScore))))
	return b.op("Mul", b.op("Sigmoid", logit), isPeak)
}

// bestClass returns the index of each patch's best class. It avoids ArgMax, whose int64 result some GPUs lack.
func (d *Detector) bestClass(b *builder, head string) string {
	logits := b.slice(head, 1, boxOutputs, boxOutputs+len(d.Classes))
	indices := make([]float32, len(d.Classes))
	for i := range indices {
		indices[i] = float32(i)
	}
	overClasses := attrs{"axes": []int{1}}
	isBest := b.reaches(logits, b.opWith("ReduceMax", overClasses, logits))
	return b.opWith("ReduceMax", overClasses, b.op("Mul", isBest, b.floats(indices, len(indices), 1, 1)))
}

// reaches returns 1 where x is at least limit, and 0 elsewhere.
func (b *builder) reaches(x, limit string) string {
	return b.opWith("Cast", attrs{"to": onnxFloat}, b.op("GreaterOrEqual", x, limit))
}

const detectorManifestText = `# A taught detector. A box counts as found from the score 0.5.
task: detect
description: "Taught from %d images"
license: "the backbone is EfficientNet-lite0, Apache-2.0"
inputs: # the images were prepared in this way: any change moves the scores
  - {name: %s, layout: %s, type: %s, width: %d, height: %d, color: %s, resize: %s, interpolation: %s}
output:
  decoder: ` + models.DecoderEnd2End + `
  tensors: {output: ` + DetectorOutput + `}
nms: {iou: %g, class_agnostic: true}
labels: [%s]
batch_sizes: [1, 4]
`

// Manifest returns the manifest for Graph, for a detector that has learned the given number of images.
func (d *Detector) Manifest(images int, filter models.Interpolation) []byte {
	var labels []string
	for _, class := range d.Classes {
		labels = append(labels, strconv.Quote(class))
	}
	in := InputOf(d.Size, models.DecodeFull)
	return fmt.Appendf(nil, detectorManifestText, images,
		in.Name, in.Layout, in.Type, in.Width, in.Height, in.Color, in.Resize, filter,
		detectorOverlap, strings.Join(labels, ", "))
}
