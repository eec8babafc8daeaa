package graph

import (
	_ "embed"
	"fmt"
	"slices"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/diskcache"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// backbone is EfficientNet-lite0 up to its stride-16 map; models/training/cut_backbone.py writes it.
//
//go:embed backbone.onnx
var backbone []byte

// int8Backbone has the same input and output; models/training/quantize_backbone.py writes it.
//
//go:embed backbone.int8.onnx
var int8Backbone []byte

// These constants describe the output of the built-in feature extractor, EfficientNet-lite0.
const (
	Channels = 112 // Channels is the number of features per image patch.
	Stride   = 16  // Stride is the distance between neighbouring patches, in pixels of the input image.
)

// Names of the graphs' inputs and outputs.
const (
	// Input names a model's image input. The tensor contains RGB bytes, and has the shape [n, 3, height, width].
	Input = "frame"
	// floatInput names the float32 input of the pretrained networks and of the Similarity graph.
	floatInput   = "image"
	TensorOutput = "output" // output of the helper graphs used in training
	MapOutput    = "anomaly_map"
	ScoreOutput  = "pred_score"
	ClassOutput  = "class_map"
)

// floatPixels names the tensor that contains Input converted to float, from 0 to 255.
const floatPixels = "taught/pixels"

// Anomaly is the class that a model reports for a defect that it cannot classify.
const Anomaly = "anomaly"

// minThreshold is the smallest plausible anomaly threshold. It is above rounding error, but far below the difference
// between any two real camera images.
const minThreshold = 1e-4

// Extractor is the part of a model that computes patch features. It is pretrained, and teaching does not change it.
type Extractor struct {
	Size Size
	DINO *DINO // DINO is the larger pretrained network. If it is nil, the built-in small network is used.
	Mask Mask
	// Cells names the grid cells, if the model inspects a large area one cell at a time. A model with cells ignores
	// Int8 for its nearest-neighbour search, which stays in floating point.
	Cells models.Cells
	// Int8 runs feature extraction and the nearest-neighbour search in 8-bit integers. The features then differ
	// slightly, and must not be compared with features from a float extractor.
	Int8 bool
	// Labelled makes the extractor also compute the feature maps that a defect head needs (see LabelMaps).
	Labelled bool
	// Selects runs only the least familiar patches through DINOv2's late layers. It needs DINO. It excludes Labelled,
	// because a known defect may look familiar.
	Selects bool
	// Colour adds each patch's colour to the search in the first of the BankMaps.
	Colour bool
}

// Key identifies one of the extractor's graphs in a cache. It covers all of e's fields.
func (e Extractor) Key(graph string) diskcache.Key {
	if e.DINO == nil {
		return diskcache.KeyOf(graph, e)
	}
	return diskcache.KeyOf(graph, e, e.DINO.digest)
}

// Widths returns the number of channels in each feature map that the extractor outputs.
//
// Map 0 always comes from the small built-in network, smoothed over neighbouring patches. With DINOv2, two DINOv2 maps
// follow, and map 0 is used only to find outliers among the training images. Without DINOv2, an unsmoothed copy of map
// 0 follows if e.Labelled is set.
func (e Extractor) Widths() []int {
	switch {
	case e.DINO != nil:
		return []int{Channels, e.DINO.width, e.DINO.width}
	case e.Labelled:
		return []int{Channels, Channels}
	}
	return []int{Channels}
}

// BankMaps returns the indices of the feature maps that have a memory bank, that is, a stored set of good patches to
// compare against.
func (e Extractor) BankMaps() []int {
	if e.DINO != nil {
		return []int{EarlyMap, LateMap}
	}
	return []int{0}
}

// LabelMaps returns the indices of the feature maps that form the defect head's input.
func (e Extractor) LabelMaps() []int { return Indices(len(e.Widths()))[1:] }

// Scorer is the learned component of a model. It scores each image patch by a weighted sum of its distances to the good
// patches in each Bank. The optional DefectHead can raise that score.
type Scorer struct {
	// Banks contains the memory banks of good patches. There is one bank per feature map, in the order of
	// Extractor.BankMaps, or one per feature map and grid cell if Extractor.Cells is set.
	Banks      []Bank
	DefectHead *DefectHead // may be nil
	Threshold  float64     // the distance that maps to a score of 0.5
	// LateRatio estimates the late term of a patch that Extractor.Selects has dropped, as a multiple of its early term.
	LateRatio float64
	// Classes lists the kinds of defect that the model can tell apart, if any. Naming is the layer that chooses among
	// them. Its first output is for the generic class Anomaly, and the rest correspond to Classes.
	Classes []string
	Naming  Layer
}

// ReadsLabelMaps reports whether the scorer needs the extra features that Extractor.Labelled enables.
func (s Scorer) ReadsLabelMaps() bool { return s.DefectHead != nil || len(s.Classes) > 0 }

// Bank contains the feature vectors of good image patches, against which new patches are compared. Let d be a new
// patch's cosine distance to the nearest stored patch. The bank adds Weight * max(d-Offset, 0) to that patch's anomaly
// value.
type Bank struct {
	Patches []float32 // Patches contains the feature vectors, one after another. Each vector has unit length.
	Weight  float64
	Offset  float64 // compensates for the distance added by int8 rounding errors
	// Colours contains each patch's colour, if the bank is searched with colour (see Extractor.Colour). The distance d
	// then includes ColourGain times the squared difference in colour.
	Colours    []float32
	ColourGain float64
}

// Lengths returns the number of vectors in each feature map that the graph of Features outputs.
func (e Extractor) Lengths() []int {
	lengths := slices.Repeat([]int{e.Size.Patches()}, len(e.Widths()))
	if e.DINO != nil && (e.Int8 || e.Size.IsFinerScale()) {
		lengths[0] = 0 // Outliers are found in float and at the coarsest scale, so nothing would read this map.
	}
	if e.DINO != nil {
		lengths[LateMap]++ // the class token
	}
	return lengths
}

// Features returns a graph that extracts an image's features. Its TensorOutput is the concatenation of all feature
// maps, each of shape [length, width] as given by Lengths and Widths. Every patch vector has unit length. With
// e.Colour, the patches' colours follow, of the shape [patches, ColourWidth].
//
// Which patches go through the late layers may depend on the early memory bank. In place of LateMap, the graph therefore
// outputs the early layers' hidden state, from which the caller takes the input of LateFeatures.
func (e Extractor) Features() ([]byte, error) {
	b := &builder{}
	e.normalize(b)
	features := make([]string, len(e.Widths()))
	hasSmall := e.Lengths()[0] > 0
	if hasSmall {
		e.resizeForSmallBackbone(b)
		copy(features, e.smallFeatures(b))
	}
	if e.DINO != nil {
		d := e.dinoBuilder(b)
		state := d.earlyLayers(d.adapt(e))
		features[EarlyMap] = b.unit(d.patchFeatures(state))
		features[LateMap] = state
	}
	var flat []string
	total := 0
	for i, width := range e.Widths() {
		if values := e.Lengths()[i] * width; values > 0 {
			flat = append(flat, b.reshape(features[i], -1, values))
			total += values
		}
	}
	if e.Colour {
		flat = append(flat, b.reshape(e.patchColours(b), -1, e.Size.Patches()*ColourWidth))
		total += e.Size.Patches() * ColourWidth
	}
	b.output(TensorOutput, b.opWith("Concat", attrs{"axis": 1}, flat...), -1, 1, 1, total)
	return e.finish(b, hasSmall)
}

// Similarity returns an ONNX graph that computes the cosine similarity of each input vector to each vector in bank. If
// bank has the shape [count, width], the graph maps [n, 1, patches, width] to [n, 1, patches, count].
func Similarity(patches, width int, bank []float32, inInt8 bool) ([]byte, error) {
	b := &builder{}
	x := b.input(floatInput, models.Float32, -1, 1, patches, width)
	var cosines string
	if inInt8 {
		cosines = b.int8Cosines(x, bank, width)
	} else {
		cosines = b.cosines(x, bank, width)
	}
	b.output(TensorOutput, cosines, -1, 1, patches, len(bank)/width)
	return onnx.Extend(onnx.Empty("similarity"), b.Extension)
}

// NearestInGroups is like Similarity in float, but divides the bank into groups of equal size, and outputs only the
// highest cosine for each group, in the shape [n, 1, patches, groups].
func NearestInGroups(patches, width int, bank []float32, groups int) ([]byte, error) {
	b := &builder{}
	x := b.input(floatInput, models.Float32, -1, 1, patches, width)
	size := len(bank) / width / groups
	var maxima []string
	for block := range slices.Chunk(bank, max(searchBlock/size, 1)*size*width) {
		cosines := b.reshape(b.cosines(x, block, width), -1, len(block)/width/size, size)
		maxima = append(maxima, b.reduce("ReduceMax", cosines))
	}
	b.output(TensorOutput, b.opWith("Concat", attrs{"axis": 1}, maxima...), -1, 1, patches, groups)
	return onnx.Extend(onnx.Empty("nearest"), b.Extension)
}

// Graph builds the complete model, with the outputs ScoreOutput [n] and MapOutput [n, 1, rows, columns], which has one
// value for each patch. A distance d is mapped to the score d / (d + threshold). This is 0.5 at the threshold and never
// reaches 1, so that large defects can still be ranked.
//
// A model with classes also outputs their probabilities, as ClassOutput [n, 1+classes, rows, columns].
//
// Graph takes one scorer for each of e.Scales. The first of them has the model's threshold and classes.
func (e Extractor) Graph(scorers ...Scorer) ([]byte, error) {
	scales := e.Scales()
	if len(scorers) != len(scales) {
		return nil, fmt.Errorf("%w: %d scorers for %d scales", inspection.ErrInvalid, len(scorers), len(scales))
	}
	b := &builder{}
	e.normalize(b)
	var outputs []scaleOutputs
	for i, scale := range scales {
		out, err := scale.scoreScale(b, scorers[i])
		if err != nil {
			return nil, err
		}
		outputs = append(outputs, out)
	}
	joined := b.joinScales(outputs)
	s := scorers[0]
	score := func(d string) string {
		return b.op("Div", d, b.op("Add", d, b.scalar(s.Threshold)))
	}
	b.output(ScoreOutput, score(joined.distance), -1)
	b.output(MapOutput, score(joined.patches), -1, 1, e.Size.rows(), e.Size.columns())
	if joined.classes != "" {
		b.output(ClassOutput, joined.classes, -1, 1+len(s.Classes), e.Size.rows(), e.Size.columns())
	}
	b.Metadata = map[string]string{"assay.taught.threshold": strconv.FormatFloat(s.Threshold, 'g', 6, 64)}
	if e.DINO != nil {
		b.Metadata[digestKey] = e.DINO.digest
	} else if err := e.markSmallBackbone(b); err != nil {
		return nil, err
	}
	if e.Selects {
		b.Metadata[selectsKey] = strconv.Itoa(e.Selected())
	}
	b.Metadata[onnx.BackboneKey] = b.backbone.String()
	return e.finish(b, e.DINO == nil)
}

// scoreScale adds the nodes that judge the normalised image at e's scale.
func (e Extractor) scoreScale(b *builder, s Scorer) (out scaleOutputs, err error) {
	e.Labelled = s.ReadsLabelMaps()
	if err := s.check(pick(e.Widths(), e.BankMaps()), max(len(e.Cells), 1)); err != nil {
		return out, err
	}
	if e.Selects && (e.Labelled || e.DINO == nil) {
		return out, fmt.Errorf(
			"%w: only a model of grade fine without labels can select patches",
			inspection.ErrInvalid,
		)
	}
	colours, bypass := e.colourInput(b)
	b.backbone.Bypass = append(b.backbone.Bypass, bypass...)
	distance, discolouration, labelMaps := e.distances(b, s, colours)
	var features string
	if e.Labelled {
		features = b.opWith("Concat", attrs{"axis": 2}, labelMaps...)
	}
	patches := e.Size.Patches()
	if c := s.DefectHead; c != nil {
		distance = b.classify(*c, b.reshape(distance, -1, 1, patches), discolouration, features)
	}
	worst := b.node(onnx.Node{Op: "TopK", Inputs: []string{distance, b.ints(e.Size.topK(patches))}}, 2)[0]
	out.distance = b.reduce("ReduceMean", worst)
	if s.DefectHead != nil {
		out.distance = b.reduce("ReduceMean", out.distance)
		distance = b.reduce("ReduceMean", b.transpose(distance, 0, 2, 1))
	}
	out.patches = b.reshape(distance, -1, 1, e.Size.rows(), e.Size.columns())
	if len(s.Classes) > 0 {
		classes := b.transpose(b.op("Softmax", b.dense(features, s.Naming)), 0, 2, 1)
		out.classes = b.reshape(classes, -1, 1+len(s.Classes), e.Size.rows(), e.Size.columns())
	}
	return out, nil
}

// distances adds the backbone and the search of the memory banks. It returns each patch's anomaly distance, of the
// shape [n, patches], its discolouration, and the feature maps that a defect head reads if e.Labelled is set.
func (e Extractor) distances(
	b *builder,
	s Scorer,
	colours string,
) (distance, discolouration string, labelMaps []string) {
	if e.DINO == nil {
		features := e.smallFeatures(b)
		distance = e.term(b, s, 0, features[0], colours)
		return distance, e.discolouration(b, s, features[0], distance), features[1:]
	}
	d := e.dinoBuilder(b)
	state := d.earlyLayers(d.adapt(e))
	earlyFeatures := b.unit(d.patchFeatures(state))
	early := e.term(b, s, EarlyMap, earlyFeatures, colours)
	bypass := []onnx.Tensor{floatTensor(early, -1, e.Size.Patches())}
	if e.Selects {
		distance = e.selectedDistances(d, s, state, early)
	} else {
		lateFeatures := b.unit(d.patchFeatures(d.lateLayers(state, d.tokens())))
		distance = b.op("Add", early, e.term(b, s, LateMap, lateFeatures, ""))
		discolouration = e.discolouration(b, s, earlyFeatures, early)
		labelMaps = []string{earlyFeatures, lateFeatures}
		bypass = append(bypass, floatTensor(earlyFeatures, -1, e.Size.Patches(), d.width))
	}
	b.backbone.Second.Bypass = append(b.backbone.Second.Bypass, bypass...)
	return distance, discolouration, labelMaps
}

// term adds the nodes that compute what one feature map adds to each patch's anomaly distance: see Bank. The features x
// have the shape [n, patches, width], and the result has the shape [n, patches]. The argument colours is the
// result of colourInput, or "" for a search without colour.
func (e Extractor) term(b *builder, s Scorer, featureMap int, x, colours string) string {
	cells := max(len(e.Cells), 1)
	banks := s.Banks[cells*slices.Index(e.BankMaps(), featureMap):][:cells]
	width := e.Widths()[featureMap]
	inInt8 := e.Int8 && len(e.Cells) == 0
	if colours != "" && !inInt8 {
		x, banks = b.joinColours(x, colours, banks, width)
		width += liftedWidth
	}
	bank := banks[0]
	var nearest string
	switch {
	case len(e.Cells) > 0:
		return e.cellTerm(b, x, banks, width)
	case !inInt8:
		nearest = b.reduce("ReduceMax", b.cosines(x, bank.Patches, width))
	case colours != "":
		nearest = b.int8NearestInColour(x, colours, bank, e.Size.Patches(), width)
	default:
		nearest = b.int8Nearest(x, bank.Patches, width)
	}
	// Use Relu to keep the distance from going negative, because rounding can give a cosine above 1.
	distance := b.op("Relu", b.op("Sub", b.scalar(1-bank.Offset), nearest))
	return b.op("Mul", distance, b.scalar(bank.Weight))
}

func pick[T any](all []T, indices []int) (out []T) {
	for _, i := range indices {
		out = append(out, all[i])
	}
	return out
}

func (s Scorer) check(widths []int, cells int) error {
	if len(s.Banks) != len(widths)*cells {
		return fmt.Errorf("%w: %d memory banks for %d maps", inspection.ErrInvalid, len(s.Banks), len(widths))
	}
	for i, bank := range s.Banks {
		if n := len(bank.Patches); n == 0 || n%widths[i/cells] != 0 {
			return fmt.Errorf("%w: a memory bank of %d numbers: want a multiple of %d",
				inspection.ErrInvalid, n, widths[i/cells])
		}
	}
	if !(s.Threshold > minThreshold*s.Banks[0].Weight) {
		return fmt.Errorf("%w: the good images are all the same: give images of different parts", inspection.ErrInvalid)
	}
	return nil
}

// cosines adds a node that computes the cosine similarity of each patch in x to each vector in bank. The result has one
// row per patch, because finding the maximum is twice as fast along rows as along columns.
func (b *builder) cosines(x string, bank []float32, width int) string {
	return b.op("MatMul", x, b.floats(transposed(bank, width), width, len(bank)/width))
}

// transposed returns the transpose of a row-major matrix that has `width` columns.
func transposed[T any](rows []T, width int) []T {
	count := len(rows) / width
	out := make([]T, len(rows))
	const band = 16 // So many rows stay in the processor's cache while their columns are read.
	for top := 0; top < count; top += band {
		for column := range width {
			for row := top; row < min(top+band, count); row++ {
				out[column*count+row] = rows[row*width+column]
			}
		}
	}
	return out
}

// normalize prepends the nodes that convert the frame's bytes to the backbones' float input and apply the mask.
func (e Extractor) normalize(b *builder) {
	gain := onnx.Weight{Floats: []float32{1. / inputStd}}
	if e.Mask != nil {
		gain = onnx.Weight{Shape: []int{e.Size.Height, e.Size.Width}}
		for _, visible := range e.Mask {
			gain.Floats = append(gain.Floats, visible/inputStd)
		}
	}
	frame := b.input(Input, models.Uint8, -1, 3, e.Size.Height, e.Size.Width)
	b.First = []onnx.Node{
		{
			Op:         "Cast",
			Inputs:     []string{frame},
			Outputs:    []string{floatPixels},
			Attributes: attrs{"to": onnxFloat},
		},
		{
			Op:      "Sub",
			Inputs:  []string{floatPixels, b.scalar(inputMean)},
			Outputs: []string{"taught/centred"},
		},
		{
			Op:      "Mul",
			Inputs:  []string{"taught/centred", b.constant(gain)},
			Outputs: []string{e.normalized()},
		},
	}
}

// normalized names the output of normalize. It is the small network's input, if its patches have Stride pixels.
func (e Extractor) normalized() string {
	if e.Size.Patch == 0 {
		return floatInput
	}
	return "taught/normalized"
}

// resizeForSmallBackbone makes the small network's input, unless normalize has done so.
func (e Extractor) resizeForSmallBackbone(b *builder) {
	if e.normalized() == floatInput {
		return
	}
	// Resize rounds the new size down, so the ratio is slightly raised.
	ratio := (Stride + 1e-3) / float32(e.Size.Patch)
	b.First = append(b.First, onnx.Node{
		Op:         "Resize",
		Inputs:     []string{e.normalized(), "", b.floats([]float32{1, 1, ratio, ratio}, 4)},
		Outputs:    []string{floatInput},
		Attributes: attrs{"mode": "linear"},
	})
}

// smallFeatures adds the nodes that compute the feature maps of the small built-in network, as Widths lists them. Each
// has the shape [n, patches, width].
func (e Extractor) smallFeatures(b *builder) []string {
	patches := func(x string) string {
		return b.unit(b.transpose(b.reshape(x, -1, Channels, e.Size.Patches()), 0, 2, 1))
	}
	pooling := attrs{"kernel_shape": []int{3, 3}, "pads": []int{1, 1, 1, 1}}
	features := []string{patches(b.opWith("AveragePool", pooling, "features"))}
	if e.DINO == nil && e.Labelled {
		features = append(features, patches("features"))
	}
	return features
}

func (e Extractor) dinoBuilder(b *builder) dinoBuilder {
	return dinoBuilder{
		builder:  b,
		DINO:     e.DINO,
		rows:     e.Size.rows(),
		columns:  e.Size.columns(),
		inInt8:   e.Int8,
		isRepeat: e.Size.IsFinerScale(),
	}
}

// finish encodes b's graph as an ONNX file. If `small` is true, the graph is appended to the small built-in backbone.
func (e Extractor) finish(b *builder, small bool) ([]byte, error) {
	s := e.Size
	if side := e.Scales()[0].Size.patchSide(); min(s.Width, s.Height) < side || s.Width%side != 0 ||
		s.Height%side != 0 {
		return nil, fmt.Errorf("%w: an input of %d x %d px: want multiples of %d",
			inspection.ErrInvalid, s.Width, s.Height, side)
	}
	if !small {
		return onnx.Extend(onnx.Empty("taught"), b.Extension)
	}
	return onnx.Extend(e.smallBackbone(), b.Extension)
}

func (e Extractor) smallBackbone() []byte {
	if e.Int8 {
		return int8Backbone
	}
	return backbone
}

func (e Extractor) markSmallBackbone(b *builder) error {
	file, err := onnx.Read(e.smallBackbone())
	if err != nil {
		return err
	}
	b.backbone.Inputs = []onnx.Tensor{floatTensor(floatInput, -1, 3, e.Size.Height, e.Size.Width)}
	b.backbone.Outputs = []onnx.Tensor{floatTensor("features", -1, Channels, e.Size.rows(), e.Size.columns())}
	b.backbone.Weights = file.Weights
	return nil
}
