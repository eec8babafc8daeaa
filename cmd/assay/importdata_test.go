package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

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
