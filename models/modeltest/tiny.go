package modeltest

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

const (
	tinySide   = 640 // of the input, in pixels
	tinyStride = 8   // pixels for each cell of the output
	tinyCells  = tinySide / tinyStride
	tinyBox    = 48 // the side of each reported box, in pixels

	// A window of 4 x 4 px is a defect if its mean grey level differs from the template's by more than this. The ragged
	// edges of a good board stay below it.
	tinyMinDifference = 215
)

// TinyDir returns a new model repository, for models.dir, whose pcb-pair@1 is a tiny ONNX graph with the inputs,
// outputs and classes of the shipped model. Use it unless the test is about the shipped model or its accuracy.
//
// The graph only subtracts the template from the image, which takes a fraction of the shipped model's time. It passes
// the good boards of package synthetic and fails the defective ones, but it may miss one of a board's defects. It
// calls missing copper "open" and extra copper "short", and reports no other class.
func TinyDir(t testing.TB) string {
	t.Helper()
	manifest, err := fs.ReadFile(models.Shipped().FS, boardVersion+"/"+models.ManifestFile)
	if err != nil {
		t.Fatal(err)
	}
	manifest = SmallBatches(models.WithoutSections(manifest, "variants", "golden"))
	root := t.TempDir()
	dir := filepath.Join(root, boardVersion)
	err = errors.Join(
		os.MkdirAll(dir, 0o750),
		os.WriteFile(filepath.Join(dir, models.ManifestFile), manifest, 0o600),
		os.WriteFile(filepath.Join(dir, "model.onnx"), tinyGraph().File(t), 0o600),
	)
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func tinyGraph() *onnxtest.Graph {
	type attributes = onnxtest.Attributes
	const onnxFloat = 1 // TensorProto.FLOAT
	g := &onnxtest.Graph{}
	pair := g.Input("images", "uint8", -1, 2, tinySide, tinySide)
	channel := func(i int64) string {
		return g.Op("Cast", attributes{"to": onnxFloat}, g.Op("Slice", nil, pair, g.Ints(i), g.Ints(i+1), g.Ints(1)))
	}
	window := attributes{"kernel_shape": []int{4, 4}, "strides": []int{2, 2}, "pads": []int{1, 1, 1, 1}}
	window["count_include_pad"] = 1
	brighter := g.Op("AveragePool", window, g.Op("Sub", nil, channel(0), channel(1)))
	score := func(difference string) string {
		ofCell := g.Op("MaxPool", attributes{"kernel_shape": []int{4, 4}, "strides": []int{4, 4}}, difference)
		isDefect := g.Op("Greater", nil, ofCell, g.Floats(tinyMinDifference))
		return g.Op("Where", nil, isDefect, g.Floats(0.9), g.Floats(0))
	}
	open := score(brighter)
	short := score(g.Op("Neg", nil, brighter))
	none := g.Op("Sub", nil, open, open)
	scores := g.Op("Concat", attributes{"axis": 1}, open, short, none, none, none, none)
	g.Output("scores", scores, -1, 6, tinyCells, tinyCells)
	boxes := g.Op("Reshape", nil, g.Floats(cellBoxes()...), g.Ints(1, 4, tinyCells, tinyCells))
	g.Output("boxes", g.Op("Add", nil, boxes, none), -1, 4, tinyCells, tinyCells) // one copy for each sample
	return g
}

// cellBoxes returns a box around each cell, as four planes: x1, y1, x2 and y2.
func cellBoxes() []float32 {
	const plane = tinyCells * tinyCells
	boxes := make([]float32, 4*plane)
	for cell := range plane {
		x := cell%tinyCells*tinyStride + tinyStride/2
		y := cell/tinyCells*tinyStride + tinyStride/2
		for i, edge := range []int{x - tinyBox/2, y - tinyBox/2, x + tinyBox/2, y + tinyBox/2} {
			boxes[i*plane+cell] = float32(edge)
		}
	}
	return boxes
}
