package runtimes_test

import (
	"context"
	"fmt"
	"log"
	"log/slog"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/models"
)

// This example borrows tensors from a session, fills the input and runs the model. ONNX Runtime uses the tensors in
// place, without copying them.
func Example() {
	runtime, err := runtimes.New(runtimes.Config{}, slog.New(slog.DiscardHandler))
	check(err)
	repo, err := models.Open(models.Shipped())
	check(err)
	model, err := repo.Get("steel", "")
	check(err)
	session, err := runtime.Open(context.Background(), model, backend.OpenOptions{MaxLeases: 1})
	check(err)
	defer func() { check(session.Close()) }()

	batch, err := session.Lease(2)
	check(err)
	defer batch.Release()
	input := batch.Inputs()[0] // two grey images of 128x128 px
	for i := range input {
		input[i] = 128
	}
	outputs, err := batch.Run()
	check(err)
	fmt.Println(len(input), "bytes in,", outputs[0].Name, outputs[0].Shape, "out")
	// Output: 32768 bytes in, scores [2 7] out
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
