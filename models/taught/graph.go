package taught

import (
	_ "embed"
	"fmt"
	"strconv"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx"
)

// backbone is EfficientNet-lite0 up to its stride-16 map; models/training/cut_backbone.py writes it.
//
//go:embed backbone.onnx
var backbone []byte

// Facts of the backbone.
const (
	Channels = 112 // numbers that describe a place
	Stride   = 16  // px of the input from one place to the next, on both axes
)

// Names of the graphs' inputs and outputs.
const (
	Input         = "image"
	PlacesOutput  = "places" // of Describe
	NearestOutput = "nearest"
	MapOutput     = "anomaly_map"
	ScoreOutput   = "pred_score"
)

// Size is a graph's input, px. Both sides are multiples of Stride.
type Size struct{ Width, Height int }

// Places is how many places a picture has.
func (s Size) Places() int { return s.Width / Stride * (s.Height / Stride) }

// area is about that of the inputs, px.
const area = 384 * 384

// SizeFor returns the input for pictures of a width for their height: about 384x384 px in these proportions. Longer
// strips than 8 to 1 are squeezed to that.
func SizeFor(ratio float64) Size {
	ratio = min(max(ratio, 1./8), 8)
	best, least := Size{}, 0.0
	for w := Stride; w <= 1200; w += Stride {
		h := max(int(float64(w)/ratio/Stride+0.5), 1) * Stride
		off := abs(float64(w*h)/area-1) + abs(float64(w)/float64(h)/ratio-1)
		if best.Width == 0 || off < least {
			best, least = Size{w, h}, off
		}
	}
	return best
}

func abs(v float64) float64 { return max(v, -v) }

// Memory is what a model remembers of the good pictures.
type Memory struct {
	Pictures int       // how many
	Each     int       // places remembered of each
	Places   []float32 // Channels numbers a place, of unit length; a picture's places lie together
}

func (m Memory) check() error {
	if m.Pictures < 1 || m.Each < 1 || len(m.Places) != m.Pictures*m.Each*Channels {
		return fmt.Errorf("%w: a memory of %d pictures with %d places each holds %d numbers", inspection.ErrInvalid, m.Pictures, m.Each, len(m.Places))
	}
	return nil
}

// Describe returns a graph whose output "places", [n, 1, Channels, places], describes each place of a picture by a
// vector of unit length.
func Describe(s Size) ([]byte, error) {
	return build(s, onnx.Extension{
		Nodes:   []onnx.Node{{Op: "Reshape", Inputs: []string{"unit", "flat"}, Outputs: []string{PlacesOutput}}},
		Weights: []onnx.Weight{ints("flat", -1, 1, Channels, int64(s.Places()))},
		Outputs: []onnx.Tensor{{Name: PlacesOutput, Type: "float32", Shape: []int64{-1, 1, Channels, int64(s.Places())}}},
	})
}

// Compare returns a graph whose output "nearest", [n, 1, places, pictures], is the cosine between each place and the
// one of each remembered picture that is most like it.
func Compare(s Size, m Memory) ([]byte, error) {
	if err := m.check(); err != nil {
		return nil, err
	}
	return build(s, onnx.Extension{
		Nodes: append(recall(),
			onnx.Node{Op: "Reshape", Inputs: []string{"likeness", "by_picture"}, Outputs: []string{"likeness_by_picture"}},
			onnx.Node{Op: "ReduceMax", Inputs: []string{"likeness_by_picture"}, Outputs: []string{"nearest_of_each"}, Attributes: last(3)},
			onnx.Node{Op: "Reshape", Inputs: []string{"nearest_of_each", "as_map"}, Outputs: []string{NearestOutput}},
		),
		Weights: []onnx.Weight{
			ints("one_row_a_channel", -1, Channels, int64(s.Places())), m.weight(),
			ints("by_picture", -1, int64(s.Places()), int64(m.Pictures), int64(m.Each)),
			ints("as_map", -1, 1, int64(s.Places()), int64(m.Pictures)),
		},
		Outputs: []onnx.Tensor{{Name: NearestOutput, Type: "float32", Shape: []int64{-1, 1, int64(s.Places()), int64(m.Pictures)}}},
	})
}

// Graph returns the model: "pred_score", [n], and "anomaly_map", [n, 1, height/Stride, width/Stride]. A distance d
// becomes the score d / (d + threshold): 0.5 at the threshold, and never 1, so that two defects are never alike because
// both are far off.
func Graph(s Size, m Memory, threshold float64) ([]byte, error) {
	if err := m.check(); err != nil {
		return nil, err
	}
	if !(threshold > leastThreshold) {
		return nil, fmt.Errorf("%w: the good pictures are all the same: give pictures of different parts", inspection.ErrInvalid)
	}
	return build(s, onnx.Extension{
		Nodes: append(recall(),
			onnx.Node{Op: "ReduceMax", Inputs: []string{"likeness"}, Outputs: []string{"nearest"}, Attributes: last(2)},
			onnx.Node{Op: "Sub", Inputs: []string{"one", "nearest"}, Outputs: []string{"signed"}},
			// rounding may make a cosine above 1
			onnx.Node{Op: "Relu", Inputs: []string{"signed"}, Outputs: []string{"distance"}},
			onnx.Node{Op: "Add", Inputs: []string{"distance", "threshold"}, Outputs: []string{"distance_and"}},
			onnx.Node{Op: "Div", Inputs: []string{"distance", "distance_and"}, Outputs: []string{"scores"}},
			onnx.Node{Op: "Reshape", Inputs: []string{"scores", "as_map"}, Outputs: []string{MapOutput}},
			onnx.Node{Op: "TopK", Inputs: []string{"distance", "worst_count"}, Outputs: []string{"worst", "where"}},
			onnx.Node{Op: "ReduceMean", Inputs: []string{"worst"}, Outputs: []string{"picture"}, Attributes: last(1)},
			onnx.Node{Op: "Add", Inputs: []string{"picture", "threshold"}, Outputs: []string{"picture_and"}},
			onnx.Node{Op: "Div", Inputs: []string{"picture", "picture_and"}, Outputs: []string{ScoreOutput}},
		),
		Weights: []onnx.Weight{
			ints("one_row_a_channel", -1, Channels, int64(s.Places())), m.weight(), number("one", 1), number("threshold", float32(threshold)),
			ints("worst_count", int64(Worst(s.Places()))), ints("as_map", -1, 1, int64(s.Height/Stride), int64(s.Width/Stride)),
		},
		Outputs: []onnx.Tensor{
			{Name: ScoreOutput, Type: "float32", Shape: []int64{-1}},
			{Name: MapOutput, Type: "float32", Shape: []int64{-1, 1, int64(s.Height / Stride), int64(s.Width / Stride)}},
		},
		Metadata: map[string]string{"assay.taught.pictures": strconv.Itoa(m.Pictures), "assay.taught.threshold": strconv.FormatFloat(threshold, 'g', 6, 64)},
	})
}

// leastThreshold is above what rounding makes of copies of one picture, and far below the distance of any two pictures
// of a camera.
const leastThreshold = 1e-4

// Worst is how many of a picture's places its score is the mean of: one of a hundred.
func Worst(places int) int { return max((places+50)/100, 1) }

// recall compares each place with all that are remembered. The product has a row for each place, because a maximum over
// neighbours in memory takes half the time of one over a stride.
func recall() []onnx.Node {
	return []onnx.Node{
		{Op: "Reshape", Inputs: []string{"unit", "one_row_a_channel"}, Outputs: []string{"by_channel"}},
		{Op: "Transpose", Inputs: []string{"by_channel"}, Outputs: []string{"by_place"}, Attributes: map[string]any{"perm": []int{0, 2, 1}}},
		{Op: "MatMul", Inputs: []string{"by_place", "memory"}, Outputs: []string{"likeness"}},
	}
}

// last takes an axis away.
func last(axis int) map[string]any { return map[string]any{"axes": []int{axis}, "keepdims": 0} }

// weight has a row for each channel.
func (m Memory) weight() onnx.Weight {
	n := m.Pictures * m.Each
	rows := make([]float32, len(m.Places))
	for i := range n {
		for c := range Channels {
			rows[c*n+i] = m.Places[i*Channels+c]
		}
	}
	return onnx.Weight{Name: "memory", Shape: []int{Channels, n}, Floats: rows}
}

func number(name string, v float32) onnx.Weight {
	return onnx.Weight{Name: name, Shape: []int{}, Floats: []float32{v}}
}

func ints(name string, v ...int64) onnx.Weight {
	return onnx.Weight{Name: name, Shape: []int{len(v)}, Ints: v}
}

// build puts x behind the backbone and the description of its places, "unit": each with its neighbours (the mean of
// 3x3), of unit length.
func build(s Size, x onnx.Extension) ([]byte, error) {
	if s.Width < Stride || s.Height < Stride || s.Width%Stride != 0 || s.Height%Stride != 0 {
		return nil, fmt.Errorf("%w: an input of %d x %d px: want multiples of %d", inspection.ErrInvalid, s.Width, s.Height, Stride)
	}
	x.Inputs = []onnx.Tensor{{Name: Input, Type: "float32", Shape: []int64{-1, 3, int64(s.Height), int64(s.Width)}}}
	x.Nodes = append([]onnx.Node{
		{Op: "AveragePool", Inputs: []string{"features"}, Outputs: []string{"smooth"}, Attributes: map[string]any{
			"kernel_shape": []int{3, 3}, "pads": []int{1, 1, 1, 1}, "count_include_pad": 0,
		}},
		{Op: "ReduceL2", Inputs: []string{"smooth"}, Outputs: []string{"length"}, Attributes: map[string]any{"axes": []int{1}, "keepdims": 1}},
		{Op: "Max", Inputs: []string{"length", "least"}, Outputs: []string{"length_above_0"}},
		{Op: "Div", Inputs: []string{"smooth", "length_above_0"}, Outputs: []string{"unit"}},
	}, x.Nodes...)
	x.Weights = append([]onnx.Weight{number("least", 1e-6)}, x.Weights...)
	return onnx.Extend(backbone, x)
}
