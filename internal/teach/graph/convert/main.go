// Command convert creates the feature extractor for taught models of the grade "fine". It reads the safetensors
// checkpoint of DINOv2-small from standard input, and writes ONNX to standard output. `make fine` runs it.
package main

import (
	"fmt"
	"io"
	"os"

	"github.com/assay-vision/assay/internal/teach/graph"
	"github.com/assay-vision/assay/models/onnx"
)

func main() {
	if err := convert(os.Stdout, os.Stdin); err != nil {
		fmt.Fprintln(os.Stderr, "convert the checkpoint:", err)
		os.Exit(1)
	}
}

func convert(out io.Writer, in io.Reader) error {
	checkpoint, err := io.ReadAll(in)
	if err != nil {
		return err
	}
	weights, err := onnx.ReadSafetensors(checkpoint)
	if err != nil {
		return err
	}
	dino, err := graph.NewDINO(weights)
	if err != nil {
		return err
	}
	file, err := dino.File()
	if err != nil {
		return err
	}
	_, err = out.Write(file)
	return err
}
