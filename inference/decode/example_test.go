package decode_test

import (
	"fmt"
	"log"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// A decoder turns output tensors into boxes in frame pixels, with non-maximum suppression.
func Example() {
	manifest, err := models.ParseManifest("model.yaml", []byte(`
task: detect
inputs: [{name: image, layout: NCHW, width: 100, height: 100, color: gray, resize: stretch}]
output: {decoder: ssd, tensors: {scores: scores, boxes: boxes}}
nms: {iou: 0.5}
labels: [scratch]
`))
	if err != nil {
		log.Fatal(err)
	}
	decoder, err := decode.New(manifest)
	if err != nil {
		log.Fatal(err)
	}
	outputs := []decode.Output{
		{Name: "scores", Shape: []int64{1, 2, 1}, Data: []float32{0.9, 0.6}},
		{
			Name:  "boxes",
			Shape: []int64{1, 2, 4},
			Data: []float32{
				0.25, 0.25, 0.50, 0.50,
				0.26, 0.25, 0.50, 0.50, // the same scratch again
			},
		},
	}
	shrunk := inspection.Placement{ScaleX: 0.25, ScaleY: 0.25, Width: 400, Height: 400}
	answer, err := decoder.Decode(outputs, 0, shrunk)
	if err != nil {
		log.Fatal(err)
	}
	for _, c := range answer.Candidates {
		fmt.Printf("%s %.1f at %v\n", c.Class, c.Score, c.Box)
	}
	// Output: scratch 0.9 at {100 100 200 200}
}
