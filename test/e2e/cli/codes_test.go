package cli_test

import (
	"bytes"
	"image/png"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/internal/testutil"
)

func TestFileNamesAgainstCodes(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("read.yaml", `name: read
budget: 1m
image: {size: [120, 120], refuse_repeated: false}
regions: [{name: mark, tool: serial, box: [0, 0, 120, 120]}]
tools: {serial: {code: {format: datamatrix}, sets: serial}}
`)
	n.Start().WaitReady()
	var file bytes.Buffer
	mark := codetest.Mark{Text: "PC1", X: 60, Y: 60, ModulePx: 4}
	testutil.NoError(t, png.Encode(&file, codetest.Draw(t, 120, 120, mark)))
	dir := t.TempDir()
	testutil.WriteFile(t, filepath.Join(dir, "photo.png"), file.Bytes())

	out, errs, _ := n.Assay("stream", "-r", "read", dir)
	testutil.WantText(t, out, "1 FAIL")
	testutil.WantText(t, errs, "add --no-serial")
	testutil.WantText(t, n.MustAssay("stream", "-r", "read", "--no-serial", dir), "PC1", "1 PASS")

	out, _, _ = n.Assay("bench", "-r", "read", "--streams", "1", "--rate", "10", "--seconds", "0.2", dir)
	if !strings.Contains(out, "PASS") || strings.Contains(out, "FAIL") {
		t.Errorf("bench does not pass a good code:\n%s", out)
	}
}
