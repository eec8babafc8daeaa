// Package optimizetest has a tiny float model whose int8 graph is as coarse as a test wants, and images for it.
package optimizetest

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"os"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const side = 16

// The grey levels of a spot. The model's score is the level divided by 255.
const (
	Clean  = 6
	Faint  = 135 // Faint scores 0.53, and 0.43 in the int8 graph of a model that is Coarse.
	Strong = 220
)

// The int8 graph of a model rounds its score to multiples of these numbers, times Strong/255².
const (
	Fine   = 1
	Coarse = 127.5
)

const manifest = `task: classify
inputs: [{name: image, layout: NCHW, width: 16, height: 16, color: gray, resize: none, scale: 0.003921569}]
output: {decoder: classifier, tensors: {scores: scores}, activation: none}
labels: [spot]
`

// Model returns the files of a model whose score for the class "spot" is the brightest pixel. A second channel is `step`
// times as large. It has no effect on the float graph, but both channels share one scale in int8.
func Model(t testing.TB, step float32) map[string][]byte {
	t.Helper()
	var g onnxtest.Graph
	g.Weights = []onnx.Weight{
		{Name: "first", Shape: []int{2, 1, 1, 1}, Floats: []float32{1, step}},
		{Name: "second", Shape: []int{1, 2, 1, 1}, Floats: []float32{1, 0}},
		{Name: "last", Shape: []int{1, 1, 1, 1}, Floats: []float32{1}},
	}
	x := g.Input("image", "float32", 1, 1, side, side)
	// Nothing reads these sines. ONNX Runtime computes them and OpenVINO does not, so a variant is always faster.
	g.Op("Sin", nil, g.Op("Expand", nil, x, g.Ints(2048, 1, side, side)))
	for _, layer := range []string{"first", "second", "last"} {
		x = g.Op("Relu", nil, g.Op("Conv", nil, x, layer))
	}
	g.Output("scores", g.Op("Flatten", nil, g.Max(x, 2, 3)), 1, 1)
	return map[string][]byte{models.GraphFile: g.File(t), models.ManifestFile: []byte(manifest)}
}

// Image returns a PNG file with a spot of the given grey level. Each number below 250 gives another image.
func Image(t testing.TB, level uint8, number int) []byte {
	t.Helper()
	picture := image.NewGray(image.Rect(0, 0, side, side))
	for i := range picture.Pix {
		picture.Pix[i] = uint8(i % 4)
	}
	picture.Pix[number] = level
	var file bytes.Buffer
	if err := png.Encode(&file, picture); err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// Folder returns a folder with 30 good images, and 21 bad ones of which one is faint.
func Folder(t testing.TB) string {
	t.Helper()
	files := fstest.MapFS{"bad/faint.png": {Data: Image(t, Faint, 0)}}
	for i := range 30 {
		files[fmt.Sprintf("good/%d.png", i)] = &fstest.MapFile{Data: Image(t, Clean, i)}
		files[fmt.Sprintf("bad/%d.png", i%20)] = &fstest.MapFile{Data: Image(t, Strong, i)}
	}
	dir := t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	return dir
}
