//go:build gocv_specific_modules

package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/internal/cli/childnode"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// sampleFolder has a detector of bright pixels, m.onnx, and folders of bright and dark images.
func sampleFolder(t *testing.T) {
	t.Helper()
	grey := func(value byte) *fstest.MapFile {
		return &fstest.MapFile{Data: append([]byte("P5 64 64 255\n"), bytes.Repeat([]byte{value}, 64*64)...)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", fstest.MapFS{
		"m.onnx":             {Data: onnxtest.YOLO(0).File(t)},
		"bright/dent/a.pgm":  grey(200),
		"bright/stain/b.pgm": grey(100),
		"dark/c.pgm":         grey(20),
		"empty/notes.txt":    {},
		"recipes/m.yaml":     {Data: []byte("name: m\nmodel: m\nbudget: 60s\nclasses: {scratch: {reject_at: 0.5}}\n")},
	}); err != nil {
		t.Fatal(err)
	}
}

func TestImportTriesSampleImages(t *testing.T) {
	sampleFolder(t)
	plant := []string{"ASSAYD_RECORD__URL=postgres://127.0.0.1:1/plant"} // which the trial must keep away from
	out, errs, status := assay(t, plant, "models", "import", "m.onnx", "--good", "dark", "--bad", "bright")
	if status != 0 {
		t.Fatalf("exit status %d\n%s%s", status, out, errs)
	}
	contains(t, out, "2 of 2 called, highest score 0.78", "0 of 1 called", "a.pgm is now the golden set")

	n, err := childnode.Start(t.Context(), filepath.Join(bin, "assayd"), ".", func(string) {}, "models.dir=my-models")
	if err != nil {
		t.Fatal(err)
	}
	defer n.Stop()
	out, _, status = assay(t, nil, "--addr", n.GRPC, "status")
	if status != 0 || strings.Contains(out, "never called") {
		t.Errorf("exit status %d, %s; want a model that has shown what it can", status, out)
	}
}

func TestImportFailsOnSampleImagesUntilTheManifestIsRight(t *testing.T) {
	sampleFolder(t)
	try := func(want int, says string, flags ...string) {
		t.Helper()
		out, errs, status := assay(t, nil, append([]string{"models", "import", "m.onnx"}, flags...)...)
		if status != want || !strings.Contains(out+errs, says) || status != 0 && strings.Contains(out, "models push") {
			t.Fatalf("%v: exit status %d, want %d and %q\n%s%s", flags, status, want, says, out, errs)
		}
	}
	try(2, "need --bad", "--good", "dark")
	try(1, "there is no image", "--bad", "empty")
	try(3, "called no bad image", "--bad", "dark")
	try(1, "other labels", "--bad", "bright", "--labels", "dent")
	try(3, "called every good image", "--good", "bright", "--bad", "bright")

	const manifest = "my-models/m/1/model.yaml"
	text, err := os.ReadFile(manifest)
	if err == nil {
		text = bytes.Replace(text, []byte("scale: 0.00392156862745098"), fmt.Append(nil, "scale: ", 1.0/25), 1)
		err = os.WriteFile(manifest, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	try(3, "could not judge", "--bad", "bright") // its scores are above 1 now
	try(0, "models activate m@2", "--bad", "dark")
	if now, err := os.ReadFile(manifest); err != nil || !bytes.Equal(now, text) {
		t.Errorf("version 1, which a node may have, was changed: %v", err)
	}
}
