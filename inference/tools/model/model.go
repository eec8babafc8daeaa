// Package model implements the tool that inspects a region with an ONNX model. The package is thin, because the engine
// runs the model and the recipe evaluates the detections.
package model

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
)

func init() {
	recipe.RegisterTool(recipe.ToolKind{Name: "model", Keys: toolKeys{}, Parse: parse})
}

type toolKeys struct {
	// The model, written as `name` or `name@version` like the top-level `model`. Required.
	Model string `yaml:"model"`
	// The rules for the model's labels, in the same format as the top-level `classes`. Required without `sort`.
	Classes map[string]any `yaml:"classes"`
	// The classes of a taught classifier, in the same format as the top-level `sort`. Each region gets exactly one class.
	Sort []any `yaml:"sort"`
	// With `sort`, the verdict for an unsure answer. Values: `REVIEW`, `FAIL`. Default: `REVIEW`.
	Unsure string `yaml:"unsure"`
	// Says that the model is a [taught detector](../how-to/detect.md), and what its boxes are for. Each class with
	// `expect` is recorded as the value `objects_CLASS`. Values: `finder`, `count`, `defects`. Default: teaching gives a
	// surface model.
	Detector string `yaml:"detector"`
	// With `detector: count` or `detector: finder`, the rules for the detector's objects, in the same format as the
	// top-level `objects`. A finder takes only `background` and `ignore_foreign`. Default: none.
	Objects map[string]any `yaml:"objects"`
}

func parse(s recipe.Settings) inspection.Tool {
	t := inspection.Tool{Checker: Checker{}, Model: s.Model(), Detector: s.Detector()}
	t.Objects = s.DetectorRules(t.Detector)
	t.Classes, t.Classifier = s.Rules()
	return t
}

// Checker passes a model's detections on unchanged, to be judged by the recipe's rules for each defect class.
type Checker struct{}

// Load implements inspection.Checker. It does nothing, because the inference engine loads the model.
func (Checker) Load(inspection.NetworkRuntime) error { return nil }

// Run implements inspection.Checker. It does nothing, because the inference engine runs the model in batches.
func (Checker) Run(inspection.Crop) (any, error) { return nil, nil }

// Judge implements inspection.Checker.
func (Checker) Judge(o inspection.Observation) inspection.ToolResult {
	return inspection.ToolResult{Scored: &o}
}
