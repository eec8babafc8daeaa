package testutil

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"path/filepath"
)

// Teach runs "assay teach --release" against this node, and returns the report.
func (n *Node) Teach(args ...string) string {
	n.T.Helper()
	return n.MustAssay(append([]string{"teach", "--release"}, args...)...)
}

// DownloadModels returns the models of a released product, laid out as in a folder of models.
func (n *Node) DownloadModels(product string) fs.FS {
	n.T.Helper()
	file := filepath.Join(n.T.TempDir(), product+".zip")
	n.MustAssay("products", "export", product, "--out", file)
	data := ReadFile(n.T, file)
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	NoError(n.T, err)
	models, err := fs.Sub(archive, "models")
	NoError(n.T, err)
	return models
}
