package modelimport

import (
	"fmt"

	"github.com/assay-vision/assay/models"
)

// preprocessing holds the manifest fields that turn an image into a tensor. Fields with an empty path are omitted.
type preprocessing struct{ color, sources, resize, interpolation, anchor, pad, scale, mean, std field }

const (
	byteScale    = "0.00392156862745098" // 1/255
	imageNetMean = "[0.485, 0.456, 0.406]"
	imageNetStd  = "[0.229, 0.224, 0.225]"
)

// filter describes the resize filter that a framework uses in training.
type filter struct {
	name models.Interpolation
	by   string
}

// The resize filters of training frameworks, according to their source code:
//   - filterOpenCV: Ultralytics and YOLOv5 (LetterBox), YOLOv6 (load_image), YOLOX (preproc), SuperGradients
//     (_rescale_image), mmcv (imresize).
//   - filterArea: MMYOLO (YOLOv5KeepRatioResize), and models/training for boards.
//   - filterPillow: Pillow, and torchvision's Resize with antialiasing. Used by Ultralytics' classifiers, the original
//     RT-DETR and D-FINE, RF-DETR and anomalib.
//   - filterTensorFlow: the Object Detection API (resize_image, fixed_shape_resizer).
var (
	filterOpenCV     = filter{models.Linear, "as cv2.resize"}
	filterArea       = filter{models.Area, "as cv2.resize with INTER_AREA"}
	filterPillow     = filter{models.Antialias, "as Pillow and torchvision"}
	filterTensorFlow = filter{models.Linear, "as tf.image.resize"}
)

// field returns the manifest's "interpolation" entry for f. If f is linear, the entry carries a warning, because linear
// downscaling can skip pixels and so miss a small defect.
func (f filter) field(family string) field {
	why := f.by + ", " + usual(family)
	if f.name == models.Linear {
		why = f.by + ", which leaves pixels out of images more than twice as large: antialias does not; " +
			usual(family)
	}
	return assumed("interpolation", string(f.name), why)
}

// assumeProducersFilter assumes TensorFlow's resize filter, which does not antialias, for a graph that was converted
// from TensorFlow. A family that names itself in the metadata keeps its own filter.
func (c *hypothesis) assumeProducersFilter(producer string) {
	if (producer == "tf2onnx" || producer == "keras2onnx") && c.rank < rankMetadata {
		c.preprocessing.interpolation = assumed("interpolation", string(models.Linear),
			"as TensorFlow's resize, since the graph is from "+producer+
				"; nearest where training used Keras's load_img or flow_from_directory, check")
	}
}

func usual(family string) string { return "usual for " + family + ", check" }

// letterboxed returns the preprocessing that most YOLO exports expect: RGB values from 0 to 1, with the image padded by
// a grey border.
func letterboxed(family string, f filter) preprocessing {
	why := usual(family)
	return preprocessing{
		color:         assumed("color", string(models.RGB), why),
		resize:        assumed("resize", string(models.Letterbox), why),
		interpolation: f.field(family),
		anchor:        assumed("anchor", string(models.Center), why),
		pad:           assumed("pad", "114", why),
		scale:         assumed("scale", byteScale, "values of 0..1, "+why),
	}
}

// stretched returns preprocessing that stretches the image to the input size, with RGB values from 0 to 1.
func stretched(family string, f filter) preprocessing {
	why := usual(family)
	return preprocessing{
		color:         assumed("color", string(models.RGB), why),
		resize:        assumed("resize", string(models.Stretch), why),
		interpolation: f.field(family),
		scale:         assumed("scale", byteScale, "values of 0..1, "+why),
	}
}

// normalised returns a copy of p that normalises pixels with ImageNet's mean and standard deviation. Those values are
// for pixels in the range 0 to 1.
func (p preprocessing) normalised(family string) preprocessing {
	p.mean = assumed("mean", imageNetMean, "ImageNet's, "+usual(family))
	p.std = assumed("std", imageNetStd, "ImageNet's, "+usual(family))
	return p
}

// unknownPreprocessing returns preprocessing that the user must fill in. Only the interpolation has a default.
func unknownPreprocessing() preprocessing {
	return preprocessing{
		color: unknown("color", "rgb or bgr, as in training"),
		resize: unknown("resize",
			"stretch, letterbox (with pad and anchor), "+
				"crop (for a classifier, with crop_share: 0.875 for a resize to 256 and a crop of 224) or none, as in training"),
		interpolation: assumed("interpolation", string(models.Antialias),
			"as Pillow and torchvision, and near to timm's bicubic; linear where training used cv2.resize, check"),
		scale: unknown("scale", "1 for values of 0..255, "+byteScale+" (1/255) for 0..1"),
		mean:  unknown("mean", "[0] for none, "+imageNetMean+" for ImageNet's after 1/255"),
		std:   unknown("std", "[1] for none, "+imageNetStd+" for ImageNet's after 1/255"),
	}
}

// fields returns the manifest fields for this input.
func (p imageInput) fields(x preprocessing) []field {
	fs := []field{
		known("name", scalar(p.Name), "from the graph's input "+formatTensor(p.Tensor)),
		known("layout", string(p.layout), fmt.Sprintf("from the %d channels of the graph's input", p.channels)),
	}
	if p.openChannels {
		fs[1] = assumed("layout", string(p.layout), "the graph leaves the number of channels open, check")
	}
	if p.Type == string(models.Uint8) {
		fs = append(fs, known("type", p.Type, "from the graph's input; it takes pixels as they are"))
		x.scale = field{}
		x.mean = field{}
		x.std = field{}
	}
	x = x.forChannels(p.channels)
	if p.openChannels && x.color.Confidence == Unknown {
		x.color = unknown("color", "rgb, bgr or gray, as in training")
	}
	for _, fd := range []field{p.width, p.height, x.color, x.sources, x.resize, x.interpolation, x.anchor, x.pad, x.scale, x.mean, x.std} {
		if fd.Path != "" {
			fs = append(fs, fd)
		}
	}
	return fs
}

// forChannels adapts the preprocessing to a model input with n channels. With 1 channel, the input is a grey image.
// With 2, 6 or 9, it is a stack of images, such as a frame and its reference, and the user must say which is which.
func (p preprocessing) forChannels(n int) preprocessing {
	const pair = "the graph compares images: from frame, reference and difference, in the order of its channels"
	switch n {
	case 1:
		p.color = known("color", string(models.Gray), "from the one channel of the graph's input")
		// The default mean and std are for three channels, so the user must supply the values for a grey image.
		if p.mean.Confidence == Assumed {
			p.mean = unknown("mean", "one value, as in training")
			p.std = unknown("std", "one value, as in training")
		}
	case 2:
		p.color = known("color", string(models.Gray), "from the two channels of the graph's input")
		p.sources = unknown("sources", pair)
	case 6, 9:
		if p.color.Confidence != Unknown {
			p.color = unknown("color", "rgb or bgr, as in training")
		}
		p.sources = unknown("sources", pair)
	}
	return p
}
