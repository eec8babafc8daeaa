// Package sessiontest has the models and helpers that the tests of sessions and their libraries share.
package sessiontest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/internal/testutil/testenv"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// Shipped returns the bundled model pcb-pair.
func Shipped(t testing.TB) *models.Model {
	t.Helper()
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("pcb-pair", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// WithManifest returns a copy of m after applying `change` to the copy's manifest.
func WithManifest(m *models.Model, change func(*models.Manifest)) *models.Model {
	c := *m
	change(&c.Manifest)
	return &c
}

// Steel returns the smallest bundled model, with these batch sizes.
func Steel(t testing.TB, sizes ...int) *models.Model {
	t.Helper()
	repo, err := models.Open(models.Shipped())
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("steel", "")
	if err != nil {
		t.Fatal(err)
	}
	return WithManifest(m, func(m *models.Manifest) { m.BatchSizes = sizes })
}

// Export returns a model made from a graph in testdata, with the given input size and additional manifest lines.
func Export(t testing.TB, graph, input string, width, height int, lines ...string) *models.Model {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(testenv.Root(), "inference", "session", "testdata", graph+".onnx"))
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf(
		"task: detect\ninputs: [{name: %s, layout: NCHW, width: %d, height: %d, color: gray, resize: stretch}]\n"+
			"labels: [a, b]\n%s\n",
		input,
		width,
		height,
		strings.Join(lines, "\n"),
	)
	repo, err := models.Open(models.Root{
		Name: "test",
		FS:   fstest.MapFS{"export/1/model.onnx": {Data: b}, "export/1/model.yaml": {Data: []byte(text)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("export", "")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// FoundOutput is the manifest's line for the outputs of the graph "found".
const FoundOutput = "output: {decoder: detections, tensors: {scores: scores, boxes: boxes, labels: " +
	"labels}, box_unit: pixel, label_offset: 1}"

// EightBits returns an int8 test model that outputs raw sums of products. Its manifest declares a sigmoid activation,
// because Assay would otherwise refuse outputs that are quantised so coarsely.
func EightBits(t *testing.T, graph string) *models.Model {
	t.Helper()
	m := Export(t, graph, "x", 2, 2, "output: {decoder: yolov8, tensors: {output: output}}")
	return WithManifest(m, func(m *models.Manifest) { m.Output.Activation = models.ActivationSigmoid })
}

// ModelOf returns a model that consists of a graph and the text of a manifest.
func ModelOf(t testing.TB, g *onnxtest.Graph, manifest string) *models.Model {
	t.Helper()
	return ModelOfFile(t, g.File(t), manifest)
}

// ModelOfFile is like ModelOf for a graph that is already encoded.
func ModelOfFile(t testing.TB, file []byte, manifest string) *models.Model {
	t.Helper()
	files := fstest.MapFS{"m/1/model.onnx": {Data: file}, "m/1/model.yaml": {Data: []byte(manifest)}}
	repo, err := models.Open(models.Root{Name: "test", FS: files})
	if err != nil {
		t.Fatal(err)
	}
	m, err := repo.Get("m", "1")
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// Classifier returns a model whose output y has the given number of scores for each sample. Each of the inputs is one
// entry of the manifest's list.
func Classifier(t testing.TB, g *onnxtest.Graph, scores int, inputs ...string) *models.Model {
	t.Helper()
	return ModelOf(t, g, ClassifierManifest(scores, inputs...))
}

// ClassifierManifest returns the manifest of a Classifier.
func ClassifierManifest(scores int, inputs ...string) string {
	var labels []string
	for i := range scores {
		labels = append(labels, fmt.Sprint("class", i))
	}
	return fmt.Sprintf("task: classify\ninputs: [%s]\nlabels: [%s]\nbatch_sizes: [1]\n"+
		"output: {decoder: classifier, activation: softmax, tensors: {scores: y}}\n",
		strings.Join(inputs, ", "), strings.Join(labels, ", "))
}
