package modelimport

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// These are the names under which the "anomaly" decoder refers to a model's outputs.
const (
	roleMap   = "map"
	roleScore = "score"
	roleLabel = "label"
	roleMask  = "mask"
)

var oneLabel = assumed("labels", "[anomaly]", "what is found has one name; recipes use it, choose your own")

// anomalibRule recognises models exported by the anomalib library. Version 2 is identified by its output names. Version
// 1 outputs an anomaly map and an unnamed score. Its EfficientAD model has two extra maps in place of the score.
func anomalibRule(f *graphFacts) []hypothesis {
	c := hypothesis{
		rank:    rankName,
		decoder: anomaly,
		task:    models.TaskAnomaly,
		classes: 1,
		labels:  oneLabel,
	}
	c.losesAntialiasing = true
	for _, r := range [][2]string{{"anomaly_map", roleMap}, {"pred_score", roleScore}, {"pred_label", roleLabel}, {"pred_mask", roleMask}} {
		if t, ok := f.output(r[0]); ok {
			c.tensors = append(c.tensors, tensor{r[1], t})
		}
	}
	if len(c.tensors) > 0 && c.tensors[0].role != roleLabel && c.tensors[0].role != roleMask {
		decides := c.tensors[0].Name
		if score, ok := f.output("pred_score"); ok {
			decides = score.Name
		}
		// Check whether the scores are normalised. anomalib's normalisation ends with a clamp to 0..1, so any other
		// final operator means that the scores are raw.
		if maker := f.model.ProducerOp(decides); maker != "Clip" && maker != "Min" {
			c = anomalib1(
				rankName,
				"the outputs have anomalib 2's names, and scores are raw: it was exported without having been validated",
				c.tensors...)
			c.family = "anomalib 2"
			c.tensors = slices.DeleteFunc(c.tensors, func(t tensor) bool {
				return t.role == roleLabel || t.role == roleMask
			})
			c.preprocessing = stretched("anomalib 2, which resizes and normalises in the graph", filterPillow)
			c.output[0].Why = "better run engine.test of anomalib, export it again and import that; " +
				"else {image_threshold: .., pred_scores.min: .., pred_scores.max: .., pixel_threshold: " +
				".., anomaly_maps.min: .., anomaly_maps.max: ..} of images that you know"
			return []hypothesis{c}
		}
		c.family = "anomalib 2"
		c.reason = "the outputs have its names: " + c.formatTensors()
		c.preprocessing = stretched("anomalib 2, which resizes and normalises in the graph", filterPillow)
		return []hypothesis{c}
	}
	out, ok := f.output("output")
	if !ok || !hasShape(out, 0, 1, 0, 0) {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(f.outputs), func(t onnx.Tensor) bool {
		return t.Name == out.Name
	})
	switch {
	case len(others) == 1 && isScore(others[0]):
		return []hypothesis{
			anomalib1(
				f.rankOfAnomalyScore(others[0]),
				"the outputs are the map "+formatTensor(out)+" and the score "+formatTensor(others[0]),
				tensor{roleMap, out},
				tensor{roleScore, others[0]},
			),
		}
	case len(others) == 2 && isFloat(out) && isMapLike(others[0], out) && isMapLike(others[1], out):
		return []hypothesis{
			anomalib1(
				rankName,
				"the outputs are the map "+formatTensor(out)+" and two more, "+formatTensors(others)+
					", as of EfficientAD, whose student and autoencoder have one each; "+
					"which is which the file does not say, and only the first is read",
				tensor{roleMap, out},
			),
		}
	}
	return nil
}

// rankOfAnomalyScore rates how likely output t is to be an anomalib 1.x anomaly score, which normally has the shape
// [N]. An [N,C] output ranks lower. If the graph also has a linear layer (Gemm), the model is more likely a classifier.
func (f *graphFacts) rankOfAnomalyScore(t onnx.Tensor) int {
	switch {
	case len(t.Shape) != 2:
		return rankName
	case f.model.Uses("Gemm"):
		return rankRequested
	}
	return rankShape
}

// auxiliaryHeadRule recognises a segmentation model with a second output that classifies the whole image. An example is
// segmentation_models_pytorch with aux_params. The first output must be as large as the input image, so that a
// classifier's small feature map does not match.
func auxiliaryHeadRule(f *graphFacts) []hypothesis {
	in := f.firstImage()
	if len(f.outputs) != 2 || !isFloat(f.outputs[0]) || !hasShape(f.outputs[0], 0, 0, int64(in.h), int64(in.w)) ||
		!hasShape(f.outputs[1], 0, 0) {
		return nil
	}
	c := pixelScoreHypotheses(f, f.outputs[0])[0]
	c.reason = "the outputs " + formatTensors(f.outputs) + " have scores for each pixel, and for the image"
	return []hypothesis{c}
}

// isScore reports whether output t could be the anomaly score of an anomalib 1.x model. Such models do not name the
// score, so it is recognised by an auto-generated name such as "onnx::123", or by having one value per image.
func isScore(t onnx.Tensor) bool {
	_, err := strconv.Atoi(strings.TrimPrefix(t.Name, "onnx::"))
	return err == nil || hasShape(t, 0) || hasShape(t, 0, 1)
}

// isMapLike reports whether t is a float tensor with the same shape as the map m.
func isMapLike(t, m onnx.Tensor) bool { return isFloat(t) && hasShape(t, m.Shape...) }

// anomalib1 returns the settings for a model exported by anomalib 1.x. Such a model outputs raw scores, so the user
// must copy the normalisation values from anomalib's metadata.json.
func anomalib1(rank int, reason string, ts ...tensor) hypothesis {
	const family = "anomalib 1"
	return hypothesis{
		rank:              rank,
		family:            family,
		decoder:           anomaly,
		task:              models.TaskAnomaly,
		classes:           1,
		labels:            oneLabel,
		reason:            reason,
		tensors:           ts,
		losesAntialiasing: true,
		preprocessing:     stretched(family+", which resizes and normalises in the graph", filterPillow),
		output: []field{
			unknown(
				"normalization",
				"the values of anomalib's metadata.json: {image_threshold: .., pred_scores.min: "+
					".., pred_scores.max: ..}, and with a map pixel_threshold, anomaly_maps.min and anomaly_maps.max",
			),
		},
	}
}

// singleOutputRule recognises classification, segmentation and anomaly models that have a single output. It tells them
// apart by the output's shape.
func singleOutputRule(f *graphFacts) []hypothesis {
	if len(f.outputs) != 1 {
		return nil
	}
	out := f.outputs[0]
	switch {
	// One score per image and two labels indicate a binary classifier. Add the missing class axis.
	case isFloat(out) && len(out.Shape) == 1 && len(f.options.Labels) == 2:
		out.Shape = []int64{out.Shape[0], 1}
		return imageScoreHypotheses(f, out)
	case isFloat(out) && len(out.Shape) == 1:
		return []hypothesis{
			anomalib1(rankShape, "the only output is a score for each image, "+formatTensor(out),
				tensor{roleScore, out}),
		}
	// A 2-D output is usually [batch, scores]. But if its first axis is dynamic while the input's batch size is fixed,
	// that axis probably counts detections instead.
	case isFloat(out) && len(out.Shape) == 2 && (out.Shape[0] > 0 || f.firstImage().batch == 0):
		return imageScoreHypotheses(f, out)
	case isFloat(out) && len(out.Shape) == 4:
		return pixelScoreHypotheses(f, out)
	case isInteger(out) && f.firstImage().isOnePlane(out):
		c := hypothesis{
			rank:           rankShape,
			family:         "semantic segmentation",
			decoder:        segmentation,
			task:           models.TaskSegment,
			reason:         "the only output is a class for each pixel, " + formatTensor(out),
			tensors:        []tensor{{roleLabels, out}},
			preprocessing:  unknownPreprocessing(),
			background:     true,
			backgroundHint: genericBackgroundHint,
		}
		c.output = []field{c.backgroundField()}
		if u := f.ultra; u.found && u.task == "semantic" {
			c.rank = rankMetadata
			c.family = "Ultralytics semantic segmentation"
			c.preprocessing = letterboxed(c.family, filterOpenCV)
			c.background = false
			c.output = ultralyticsBackground(f)
		}
		return []hypothesis{c}
	}
	return nil
}

func imageScoreHypotheses(f *graphFacts, out onnx.Tensor) []hypothesis {
	c := hypothesis{
		rank:          rankShape,
		family:        "a classifier",
		decoder:       classifier,
		task:          models.TaskClassify,
		classes:       max(out.Shape[1], 0),
		reason:        "the only output has one row of scores for each image, " + formatTensor(out),
		tensors:       []tensor{{models.RoleScores, out}},
		preprocessing: unknownPreprocessing(),
		output:        []field{f.activation(out)},
	}
	if u := f.ultra; u.found && u.task == "classify" {
		c.rank = rankMetadata
		c.family = "Ultralytics classifier"
		c.preprocessing = stretched(c.family, filterPillow)
		// Ultralytics centre-crops the image if the input is square (see its classify_transforms).
		if in := f.firstImage(); in.w == in.h {
			c.preprocessing.resize.Value = string(models.Crop)
		}
	}
	cs := []hypothesis{c}
	if out.Shape[1] == 1 && len(f.options.Labels) != 2 {
		cs = append(
			cs,
			anomalib1(rankShape, "the only score, "+formatTensor(out)+", may say how anomalous the image is",
				tensor{roleScore, out}),
		)
	}
	return cs
}

func pixelScoreHypotheses(f *graphFacts, out onnx.Tensor) []hypothesis {
	classes := f.firstImage().classAxis(out)
	c := hypothesis{
		rank:           rankShape,
		family:         "semantic segmentation",
		decoder:        segmentation,
		task:           models.TaskSegment,
		classes:        classes,
		background:     true,
		backgroundHint: genericBackgroundHint,
		reason:         "the only output has scores for each pixel, " + formatTensor(out),
		tensors:        []tensor{{models.RoleScores, out}},
		preprocessing:  unknownPreprocessing(),
		output:         []field{f.activation(out)},
	}
	switch maker := f.model.ProducerOp(out.Name); {
	case slices.Contains(sigmoidOps, maker):
		c.output = append(
			c.output,
			known("region_at", "0.5",
				fmt.Sprintf("%s decides each class alone, and the strongest may be next to nothing", maker)),
		)
	case maker == "Softmax" && classes != 1:
		c.output = append(c.output, known("region_at", "0", "the classes share one total, and the strongest is enough"))
	}
	if classes == 1 {
		c.background = false
	} else {
		c.output = append(c.output, c.backgroundField())
	}
	cs := []hypothesis{c}
	if classes <= 1 {
		cs = append(
			cs,
			anomalib1(rankShape, "the only output, "+formatTensor(out)+", may be a map of how anomalous each pixel is",
				tensor{roleMap, out}),
		)
	}
	return cs
}

// genericBackgroundHint tells the user how to recognise the background class.
const genericBackgroundHint = "the one that is found all over a good image, often the first or the last"

// sigmoidOps are the operators that score each class independently.
var sigmoidOps = []string{"Sigmoid", "HardSigmoid"}

// activation proposes the activation function for the scores in t, based on the operator that produces them.
func (f *graphFacts) activation(t onnx.Tensor) field {
	maker := f.model.ProducerOp(t.Name)
	if maker == "Softmax" || slices.Contains(sigmoidOps, maker) {
		return known("activation", "none", fmt.Sprintf("the graph's last step is %s", maker))
	}
	return unknown(
		"activation",
		fmt.Sprintf(
			"softmax if one class of many is right, sigmoid if each is decided alone, none if scores lie in 0..1; "+
				"the graph's last step is %s",
			maker,
		),
	)
}

// ultralyticsBackground returns the manifest's field for the background class of an Ultralytics semantic model. Only a
// model with one class has such a background, unless the user has given two labels and so named the background too.
func ultralyticsBackground(f *graphFacts) []field {
	if len(f.ultra.names) != 1 || len(f.options.Labels) >= 2 {
		return nil
	}
	const why = "with one class, Ultralytics marks the class as 1 and the rest as 0, although it names the class 0"
	return []field{known("background", "0", why)}
}
