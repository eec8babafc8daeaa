package models

// Manifest is a model version's model.yaml. It describes how to prepare the graph's inputs and interpret its outputs.
// ParseManifest creates a Manifest and applies the defaults.
type Manifest struct {
	// What the model does. `output.decoder` must suit this task. Values: `detect`, `classify`, `segment`, `anomaly`.
	// Required.
	Task Task `yaml:"task"`
	// A one-line description.
	Description string `yaml:"description"`
	// Licence of the weights, for information.
	License string `yaml:"license"`
	// The graph's image inputs. A pixel value v, 0 to 255, becomes `(v * scale - mean) / std`. Boxes are in pixels of
	// the first input. Required.
	Inputs []Input `yaml:"inputs"`
	// The graph's inputs that are not images. They get the same fixed values for every image.
	Constants []Constant `yaml:"constants"`
	// How the graph's outputs are decoded into detections. Required.
	Output Output `yaml:"output"`
	// The class names, in the order in which the graph outputs the classes. Recipes refer to classes by these names.
	// Required.
	Labels []string `yaml:"labels"`
	// Marks a taught classifier, and gives the number of each class in the order of `labels`. The label `unsure` follows
	// the classes, and no class counts if that label scores 0.5 or more. After it may come one label for each reason,
	// such as `unsure:missing`. A recipe must use the model with `sort`.
	// Teaching writes this list. Values: 1 to 32767.
	ClassNumbers []int `yaml:"class_numbers"`
	// Settings for non-maximum suppression, which removes overlapping detections. Overlap is measured in pixels of the
	// frame.
	NMS NMS `yaml:"nms"`
	// Limits on the images that the model accepts, for a model that compares each image with a template. An image
	// outside the limits is refused, because the model would miss its defects.
	MadeFor MadeFor `yaml:"made_for"`
	// The range of lighting in the training images. A frame more than 3 % outside the range is reported, but still
	// inspected. Teaching writes this section.
	Lighting Lighting `yaml:"lighting"`
	// The grid cells that the model was taught on, if the recipe divides an area into a grid. The name `*` stands for
	// all other regions. To tell the model which cell it sees, the node writes the cell's index into the first byte of
	// the input. Teaching writes this list. Values: at most 256 names.
	Cells Cells `yaml:"cells"`
	// Batch sizes to prepare and warm up. Values: ascending, 1 to 64. Default: `[1]`.
	BatchSizes []int `yaml:"batch_sizes"`
	// Alternative graphs for this model version, such as an int8 graph. A node uses an alternative if that is faster
	// than the main graph, and reproduces a defect in the golden set.
	Variants []Variant `yaml:"variants"`
	// Test images with expected results, which are checked whenever the version is loaded. `assayd golden` writes this
	// section.
	Golden Golden `yaml:"golden"`
	// The images and settings from which Assay trained this version. Assay writes this section itself, and needs it to
	// train the next version.
	Training Training `yaml:"training"`
}

// Task is what a model does.
type Task string

// These are the tasks that a model can perform.
const (
	TaskDetect   Task = "detect"
	TaskClassify Task = "classify"
	TaskAnomaly  Task = "anomaly"
	TaskSegment  Task = "segment"
)

// Input describes one image input of the graph. After resizing, a pixel value v (0..255) is normalised to (v*scale -
// mean) / std.
//
// If Sources lists several images, their channels are concatenated. For example, two RGB images give the six channels
// RGBRGB. The source "difference" is the normalised frame minus the normalised template.
type Input struct {
	// The input's name in the graph. Required.
	Name string `yaml:"name"`
	// Order of the tensor's axes. A graph whose input has no batch axis takes one image: CHW or HWC. Values: `NCHW`,
	// `NHWC`. Required.
	Layout Layout `yaml:"layout"`
	// Element type. A `uint8` input gets raw pixels, so it cannot use `scale`, `mean`, `std` or `difference`. For a
	// float16 input, write `float32`. Values: `float32`, `uint8`. Default: `float32`.
	Type TensorType `yaml:"type"`
	// Width of the input. If the graph begins with a resize, you may give the resized `width` and `height`, and the
	// node then does the resizing instead. Values: px, 1 to 8192. Required.
	Width int `yaml:"width"`
	// Height of the input. Values: px, 1 to 8192. Required.
	Height int `yaml:"height"`
	// The colour channels and their order. Because a frame is decoded only once, the inputs must be either all `gray`
	// or all in colour. Values: `gray`, `rgb`, `bgr`. Required.
	Color Color `yaml:"color"`
	// The images that are stacked into the input, in order, each with all channels of `color`. `reference` is the
	// template, and `difference` is the frame minus the template after scaling. Values: `frame`, `reference`,
	// `difference`. Default: `[frame]`.
	Sources []Source `yaml:"sources"`
	// With `scaled`, a JPEG that is much larger than the input is decoded at a reduced size, which is faster. With
	// `binned`, a located part that is at least four times as large as the input is cut out at a reduced size.
	// Teaching writes `binned` for such a part. All inputs must use the same mode. Only
	// `full` can be combined with `resize: none`, `reference` or `difference`.
	// Values: `full`, `scaled`, `binned`. Default: `full`.
	Decode Decode `yaml:"decode"`
	// How a frame is fitted to the input's size. `letterbox` pads the frame, `stretch` distorts it, and `none` refuses
	// a frame of any other size. `crop` is only for `task: classify`, and inspects only the centre, like torchvision's
	// `Resize` and `CenterCrop`. A frame is refused if cropping would leave less than a sixteenth of it. Values:
	// `letterbox`, `stretch`, `crop`, `none`. Required.
	Resize Resize `yaml:"resize"`
	// With `resize: crop`, the share of the frame's shorter side that the input shows. "Resize to 256, then crop 224" is
	// 224 / 256 = 0.875, which timm calls `crop_pct`. The resized size is rounded down, so round the share down too.
	// **The rim is not inspected.** Values: 0.5 to 1. Default: 1.
	CropShare float64 `yaml:"crop_share"`
	// The resize filter, which should match the filter used in training. `antialias` is Pillow's BILINEAR, `area`
	// averages pixels, `linear` is the default of OpenCV and TensorFlow, and `nearest` is the default of Keras's
	// `load_img`. The last two skip pixels. Do not set this key with `resize: none`.
	// Values: `antialias`, `area`, `linear`, `nearest`. Default: `antialias`.
	Interpolation Interpolation `yaml:"interpolation"`
	// Where `resize: letterbox` places the image within the padded input. Values: `center`, `top-left`. Default:
	// `center`.
	Anchor Anchor `yaml:"anchor"`
	// Pixel value of the letterbox's border. Values: grey value, 0 to 255. Default: 0.
	Pad float64 `yaml:"pad"`
	// If `true`, the letterbox's border has the colour of `mean`, which is 0 in the tensor. Use it in place of `pad`
	// for a model that pads its images after normalising them.
	PadWithMean bool `yaml:"pad_with_mean"`
	// The factor by which each pixel value is multiplied, such as 0.003921569 for 1/255. Values: not 0. Default: 1.
	Scale float64 `yaml:"scale"`
	// The number that is subtracted from each pixel value after `scale`. Values: one number, or one for each channel of
	// `color`. Default: 0.
	Mean []float64 `yaml:"mean"`
	// The number by which each pixel value is divided after `scale` and `mean`. Values: one number, or one for each
	// channel of `color`, above 0. Default: 1.
	Std []float64 `yaml:"std"`
}

// Layout is the order of an image tensor's axes.
type Layout string

// In these layouts, N is the batch axis, C the channel, H the height and W the width.
const (
	NCHW Layout = "NCHW"
	NHWC Layout = "NHWC"
)

// TensorType is the element type of a tensor.
type TensorType string

// Tensor element types. Outputs may use any of them, but image inputs must be Float32 or Uint8. If the ONNX graph takes
// float16, the manifest still says Float32.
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

// Components returns the number of colour channels in one image: 1 for grey, and otherwise 3.
func (c Color) Components() int {
	if c == Gray {
		return 1
	}
	return 3
}

// Source names an image that is fed to the model. One input tensor can stack several sources along its channel axis.
type Source string

// A source is the camera's frame, the reference (a template image of a good part), or their difference.
const (
	SourceFrame      Source = "frame"
	SourceReference  Source = "reference"
	SourceDifference Source = "difference" // frame minus reference
)

// Decode says at which size a JPEG is decoded, or a located part is cut out, before it is resized.
type Decode string

// The decode modes.
const (
	DecodeFull Decode = "full"
	// DecodeScaled decodes a JPEG at 1/2, 1/4 or 1/8 size, provided that the result is large enough for the model's
	// input.
	DecodeScaled Decode = "scaled"
	// DecodeBinned averages blocks of pixels before it cuts out a large located part. See ADR 0100.
	DecodeBinned Decode = "binned"
)

// Resize says how a frame is brought to the input's size.
type Resize string

// The ways to resize.
const (
	Letterbox Resize = "letterbox" // keep the aspect ratio, fill the border with Pad
	// Crop keeps the aspect ratio and inspects only the centre of the frame. It is allowed only with TaskClassify.
	Crop       Resize = "crop"
	Stretch    Resize = "stretch"
	ResizeNone Resize = "none" // ResizeNone refuses any frame that does not already have the input's size.
)

// Interpolation is the filter of a resize.
type Interpolation string

// The filters.
const (
	Antialias Interpolation = "antialias" // like Pillow's BILINEAR or torchvision's antialias; uses every pixel
	Area      Interpolation = "area"      // averages the original pixels under each resized pixel
	// Linear is like OpenCV's INTER_LINEAR. It samples only the two nearest pixels on each axis, so it skips pixels
	// when shrinking a lot.
	Linear Interpolation = "linear"
	// Nearest is like Pillow's NEAREST. It copies one original pixel to each resized pixel, and skips all others.
	Nearest Interpolation = "nearest"
)

// Anchor says where letterboxing places the image within the padded input.
type Anchor string

// The anchors.
const (
	TopLeft Anchor = "top-left"
	Center  Anchor = "center"
)

// Channels returns the number of channels of the input tensor.
func (in Input) Channels() int { return len(in.Sources) * in.Color.Components() }

// NeedsReference reports whether the input needs a reference, which is a template image of a good part.
func (in Input) NeedsReference() bool {
	for _, s := range in.Sources {
		if s != SourceFrame {
			return true
		}
	}
	return false
}

// Constant is a non-image input of the graph, such as the size to which RT-DETR scales its boxes. If the input has a
// batch axis, the values are repeated for each sample.
type Constant struct {
	// The input's name in the graph. Required.
	Name string `yaml:"name"`
	// Element type. Values: `float32`, `float64`, `int64`, `int32`, `uint8`, `bool`. Required.
	Type TensorType `yaml:"type"`
	// The input's values, which are repeated for each sample if the input has a batch axis. For `bool`, write 0 or 1.
	// Values: numbers, up to 1024. Required.
	Values []float64 `yaml:"values"`
}

// Output describes how the graph's outputs are decoded into detections (candidates).
type Output struct {
	// The layout of the outputs. Values: `peak-grid`, `yolox`, `ssd`, `yolov5`, `yolov8`, `yolo-end2end`, `rtdetr`,
	// `rfdetr`, `detections`, `mmdeploy`, `paddle`, `classifier`, `segmentation`, `anomaly`. Required.
	Decoder string `yaml:"decoder"`
	// The names of the graph's outputs, keyed by the role in which the decoder reads them. Examples of roles are
	// `scores`, `boxes` and `output`. Values: name by role. Required.
	Tensors map[string]string `yaml:"tensors"`
	// The cell size of each output grid, in input pixels. Each stride must divide the input's width and height. Values:
	// px. Required by `peak-grid` (one) and `yolox`.
	Strides []int `yaml:"strides"`
	// For `ssd`, `detections` and `yolo-end2end`: the order of a box's four numbers. Values: `xyxy`, `yxyx`, `cxcywh`.
	// Default: `xyxy`.
	BoxFormat string `yaml:"box_format"`
	// For `ssd`, `detections` and `yolo-end2end`: whether box coordinates are fractions of the input's size, or pixels.
	// Values: `normalized`, `pixel`. Default: `normalized`; `pixel` for `yolo-end2end`.
	BoxUnit string `yaml:"box_unit"`
	// For `yolov8` and `yolo-end2end`: each detection ends with a clockwise angle in radians, as in Ultralytics'
	// oriented bounding boxes (OBB). Regions, minimum sizes and suppression then use the rotated box. Suppression
	// computes the exact IoU, whereas Ultralytics estimates it with ProbIoU.
	Rotated bool `yaml:"rotated"`
	// For `ssd`, `rfdetr` and `segmentation`: the index of the background class, if the graph has one. Leave that class
	// out of `labels`. Values: index, from 0.
	Background *int `yaml:"background"`
	// The function that turns outputs into scores. `softmax` goes over the classes of a box, an image or a pixel.
	// Values: `none`, `softmax`, `sigmoid`. Required by `rfdetr`, and by `classifier` and `segmentation` unless their
	// `tensors` have `labels`.
	Activation string `yaml:"activation"`
	// For `detections`: the class index that the graph outputs for the first of `labels`. Values: 0, 1. Default: 0.
	LabelOffset int `yaml:"label_offset"`
	// The minimum score for a pixel to be part of a defect. With 0, each pixel simply gets its highest-scoring class.
	// The key applies to `segmentation` with `scores`, and to `anomaly` with a `map` and no `mask`. You must set it if
	// there are several classes, `activation: none` and no `background`. Values: score, 0 to 1. Default: 0.5; 0 if the
	// class scores sum to 1.
	RegionAt float64 `yaml:"region_at"`
	// For `segmentation` and `anomaly`: the minimum area of a defect. In a tiled image, a defect that spans tiles is
	// measured as a whole. Values: px of the map, from 1. Default: 1.
	MinRegion int `yaml:"min_region"`
	// For `anomaly`: the values that map anomalib 1's raw scores to 0 to 1, as `(s - threshold) / (max - min) + 0.5`.
	// Copy them from anomalib's `metadata.json`. Default: the graph normalises its scores.
	Normalization *Normalization `yaml:"normalization"`
	// For `segmentation` and `anomaly`: the axis order of the per-pixel outputs. Keras models use `NHWC`. Values:
	// `NCHW`, `NHWC`. Default: `NCHW`.
	Layout Layout `yaml:"layout"`
	// For `segmentation` and `anomaly`: the area of the input that the output maps cover. Set it if the graph crops its
	// input. The rest is not inspected, and the model cannot be used with `tiling`. Values: x1, y1, x2, y2 in px of the
	// input. Default: the whole input.
	MapArea []float64 `yaml:"map_area"`
	// For `classifier`: the graph outputs a single score s for two `labels`. The second label gets s, and the first
	// gets 1 - s.
	Binary bool `yaml:"binary"`
	// Detections with a lower score are discarded. A recipe's `report_at` must not be below this value. Values: score,
	// above 0, below 1. Default: 0.01.
	ScoreFloor float64 `yaml:"score_floor"`
}

// NMS configures non-maximum suppression, which drops a detection that overlaps a higher-scoring one by more than IoU.
// By default, it is applied within each class.
type NMS struct {
	// A box is dropped if its overlap with a higher-scoring box exceeds this value. 0 turns suppression off. Values: 0
	// to below 1. Default: 0.
	IoU float64 `yaml:"iou"`
	// If `true`, boxes of different classes also suppress each other, after the recipe's rules have been applied.
	ClassAgnostic bool `yaml:"class_agnostic"`
}

// MadeFor describes the images that a model is suitable for, if the model works by comparing them with a template.
// Other images are refused. Otherwise a model for circuit boards, say, would pass every bottle, because it finds no
// defect in one.
type MadeFor struct {
	// The minimum difference between the dark and bright areas of a template image. A recipe is refused if its template
	// has less contrast. Values: grey values, 0 to 255. Default: 0.
	MinContrast float64 `yaml:"min_contrast"`
	// The largest share of a frame that may differ from its template. A frame that differs more is UNDETERMINED,
	// because the part is probably missing, or the part or template is wrong. Thin differences, such as shifted edges,
	// count less. 1 disables the check. Values: share, above 0 to 1. Default: 0.5.
	MaxDifference float64 `yaml:"max_difference"`
	// The minimum similarity between the coarse layouts of a frame and its template. A less similar frame is
	// UNDETERMINED. 0 disables the check. Values: 0 to 1. Default: 0.6; 0 where `max_difference` is 1.
	MinSimilarity float64 `yaml:"min_similarity"`
}
