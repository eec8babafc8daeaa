// Package modeltest gives tests two models for boards: a tiny one, and a copy of the shipped one that loads quickly.
package modeltest

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/assay-vision/assay/models"
)

const boardVersion = "pcb-pair/1"

// Dir returns a new model repository, for models.dir, whose pcb-pair@1 hides the shipped one. Graph, golden set and
// answers are the same. It has no int8 variant and no batch above 2, so loading runs 8 samples instead of 26.
func Dir(t testing.TB) string {
	t.Helper()
	root := t.TempDir()
	files, err := fs.Sub(models.Shipped().FS, boardVersion)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(root, boardVersion), files); err != nil {
		t.Fatal(err)
	}
	manifest, err := fs.ReadFile(files, models.ManifestFile)
	if err != nil {
		t.Fatal(err)
	}
	manifest = SmallBatches(models.WithoutSections(manifest, "variants"))
	if err := os.WriteFile(filepath.Join(root, boardVersion, models.ManifestFile), manifest, 0o600); err != nil {
		t.Fatal(err)
	}
	return root
}

// SmallBatches returns a manifest's text with the batch sizes 1 and 2.
func SmallBatches(manifest []byte) []byte {
	return append(models.WithoutSections(manifest, "batch_sizes"), "\nbatch_sizes: [1, 2]\n"...)
}
