package graph

import "github.com/assay-vision/assay/models/onnx"

// Grade selects a model's backbone, the pretrained network that extracts features, and the scales at which it runs.
type Grade string

// The grades, from the fastest to the most accurate.
const (
	Standard   Grade = "standard"   // EfficientNet-lite0
	Fine       Grade = "fine"       // DINOv2-small
	Multiscale Grade = "multiscale" // DINOv2-small, at the resolution of Fine and at twice that resolution
)

// NeedsDINO reports whether the grade is built on DINOv2, which is not built into the programs.
func (g Grade) NeedsDINO() bool { return g == Fine || g == Multiscale }

// GradeOf returns the Grade of a trained model, given the content of its model.onnx. Any model without DINOv2 weights
// counts as Standard.
func GradeOf(graph []byte) Grade {
	m, err := onnx.Read(graph)
	if err != nil || m.Metadata[digestKey] == "" {
		return Standard
	}
	if b, ok := m.Backbone(); ok && len(b.Inputs) > 1 {
		return Multiscale
	}
	return Fine
}

// Grade returns the grade of the models that e builds.
func (e Extractor) Grade() Grade {
	switch {
	case e.DINO == nil:
		return Standard
	case e.Size.Patch != 0:
		return Multiscale
	}
	return Fine
}
