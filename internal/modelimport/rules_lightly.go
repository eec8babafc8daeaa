package modelimport

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
)

// These are the ONNX metadata keys that the LightlyTrain framework writes. In version 0.18, its LT-DETR models have all
// three, and its PicoDet models have only the classes. Its classifiers and segmenters have no metadata.
const (
	lightlyVersionKey   = "lightly_train_version"
	lightlyClassesKey   = "classes"
	lightlyNormaliseKey = "image_normalize"
)

// lightlyOutputs checks whether the graph looks like a LightlyTrain export, and returns the named outputs. The graph
// must have exactly these outputs, and one input called "images".
func (f *graphFacts) lightlyOutputs(names ...string) ([]onnx.Tensor, bool) {
	ts, ok := f.outputsNamed(names...)
	return ts, ok && len(f.outputs) == len(names) && len(f.model.Inputs) == 1 && f.firstImage().Name == "images"
}

// withLightlyMetadata returns a copy of c with the preprocessing and class names of a LightlyTrain export. The names
// are indexed by class ID.
func (f *graphFacts) withLightlyMetadata(c hypothesis) hypothesis {
	c.preprocessing = stretched("LightlyTrain", filterPillow)
	c.preprocessing.mean = unknown("mean", "the model's image_normalize, usually "+imageNetMean+"; [0] for none")
	c.preprocessing.std = unknown("std", "the model's image_normalize, usually "+imageNetStd+"; [1] for none")
	var stated struct {
		Mean []float64 `json:"mean"`
		Std  []float64 `json:"std"`
	}
	err := json.Unmarshal([]byte(f.model.Metadata[lightlyNormaliseKey]), &stated)
	if err == nil && len(stated.Mean) > 0 && len(stated.Std) > 0 {
		c.preprocessing = c.preprocessing.statedNormalisation(stated.Mean, stated.Std, lightlyNormaliseKey)
		c.usedMetadata = []string{lightlyNormaliseKey}
	}
	classes := parseClasses(f.model.Metadata[lightlyClassesKey])
	c.stated = statedClasses{names: namesByID(classes, 0), key: lightlyClassesKey}
	return c
}

// lightlyDetectorRule recognises LightlyTrain's LT-DETR and PicoDet.
func lightlyDetectorRule(f *graphFacts) []hypothesis {
	const why = "as LightlyTrain's own code does"
	classes := parseClasses(f.model.Metadata[lightlyClassesKey])
	ts, ok := f.lightlyOutputs("boxes", "logits")
	if ok && f.model.Metadata[lightlyVersionKey] != "" && hasShape(ts[0], 0, 0, 4) && hasShape(ts[1], 0, 0, 0) {
		c := f.withLightlyMetadata(rfdetrHypothesis(rankMetadata, ts[0], ts[1]))
		c.family = "LT-DETR of LightlyTrain"
		c.background = false
		c.output = []field{known("activation", models.ActivationSigmoid, why)}
		// Keep the class names in metadata order. The model's logits are indexed by that order, not by class ID.
		c.stated.names = nil
		for _, k := range classes {
			c.stated.names = append(c.stated.names, k.name)
		}
		return []hypothesis{c}
	}
	ts, ok = f.lightlyOutputs("boxes", "scores", "labels")
	names := namesByID(classes, 0)
	if !ok || names == nil || !hasShape(ts[0], 0, 0, 4) {
		return nil
	}
	const family = "PicoDet of LightlyTrain"
	offset := 0
	if len(names) > 1 && names[0] == unnamedClass(0) {
		offset = 1
	}
	c := f.withLightlyMetadata(detectionsHypothesis(
		family, "the outputs are "+formatTensors(ts)+", and the metadata has classes", ts[0], ts[1], ts[2],
		boxFormatField(models.BoxXYXY, family), boxUnitField(models.BoxPixel, family),
		known("label_offset", fmt.Sprint(offset), "from metadata "+lightlyClassesKey)))
	c.rank = rankMetadata
	c.guessed = true
	c.stated.names = names[offset:]
	return []hypothesis{c}
}

// lightlyClassifierRule recognises LightlyTrain's multiclass classifier, which outputs only its best class.
func lightlyClassifierRule(f *graphFacts) []hypothesis {
	ts, ok := f.lightlyOutputs("scores", "labels")
	if !ok || !hasShape(ts[0], 0, 1) || !hasShape(ts[1], 0, 1) {
		return nil
	}
	c := f.withLightlyMetadata(hypothesis{
		rank:    rankName,
		family:  "a classifier of LightlyTrain",
		decoder: classifier,
		task:    models.TaskClassify,
		reason:  "the outputs " + formatTensors(ts) + " are the best class and its score",
		tensors: []tensor{{models.RoleScores, ts[0]}, {roleLabels, ts[1]}},
		warnings: []string{
			"the model gives only its best label, so a recipe's thresholds must be 0.5 or more. " +
				"To send doubtful parts to review, raise the recipe's min_ignored_score",
		},
	})
	const why = "as LightlyTrain's predict does, check"
	c.preprocessing.resize = assumed("resize", string(models.Letterbox), why)
	c.preprocessing.anchor = assumed("anchor", string(models.TopLeft), why)
	c.preprocessing.pad = assumed("pad_with_mean", "true", why)
	c.followClassIDs(f.model.LookupTable(ts[1].Name))
	return []hypothesis{c}
}

// lightlySegmenterRule recognises LightlyTrain's semantic segmentation models, and reads each pixel's class from the
// output "masks".
//
// It avoids the output "logits", because the EoMT model puts probabilities there. Applying softmax to those would give
// scores that are too low: with four classes, 1 would become 0.48.
func lightlySegmenterRule(f *graphFacts) []hypothesis {
	ts, ok := f.lightlyOutputs("masks", "logits")
	if !ok || !hasShape(ts[0], 0, 0, 0) || !hasShape(ts[1], 0, 0, 0, 0) {
		return nil
	}
	c := f.withLightlyMetadata(hypothesis{
		rank:           rankName,
		family:         "a semantic segmenter of LightlyTrain",
		decoder:        segmentation,
		task:           models.TaskSegment,
		reason:         "the outputs are " + formatTensors(ts) + ", and masks has a class for each pixel",
		tensors:        []tensor{{roleLabels, ts[0]}},
		classes:        max(ts[1].Shape[1], 0),
		background:     true,
		backgroundHint: genericBackgroundHint,
		warnings: []string{
			"each defect scores 1, because the class map has no scores: tune a recipe with min_size_px instead",
		},
	})
	ids := f.model.LookupTable(ts[0].Name)
	if c.classes > 0 && int64(len(ids)) > c.classes {
		// The table has more IDs than the model has classes. The surplus ID stands for unlabelled pixels in training,
		// and is never predicted.
		ids = ids[:c.classes]
	}
	c.followClassIDs(ids)
	c.output = []field{c.backgroundField()}
	return []hypothesis{c}
}

// followClassIDs sets c.classes to the highest class ID plus one. It is for graphs that output their training set's
// class IDs, which need not start at 0. Labels are looked up by ID, so the IDs 1 and 2 need three labels, of which the
// first is unused.
func (c *hypothesis) followClassIDs(ids []float64) {
	if len(ids) == 0 || !(slices.Max(ids) >= 0 && slices.Max(ids) < maxUnnamedClasses) {
		c.warnings = append(c.warnings, "the graph outputs the class IDs of its training set: "+
			"give a label for every ID from 0 on, even for an ID that the set does not use")
		return
	}
	c.classes = int64(slices.Max(ids)) + 1
	if c.classes != int64(len(ids)) {
		c.numbering = fmt.Sprintf(
			"; the graph outputs the class IDs %v, so name every ID from 0 on, even if unused",
			ids,
		)
	}
}
