package decode

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// Output is one output of a graph for a whole batch. Data is row-major; axis 0 of Shape is the batch.
type Output struct {
	Name        string
	Shape       []int64
	Data        []float32
	DynamicRows bool // DynamicRows is true if the number of rows can change from one run to the next.
}

// Decoder turns the outputs of one sample into candidates. A Decoder may be shared by goroutines.
type Decoder interface {
	// Decode returns the detections of one sample of the batch, in pixels of the frame that p describes. It leaves out
	// boxes that are entirely outside the frame, and does not retain outs.
	//
	// A missing or misshapen output, or an invalid value (not finite, a score outside 0..1, a box without area), is an
	// error that wraps inspection.ErrModelOutput. An invalid placement wraps inspection.ErrInvalid.
	Decode(outs []Output, sample int, p inspection.Placement) (Answer, error)
}

// Answer is a model's decoded result for one sample, in frame pixels.
type Answer struct {
	Candidates []inspection.Candidate // Candidates lists the detections, highest score first.
	// Fragments lists regions at the image border that are too small to report, but may continue in a neighbouring
	// tile.
	Fragments []Fragment
	// Suppressed[i] is true if Candidates[i] overlaps a stronger detection of another class. Such a candidate is marked
	// instead of removed, because the recipe may ignore the other class. Suppressed can be nil.
	Suppressed []bool
	// TruncatedAt is non-zero if the model returned as many detections as it can, so that weaker ones may be missing.
	// Its value is the lowest score returned.
	TruncatedAt float64
	Heatmap     *Map // nil if the model outputs no heatmap
	// Distribution lists every class of a softmax classifier with its score, however low. It is nil for other models.
	Distribution []inspection.Candidate
	// Sorted is the answer of a taught classifier. It is zero for other models.
	Sorted inspection.SortAnswer
}

// Best returns the candidates that survive class-agnostic non-maximum suppression.
func (a Answer) Best() []inspection.Candidate {
	var out []inspection.Candidate
	for i, c := range a.Candidates {
		if a.Suppressed == nil || !a.Suppressed[i] {
			out = append(out, c)
		}
	}
	return out
}

// Fragment is a detection at the image border that is too small to report on its own. If the image is a tile of a
// larger frame, the defect may continue in the next tile.
type Fragment struct {
	inspection.Candidate
	Cells int // Cells is the region's area, in cells of the model's output grid.
	// MinCells is the value that Cells would have to reach for the detection to be reported. It is output.min_region in
	// the manifest.
	MinCells int
}

// BorderFraction is the margin within which a box counts as touching a tile's border. It is a fraction of the tile's
// width or height. The margin is needed because a model's boxes are imprecise.
const BorderFraction = 1.0 / 64

// Map is a raw anomaly map. Values is a row-major grid of Width by Height cells that covers Area.
type Map struct {
	Width, Height int
	Values        []float32
	// Area is the part of the frame that the grid covers, in pixels. It can overhang the frame by less than one grid
	// cell.
	Area inspection.Box
}

// New returns the decoder specified by m.Output. m must come from models.ParseManifest. The error wraps
// inspection.ErrInvalid. Every way of running a model needs a decoder, so this is where an outdated model is refused.
func New(m models.Manifest) (Decoder, error) {
	if m.IsOutdated() {
		return nil, models.ErrOutdated
	}
	axes := m.OutputAxes()
	if axes == nil || len(m.Inputs) == 0 {
		return nil, fmt.Errorf("%w: output.decoder: no decoder is called %q", inspection.ErrInvalid, m.Output.Decoder)
	}
	in := m.Inputs[0]
	b := baseDecoder{
		labels:     m.Labels,
		floor:      float32Threshold(m.Output.ScoreFloor),
		nms:        m.NMS,
		rotated:    m.Output.Rotated,
		activation: m.Output.Activation,
		names:      m.Output.Tensors,
		axes:       axes,
		width:      float64(in.Width),
		height:     float64(in.Height),
		lists:      new(sync.Pool),
	}
	switch m.Output.Decoder {
	case models.DecoderPeakGrid:
		return &peakGrid{baseDecoder: b}, nil
	case models.DecoderYOLOX:
		return newYOLOX(b, m), nil
	case models.DecoderSSD:
		return newSSD(b, m)
	case models.DecoderYOLOv5:
		return &yolov5{baseDecoder: b}, nil
	case models.DecoderYOLOv8:
		return &yolov8{baseDecoder: b}, nil
	case models.DecoderEnd2End:
		return newEnd2End(b, m)
	case models.DecoderRTDETR:
		return &rtdetr{baseDecoder: b}, nil
	case models.DecoderRFDETR:
		return newRFDETR(b, m), nil
	case models.DecoderDetections:
		return newDetections(b, m)
	case models.DecoderPaddle:
		return &paddle{baseDecoder: b}, nil
	case models.DecoderClassifier:
		if m.Output.IsTop1() {
			return &top1{baseDecoder: b}, nil
		}
		return &classifier{baseDecoder: b, binary: m.Output.Binary, numbers: m.ClassNumbers}, nil
	case models.DecoderSegmentation:
		return newSegmentation(b, m), nil
	case models.DecoderAnomaly:
		return newAnomaly(b, m), nil
	default:
		return &mmdeploy{baseDecoder: b}, nil
	}
}

// baseDecoder holds what all decoders share: output names, expected shapes, and a pool of detection lists.
type baseDecoder struct {
	labels []string
	floor  float64
	nms    models.NMS
	// rotated is true if the model outputs rotated boxes. The last value of each row is then the angle.
	rotated    bool
	activation string
	// names maps the role of each output, such as scores or boxes, to the output's name in the model.
	names map[string]string
	// axes maps the role of each output to the shape that the output must have.
	axes          map[string][]models.Axis
	width, height float64 // size of the first input in pixels
	lists         *sync.Pool
}

// tensor is one sample's part of an output.
type tensor struct {
	name        string
	shape       []int64 // excludes the batch axis
	data        []float32
	dynamicRows bool // dynamicRows is true if the tensor's number of rows can differ each time the model runs.
}

// tensor finds the output with the given role, such as scores or boxes, and returns the data of one sample. It fails if
// the shape is wrong or a value is not finite.
func (b *baseDecoder) tensor(outs []Output, role string, sample int) (tensor, error) {
	name := b.names[role]
	i := slices.IndexFunc(outs, func(o Output) bool { return o.Name == name })
	if i < 0 {
		return tensor{}, fmt.Errorf("%w: no output %q among %s", inspection.ErrModelOutput, name, nameList(outs))
	}
	o := outs[i]
	axes, ok := models.AxesOfRank(b.axes[role], len(o.Shape))
	if !ok || !o.fits(axes) {
		return tensor{}, fmt.Errorf("%w: output %q has shape %v and %d values, want %s",
			inspection.ErrModelOutput, name, o.Shape, len(o.Data), shapeText(b.axes[role]))
	}
	batch, shape := 1, o.Shape
	if models.Batched(b.axes[role], len(o.Shape)) {
		batch = int(o.Shape[0])
		shape = o.Shape[1:]
	}
	if sample < 0 || sample >= batch {
		return tensor{}, fmt.Errorf("%w: output %q has a batch of %d, sample %d is asked for",
			inspection.ErrModelOutput, name, batch, sample)
	}
	n := len(o.Data) / batch
	data := o.Data[sample*n : (sample+1)*n]
	for i, v := range data {
		if v-v != 0 { // true only for NaN and ±Inf
			return tensor{}, fmt.Errorf("%w: output %q: value %d of sample %d is %v",
				inspection.ErrModelOutput, name, i, sample, v)
		}
	}
	return tensor{
		name:        name,
		shape:       shape,
		data:        data,
		dynamicRows: o.DynamicRows,
	}, nil
}

// fits reports whether o.Shape matches the expected axes and is consistent with len(o.Data).
func (o Output) fits(axes []models.Axis) bool {
	left := int64(len(o.Data))
	empty := false
	for i, n := range o.Shape {
		switch {
		case n == 0 && axes[i].MayBeEmpty:
			empty = true
		case n < 1 || left%n != 0 || axes[i].Size >= 0 && n != axes[i].Size:
			return false
		default:
			left /= n
		}
	}
	return left == 1 && !empty || empty && len(o.Data) == 0
}

// checkSameRows checks that two outputs have the same number of rows.
func checkSameRows(a, b tensor, rows string) error {
	if a.shape[0] != b.shape[0] {
		return fmt.Errorf("%w: output %q has %d %s, but output %q has %d",
			inspection.ErrModelOutput, a.name, a.shape[0], rows, b.name, b.shape[0])
	}
	return nil
}

// scoresAndBoxes finds a sample's scores and boxes, and checks that they have the same number of rows. The argument
// `what` is the word for the rows in error messages, such as "anchors".
func (b *baseDecoder) scoresAndBoxes(outs []Output, sample int, what string) (scores, boxes tensor, err error) {
	if scores, err = b.tensor(outs, models.RoleScores, sample); err != nil {
		return tensor{}, tensor{}, err
	}
	if boxes, err = b.tensor(outs, models.RoleBoxes, sample); err != nil {
		return tensor{}, tensor{}, err
	}
	return scores, boxes, checkSameRows(scores, boxes, what)
}

// count returns the number of valid rows, as given by the model's count output. Without that output, all rows are
// valid.
func (b *baseDecoder) count(outs []Output, sample, rows int) (int, error) {
	if b.names[models.RoleCount] == "" {
		return rows, nil
	}
	t, err := b.tensor(outs, models.RoleCount, sample)
	if err != nil {
		return 0, err
	}
	n := int(t.data[0])
	if float32(n) != t.data[0] || n < 0 || n > rows {
		return 0, fmt.Errorf("%w: output %q counts %v detections, of %d",
			inspection.ErrModelOutput, t.name, t.data[0], rows)
	}
	return n, nil
}

// label converts the class number in t.data[i] to an index into b.labels. The argument `first` is the number at which
// the model starts counting classes.
func (b *baseDecoder) label(t tensor, i, first int) (int, error) {
	v := float64(t.data[i]) - float64(first)
	if v != math.Trunc(v) || v < 0 || v >= float64(len(b.labels)) {
		return 0, fmt.Errorf(
			"%w: output %q: value %d is %v, which is none of the %d labels, numbered from %d: "+
				"correct labels or label_offset",
			inspection.ErrModelOutput,
			t.name,
			i,
			t.data[i],
			len(b.labels),
			first,
		)
	}
	return int(v), nil
}

// scoreSlack is the rounding error by which a score may be outside 0..1.
const scoreSlack = 1e-4

// clampScore clamps a value to 0..1. It reports false if the value is more than scoreSlack outside.
func clampScore(v float32) (float64, bool) {
	s := float64(v)
	if !(s >= -scoreSlack && s <= 1+scoreSlack) {
		return 0, false
	}
	return min(max(s, 0), 1), true
}

// surelyScores is a fast check that all values are within 0..1. If it returns false, the caller must check each value
// with clampScore.
//
// To avoid branches, the values are compared as unsigned integers. Every float outside 0..1 has a larger bit pattern
// than 1.0.
func surelyScores(values []float32) bool {
	var differences int64
	for _, v := range values {
		differences |= int64(math.Float32bits(1)) - int64(math.Float32bits(v))
	}
	return differences >= 0
}

// float32Threshold adjusts a threshold for comparison with float32 scores. For example, float32(0.9) is slightly less
// than 0.9, but should still reach a threshold of 0.9. The threshold is never raised.
func float32Threshold(threshold float64) float64 {
	return min(threshold, float64(float32(threshold)))
}

// roundScoreUp rounds s to seven decimals if that raises it, and otherwise returns s. For example, float32(0.9) is
// 0.89999998, and has to become 0.9 to reach a threshold of 0.9.
func roundScoreUp(s float64) float64 { return max(s, math.Round(s*1e7)/1e7) }

func (t tensor) scoreRangeError(i int) error {
	return fmt.Errorf("%w: output %q: value %d is %v, want a score of 0..1",
		inspection.ErrModelOutput, t.name, i, t.data[i])
}

func nameList(outs []Output) string {
	names := map[string]bool{}
	for _, o := range outs {
		names[fmt.Sprintf("%q", o.Name)] = true
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(slices.Sorted(maps.Keys(names)), ", ")
}

func shapeText(axes []models.Axis) string {
	parts := make([]string, len(axes))
	for i, a := range axes {
		parts[i] = "any"
		if a.Size >= 0 {
			parts[i] = fmt.Sprint(a.Size)
		}
	}
	return "[" + strings.Join(parts, " ") + "]"
}
