package models

// Manifest is a model version's model.yaml: what the graph file cannot say about itself. ParseManifest creates one and
// applies the defaults.
type Manifest struct {
	// What the model does. The decoder must suit it. Values: `detect`, `classify`, `segment`, `anomaly`. Required.
	Task Task `yaml:"task"`
	// A one-line description.
	Description string `yaml:"description"`
	// Licence of the weights, for information.
	License string `yaml:"license"`
	// The graph's image inputs. A pixel value v, 0 to 255, becomes `(v * scale - mean) / std`. Boxes are in pixels of
	// the first input. Required.
	Inputs []Input `yaml:"inputs"`
	// List of the graph's inputs that are not images. Every sample is fed the same values.
	Constants []Constant `yaml:"constants"`
	// How outputs become candidates. Required.
	Output Output `yaml:"output"`
	// Class names in the order of the graph's class axis. Recipes use them. Required.
	Labels []string `yaml:"labels"`
	// Non-maximum suppression, in pixels of the frame.
	NMS NMS `yaml:"nms"`
	// The images that a template-based model supports. Others are refused, because it would miss their defects.
	MadeFor MadeFor `yaml:"made_for"`
	// The lighting of the training images. Frames more than 3 % outside a range are reported, never refused. `assayd
	// teach` writes it.
	Lighting Lighting `yaml:"lighting"`
	// Batch sizes to prepare and warm up. Values: ascending, 1 to 64. Default: `[1]`.
	BatchSizes []int `yaml:"batch_sizes"`
	// List of other graphs of this version, used where they are faster.
	Variants []Variant `yaml:"variants"`
	// Images with known answers, which are checked whenever the version is loaded. `assayd golden` writes this section.
	Golden Golden `yaml:"golden"`
	// What a taught version was made from. Teaching writes it, and without it the version cannot learn.
	Training Training `yaml:"training"`
}

// DefaultVariant is the name of GraphFile among the graphs of a version.
const DefaultVariant = "default"

// Variant is another graph of the same version, such as an int8 one, with the same inputs and outputs. Profiling
// decides which one runs.
type Variant struct {
	// Its name: a-z, 0-9, _ and -. The graph in `model.onnx` is `default`. Required.
	Name string `yaml:"name"`
	// The graph's file, beside `model.onnx`, such as `model.int8.onnx`. Required.
	File string `yaml:"file"`
}

// VariantNames returns the names of all graphs of the version, the default first.
func (m Manifest) VariantNames() []string {
	names := []string{DefaultVariant}
	for _, v := range m.Variants {
		names = append(names, v.Name)
	}
	return names
}

// Task is what a model does.
type Task string

// The tasks.
const (
	TaskDetect   Task = "detect"
	TaskClassify Task = "classify"
	TaskAnomaly  Task = "anomaly"
	TaskSegment  Task = "segment"
)

// Input describes one image input of the graph. A pixel value v (0..255, after resize) becomes
// (v*scale - mean) / std; the channels of source "difference" are those of the frame minus those of the reference,
// after that. The channel order of the tensor is: for each source, for each component of color.
type Input struct {
	// The graph's name of the input. Required.
	Name string `yaml:"name"`
	// Order of the tensor's axes. A graph whose input has no batch axis takes one image: CHW or HWC. Values: `NCHW`,
	// `NHWC`. Required.
	Layout Layout `yaml:"layout"`
	// Element type. `uint8` takes pixels as they are: without `scale`, `mean`, `std` and `difference`. `float32` also
	// feeds a float16 input. Values: `float32`, `uint8`. Default: `float32`.
	Type TensorType `yaml:"type"`
	// Width of the input. If the graph begins with a resize, `width` and `height` may be the size after it: the node
	// then resizes in its place. Values: px, 1 to 8192. Required.
	Width int `yaml:"width"`
	// Height of the input. Values: px, 1 to 8192. Required.
	Height int `yaml:"height"`
	// Components and their order. A frame is decoded once, so several inputs must be all `gray` or all in colour.
	// Values: `gray`, `rgb`, `bgr`. Required.
	Color Color `yaml:"color"`
	// What fills the channels, in this order, each with all components of `color`. `difference` is frame minus
	// reference, after scaling. Values: `frame`, `reference`, `difference`. Default: `[frame]`.
	Sources []Source `yaml:"sources"`
	// `scaled`: a JPEG much larger than the input is decoded smaller, which is less work. The same for all inputs. Not
	// with `resize: none`, `reference` or `difference`. Values: `full`, `scaled`. Default: `full`.
	Decode Decode `yaml:"decode"`
	// How a frame is fitted to the input: padded, stretched, centre-cropped, or not at all (another size is refused).
	// `crop` is for `task: classify`, as torchvision's `Resize` and `CenterCrop`: the rest is not inspected, and an
	// image of which less than a sixteenth would be seen is refused. Values: `letterbox`, `stretch`, `crop`, `none`.
	// Required.
	Resize Resize `yaml:"resize"`
	// The resize filter; use the one from training. `antialias` is Pillow's BILINEAR, `area` takes the mean, and
	// `linear` is OpenCV's INTER_LINEAR, which skips pixels. Not with `resize: none`. Values: `antialias`, `area`,
	// `linear`. Default: `antialias`.
	Interpolation Interpolation `yaml:"interpolation"`
	// Where the letterboxed image lies. Values: `center`, `top-left`. Default: `center`.
	Anchor Anchor `yaml:"anchor"`
	// Pixel value of the letterbox's border. Values: grey value, 0 to 255. Default: 0.
	Pad float64 `yaml:"pad"`
	// Factor of each pixel value, such as 0.003921569 for 1/255. Values: not 0. Default: 1.
	Scale float64 `yaml:"scale"`
	// Subtracted from each scaled pixel value. Values: one, or one for each component of `color`. Default: 0.
	Mean []float64 `yaml:"mean"`
	// Divides each pixel value, after `scale` and `mean`. Values: one, or one for each component, above 0. Default: 1.
	Std []float64 `yaml:"std"`
}

// Layout is the order of an image tensor's axes.
type Layout string

// The layouts.
const (
	NCHW Layout = "NCHW"
	NHWC Layout = "NHWC"
)

// TensorType is the element type of a tensor.
type TensorType string

// The element types. An image is Float32 or Uint8, and Float32 also feeds a graph that takes Float16. Outputs of all of
// them are read.
const (
	Float32 TensorType = "float32"
	Uint8   TensorType = "uint8"
	Float16 TensorType = "float16"
	Float64 TensorType = "float64"
	Int64   TensorType = "int64"
	Int32   TensorType = "int32"
	Bool    TensorType = "bool"
)

// Color is the colour order of an input.
type Color string

// The colour orders.
const (
	Gray Color = "gray"
	RGB  Color = "rgb"
	BGR  Color = "bgr"
)

// Components returns the number of channels that one source fills.
func (c Color) Components() int {
	if c == Gray {
		return 1
	}
	return 3
}

// Source says which image fills a group of channels.
type Source string

// The sources.
const (
	SourceFrame      Source = "frame"
	SourceReference  Source = "reference"
	SourceDifference Source = "difference" // frame minus reference
)

// Decode says at which size a JPEG is decoded before it is resized.
type Decode string

// The sizes.
const (
	DecodeFull   Decode = "full"
	DecodeScaled Decode = "scaled" // at a half, a quarter or an eighth, where that is still enough for the input
)

// Resize says how a frame is brought to the input's size.
type Resize string

// The ways to resize.
const (
	Letterbox Resize = "letterbox" // keep the aspect ratio, fill the border with Pad
	// keep the aspect ratio, cut the middle out: what lies beyond is not seen; TaskClassify alone
	Crop       Resize = "crop"
	Stretch    Resize = "stretch"
	ResizeNone Resize = "none" // the frame must have the input's size, else it is refused
)

// Interpolation is the filter of a resize.
type Interpolation string

// The filters.
const (
	Antialias Interpolation = "antialias" // as Pillow's BILINEAR and torchvision's with antialias: every pixel counts
	Area      Interpolation = "area"      // the mean of what a pixel of the input covers
	// as OpenCV's INTER_LINEAR: the nearest two on each axis, and what lies between is not seen
	Linear Interpolation = "linear"
)

// Anchor says where a letterboxed image lies.
type Anchor string

// The anchors.
const (
	TopLeft Anchor = "top-left"
	Center  Anchor = "center"
)

// Channels returns the number of channels of the input tensor.
func (in Input) Channels() int { return len(in.Sources) * in.Color.Components() }

// NeedsReference reports whether any channel is filled from the template.
func (in Input) NeedsReference() bool {
	for _, s := range in.Sources {
		if s != SourceFrame {
			return true
		}
	}
	return false
}

// Constant is an input of the graph that is no image, such as the size to which RT-DETR scales its boxes. Every
// sample gets the same values: a graph whose input has two axes gets them once for each sample, one whose input has one
// axis once.
type Constant struct {
	// The graph's name of the input. Required.
	Name string `yaml:"name"`
	// Element type. Values: `float32`, `float64`, `int64`, `int32`, `uint8`, `bool`. Required.
	Type TensorType `yaml:"type"`
	// The values: once for each sample where the graph's input has two axes, else once. `bool`: 0 or 1. Values:
	// numbers, up to 1024. Required.
	Values []float64 `yaml:"values"`
}

// Output says how the graph's outputs become candidates.
type Output struct {
	// The layout of the outputs. Values: `peak-grid`, `yolox`, `ssd`, `yolov5`, `yolov8`, `yolo-end2end`, `rtdetr`,
	// `rfdetr`, `detections`, `mmdeploy`, `paddle`, `classifier`, `segmentation`, `anomaly`. Required.
	Decoder string `yaml:"decoder"`
	// The graph's output for each role of the decoder, such as `scores` and `boxes`, or `output`. Values: name by role.
	// Required.
	Tensors map[string]string `yaml:"tensors"`
	// Pixels of the input for each cell, one for each level. Each must divide width and height. Values: px. Required by
	// `peak-grid` (one) and `yolox`.
	Strides []int `yaml:"strides"`
	// `ssd`, `detections` and `yolo-end2end`: the order of a box's four numbers. Values: `xyxy`, `yxyx`, `cxcywh`.
	// Default: `xyxy`.
	BoxFormat string `yaml:"box_format"`
	// `ssd`, `detections` and `yolo-end2end`: 0 to 1 of the input's size, or pixels of it. Values: `normalized`,
	// `pixel`. Default: `normalized`; `pixel` for `yolo-end2end`.
	BoxUnit string `yaml:"box_unit"`
	// `yolov8` and `yolo-end2end`: each detection ends with an angle in radians, clockwise, as in Ultralytics' oriented
	// bounding boxes (OBB). The defect then has a polygon, which regions, minimum sizes and suppression use. Suppression
	// takes the exact IoU, where Ultralytics estimates it by ProbIoU.
	Rotated bool `yaml:"rotated"`
	// `ssd`, `rfdetr` and `segmentation`: the background class, if the graph has one. `labels` does not name it.
	// Values: index, from 0.
	Background *int `yaml:"background"`
	// The function that turns outputs into scores. `softmax` goes over the classes of a box, an image or a pixel.
	// Values: `none`, `softmax`, `sigmoid`. Required by `rfdetr`, `classifier`, and `segmentation` with `scores`.
	Activation string `yaml:"activation"`
	// `detections`: the graph's index for the first of `labels`. Values: 0, 1. Default: 0.
	LabelOffset int `yaml:"label_offset"`
	// `segmentation` with `scores`, `anomaly` with a `map` and no `mask`: the score from which a pixel belongs to a
	// region. 0 means that its strongest class is enough. It must be stated with `activation: none`, several classes
	// and no `background`. Values: score, 0 to 1. Default: 0.5; 0 if the classes share one total.
	RegionAt float64 `yaml:"region_at"`
	// `segmentation`, `anomaly`: smaller regions are left out. Of an image in tiles, a region is measured as a whole.
	// Values: px of the map, from 1. Default: 1.
	MinRegion int `yaml:"min_region"`
	// `anomaly` only: how the raw scores of anomalib 1 become scores from 0 to 1, as `(s - threshold) / (max - min) +
	// 0.5`. The names are those of its `metadata.json`. Default: the graph does it.
	Normalization *Normalization `yaml:"normalization"`
	// `segmentation`, `anomaly`: the order of the axes of maps. Keras writes `NHWC`. Values: `NCHW`, `NHWC`. Default:
	// `NCHW`.
	Layout Layout `yaml:"layout"`
	// `segmentation`, `anomaly`: the part of the input that the maps show; state it if the graph crops. The rest is not
	// inspected. A recipe with `tiling` is refused. Values: x1, y1, x2, y2 in px of the input. Default: the whole
	// input.
	MapArea []float64 `yaml:"map_area"`
	// `classifier`: the graph has one score, that of the second of two `labels`. The first gets 1 minus it.
	Binary bool `yaml:"binary"`
	// Candidates below it are never decoded. A recipe whose `report_at` is below it is refused. Values: score, above 0,
	// below 1. Default: 0.01.
	ScoreFloor float64 `yaml:"score_floor"`
}

// NMS is non-maximum suppression over decoded candidates, per class unless said otherwise. It keeps the highest score
// and drops what overlaps it by more than IoU.
type NMS struct {
	// Boxes that overlap a higher-scoring one by more than this are suppressed. 0: no suppression. Values: 0 to below
	// 1. Default: 0.
	IoU float64 `yaml:"iou"`
	// `true`: across classes too, once the recipe has been applied to each. `false`: within each class.
	ClassAgnostic bool `yaml:"class_agnostic"`
}

// MadeFor describes the domain of a model that compares with a template. A model trained on boards finds no fault in a
// bottle, so such images must be rejected.
type MadeFor struct {
	// Minimum difference between a template's dark and bright areas. A recipe with a flatter template is refused.
	// Values: grey values, 0 to 255. Default: 0.
	MinContrast float64 `yaml:"min_contrast"`
	// How much of a frame may differ from its template. Beyond it the frame is UNDETERMINED: no part, another part, or
	// the wrong template. Thin differences, such as displaced edges, count less. 1: no limit. Values: share, above 0 to
	// 1. Default: 0.5.
	MaxDifference float64 `yaml:"max_difference"`
	// How similar the coarse layouts of frame and template must be. Below it the frame is UNDETERMINED. 0: no limit.
	// Values: 0 to 1. Default: 0.6; 0 where `max_difference` is 1.
	MinSimilarity float64 `yaml:"min_similarity"`
}
