//go:build gocv_specific_modules

package inference_test

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/png"
	"log"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
)

// This example inspects images of a circuit board with the bundled model. The model compares each image with a
// defect-free template.
func Example() {
	ctx := context.Background()
	logger := slog.New(slog.DiscardHandler)
	metrics := prometheus.NewRegistry()
	runtime, err := runtimes.New(runtimes.Config{}, logger)
	check(err)
	repo, err := models.Open(models.Shipped())
	check(err)
	engine, err := inference.New(inference.Config{Threads: 2}, runtime, repo, "node-a", logger, metrics)
	check(err)
	defer func() { check(engine.Close()) }()

	recipe := &inspection.Recipe{
		Name:          "board",
		Digest:        "board-1",
		Model:         inspection.ModelSelector{Name: "pcb-pair"},
		Classes:       map[string]inspection.ClassRule{"*": {ReviewAt: 0.3, RejectAt: 0.5}},
		ReportAt:      0.3,
		MaxCandidates: 100,
		Fallback:      inspection.Fail,
	}
	recipe.Reference.Templates = map[string]inspection.Template{
		"top": {Key: "top", Format: inspection.FormatPNG, Data: tracesPNG(image.Rectangle{})},
	}
	// Prepare loads the model and checks its output on test images with known results.
	model, err := engine.Prepare(ctx, recipe)
	check(err)
	defer engine.Release(recipe, model)

	for _, gap := range []image.Rectangle{{}, image.Rect(190, 220, 215, 245)} {
		frame := inspection.Frame{
			View:  "top",
			Image: inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, tracesPNG(gap))},
		}
		j, err := engine.Inspect(ctx, inspection.Job{Frame: frame, Recipe: recipe, Model: model, Received: time.Now()})
		check(err)
		fmt.Println(j.Verdict)
		for _, defect := range j.Called() {
			fmt.Println(" ", defect.Class)
		}
	}
	// Output:
	// PASS
	// FAIL
	//   open
}

// tracesPNG draws dark vertical traces on a light board. They are interrupted inside gap.
func tracesPNG(gap image.Rectangle) []byte {
	im := image.NewGray(image.Rect(0, 0, 640, 640))
	for i := range im.Pix {
		at := image.Pt(i%640, i/640)
		if onTrace := at.X%80 > 30 && at.X%80 < 50; !onTrace || at.In(gap) {
			im.Pix[i] = 255
		}
	}
	var b bytes.Buffer
	check(png.Encode(&b, im))
	return b.Bytes()
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
