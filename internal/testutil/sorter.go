package testutil

import (
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const sorterManifest = `task: classify
inputs: [{name: image, layout: NHWC, type: uint8, width: 64, height: 64, color: gray, resize: stretch}]
output: {decoder: classifier, tensors: {scores: scores}, activation: none}
labels: [dark, medium, bright,
  unsure, "unsure:close", "unsure:missing", "unsure:unfamiliar", "unsure:colour", "unsure:exposure"]
class_numbers: [1, 2, 3]
`

// WriteSorter writes the model "sorter" into a folder of models. A recipe uses it like a taught classifier, but it
// needs no teaching. Its classes 1, 2 and 3 stand for the three given grey levels, and it answers with the class whose
// level is nearest to the image's mean. It is never unsure.
func WriteSorter(t testing.TB, models string, levels [3]float32) {
	t.Helper()
	const asFloat32, greyLevels = 1, 256
	g := &onnxtest.Graph{}
	pixels := g.Op("Cast", onnxtest.Attributes{"to": asFloat32}, g.Input("image", "uint8", -1, 64, 64, 1))
	mean := g.Op("Flatten", nil, g.Op("ReduceMean", onnxtest.Attributes{"axes": []int{1, 2, 3}}, pixels))
	distances := g.Op("Abs", nil, g.Op("Sub", nil, mean, g.Floats(levels[:]...)))
	scores := g.Op("Sub", nil, g.Floats(1), g.Op("Div", nil, distances, g.Floats(greyLevels)))
	unsure := g.Op("Mul", nil, mean, g.Floats(0, 0, 0, 0, 0, 0))
	g.Output("scores", g.Op("Concat", onnxtest.Attributes{"axis": 1}, scores, unsure), -1, 9)
	dir := filepath.Join(models, "sorter", "1")
	WriteFile(t, filepath.Join(dir, "model.onnx"), g.File(t))
	WriteFile(t, filepath.Join(dir, "model.yaml"), sorterManifest)
}
