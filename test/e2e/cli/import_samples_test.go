package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// sampleFolder creates a folder with a model, m.onnx, that detects bright pixels. Its subfolders contain bright and
// dark sample images.
func sampleFolder(t *testing.T) string {
	t.Helper()
	grey := func(value byte) *fstest.MapFile {
		return &fstest.MapFile{Data: append([]byte("P5 64 64 255\n"), bytes.Repeat([]byte{value}, 64*64)...)}
	}
	dir := t.TempDir()
	testutil.NoError(t, os.CopyFS(dir, fstest.MapFS{
		"m.onnx":             {Data: onnxtest.YOLO(0).File(t)},
		"bright/dent/a.pgm":  grey(200),
		"bright/stain/b.pgm": grey(100),
		"dark/c.pgm":         grey(20),
		"empty/notes.txt":    {},
		"recipes/m.yaml":     {Data: []byte("name: m\nmodel: m\nbudget: 60s\nclasses: {scratch: {reject_at: 0.5}}\n")},
	}))
	return dir
}

// importIn returns a command that imports m.onnx from dir, a folder created by sampleFolder.
func importIn(t *testing.T, dir string, flags ...string) *exec.Cmd {
	cmd := testutil.Command(t, "assay", append([]string{"models", "import", "m.onnx"}, flags...)...)
	cmd.Dir = dir
	return cmd
}

func TestImportTriesSampleImages(t *testing.T) {
	t.Parallel()
	dir := sampleFolder(t)
	cmd := importIn(t, dir, "--good", "dark", "--bad", "bright")
	// Configure an unreachable database, to check that the import does not use it when trying the sample images.
	cmd.Env = append(cmd.Env, "ASSAYD_RECORD__URL=postgres://127.0.0.1:1/plant")
	out := testutil.MustRun(t, cmd)
	testutil.WantText(t, out, "2 of 2 called, highest score 0.78", "0 of 1 called",
		"a.pgm and dark/c.pgm are now the golden set")
	version := filepath.Join(dir, "my-models/m/1")
	testutil.WantText(t, string(testutil.ReadFile(t, filepath.Join(version, "model.yaml"))),
		"image: golden/bad.png", "image: golden/good.png\n      expect: []")
	for image, want := range map[string]bool{"bad.png": true, "good.png": false} {
		record := testutil.Command(t, "assayd", "golden", version, "--image", filepath.Join(version, "golden", image))
		_, errs, status := testutil.Run(t, record)
		if status != 0 || strings.Contains(errs, "add an image of a good part") != want {
			t.Errorf("a golden set of %s: exit status %d, %q; want a warning: %v", image, status, errs, want)
		}
	}

	n := testutil.StartChildNode(t, "models.dir="+filepath.Join(dir, "my-models"),
		"recipes.dir="+filepath.Join(dir, "recipes"))
	out, _, status := n.Assay("status")
	if status != 0 || strings.Contains(out, "never called") {
		t.Errorf("exit status %d, %s; want a model that has shown what it can", status, out)
	}
}

func TestImportFailsOnSampleImagesUntilTheManifestIsRight(t *testing.T) {
	t.Parallel()
	dir := sampleFolder(t)
	try := func(want int, says string, flags ...string) string {
		t.Helper()
		out, errs, status := testutil.Run(t, importIn(t, dir, flags...))
		if status != want || !strings.Contains(out+errs, says) || status != 0 && strings.Contains(out, "models push") {
			t.Fatalf("%v: exit status %d, want %d and %q\n%s%s", flags, status, want, says, out, errs)
		}
		return out
	}
	try(2, "need --bad", "--good", "dark")
	try(1, "there is no image", "--bad", "empty")
	try(3, "called no bad image", "--bad", "dark")
	try(1, "contradict metadata names", "--bad", "bright", "--labels", "dent")
	try(1, "other labels", "--bad", "bright", "--labels", "dent", "--override-labels")
	try(3, "called every good image", "--good", "bright", "--bad", "bright")

	manifest := filepath.Join(dir, "my-models/m/1/model.yaml")
	text, err := os.ReadFile(manifest)
	if err == nil {
		text = bytes.Replace(text, []byte("scale: 0.00392156862745098"), fmt.Append(nil, "scale: ", 1.0/25), 1)
		err = os.WriteFile(manifest, text, 0o600)
	}
	testutil.NoError(t, err)
	// With the changed scale, bright images get invalid scores above 1.
	try(3, "could not judge", "--bad", "bright")
	testutil.WantText(t, try(0, "recipes release m@2", "--bad", "dark"), "the set has no good part")
	if now, err := os.ReadFile(manifest); err != nil || !bytes.Equal(now, text) {
		t.Errorf("version 1, which a node may have, was changed: %v", err)
	}
}
