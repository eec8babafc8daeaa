package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/models"
)

func TestImportMergesPyTorchsDataFile(t *testing.T) {
	dir := t.TempDir()
	out, errs, _ := assay(t, nil, "models", "import", "testdata/pytorch/t.onnx", "--out", dir, "--labels", "a,b,c")
	graph, err := os.ReadFile(filepath.Join(dir, "t", "1", models.GraphFile))
	weights, err2 := os.ReadFile("testdata/pytorch/t.onnx.data")
	if err := errors.Join(err, err2); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	if _, err := models.CheckGraph(graph); err != nil || !bytes.Contains(graph, weights[len(weights)-256:]) {
		t.Errorf("got %v, want one file that holds the weights", err)
	}
}

// The graph names t.onnx.data, which is there. Under another name only its own neighbour counts.
func TestImportReadsOnlyTheNeighbour(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "u.onnx")
	named := filepath.Join(dir, "t.onnx.data")
	try := func(prepared error) string {
		if prepared != nil {
			t.Fatal(prepared)
		}
		if _, _, err := readGraph(file); err != nil {
			return err.Error()
		}
		return "accepted"
	}
	copied := os.CopyFS(dir, os.DirFS("testdata/pytorch"))
	contains(
		t,
		try(errors.Join(copied, os.Rename(filepath.Join(dir, "t.onnx"), file))),
		"u.onnx.data",
		"copy the export's",
	)
	contains(t, try(os.Symlink(named, file+".data")), "links are not followed")
	contains(t, try(os.Rename(named, file+".data")), "accepted")
}
