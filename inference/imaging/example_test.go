//go:build gocv_specific_modules

package imaging_test

import (
	"fmt"
	"log"

	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inspection"
)

// A worker decodes a frame and letterboxes it into a model's input tensor.
func Example() {
	worker, err := imaging.NewWorker(imaging.DefaultLimits())
	if err != nil {
		log.Fatal(err)
	}
	defer worker.Close()
	decoded := imaging.NewImage()
	defer decoded.Close()

	frame := inspection.Image{
		Format:      inspection.FormatRaw,
		PixelFormat: inspection.Mono8,
		Width:       4,
		Height:      2,
		Stride:      4,
		Data:        inspection.NewBuffer(nil, []byte{10, 20, 30, 40, 50, 60, 70, 80}),
	}
	spec := imaging.Spec{
		Width:   4,
		Height:  4,
		Colour:  imaging.Gray,
		Sources: []imaging.Source{imaging.FromFrame},
		Uint8:   true,
		Resize:  imaging.Letterbox,
		Center:  true,
		Pad:     114,
		Scale:   1,
		Mean:    []float64{0},
		Std:     []float64{1},
	}
	if err := worker.Decode(frame, spec.Colour, decoded); err != nil {
		fmt.Println(err)
		return
	}
	tensor := make([]byte, spec.SampleBytes())
	placement, err := worker.Fill(tensor, spec, decoded, nil, imaging.Shift{})
	if err != nil {
		fmt.Println(err)
		return
	}
	for row := range spec.Height {
		fmt.Println(tensor[row*spec.Width:][:spec.Width])
	}
	fmt.Println("the frame begins at row", placement.OffsetY)
	// Output:
	// [114 114 114 114]
	// [10 20 30 40]
	// [50 60 70 80]
	// [114 114 114 114]
	// the frame begins at row 1
}
