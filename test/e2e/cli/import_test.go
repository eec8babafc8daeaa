package cli_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models"
)

// onnxFixture returns the path of an ONNX file in the test data of internal/modelimport.
func onnxFixture(t *testing.T, name string) string {
	t.Helper()
	file, err := filepath.Abs(testutil.RepoPath("internal", "modelimport", "testdata", name+".onnx"))
	testutil.NoError(t, err)
	return file
}

func TestImportWritesAModelVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := onnxFixture(t, "peak-grid-gray")
	out := testutil.MustAssay(t, "models", "import", file, "--out", dir, "--name", "grid", "--labels",
		"open, short,spur")
	testutil.WantText(t, out, filepath.Join(dir, "grid", "1")+": Assay's own peak grid", "Assumed, check them:",
		" models push "+filepath.Join(dir, "grid", "1"), " recipes release grid@1", "--set models.dir="+dir+" ")
	if strings.Contains(out, models.Placeholder) {
		t.Errorf("got\n%s\nwant nothing left to state", out)
	}
	got, err := os.ReadFile(filepath.Join(dir, "grid", "1", models.GraphFile))
	want, err2 := os.ReadFile(file)
	if err := errors.Join(err, err2); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the graph is not the one that was imported: %v", err)
	}
	repo, err := models.Open(models.Dir(dir))
	testutil.NoError(t, err)
	m, err := repo.Get("grid", "1")
	if err != nil || !slices.Equal(m.Manifest.Labels, []string{"open", "short", "spur"}) {
		t.Errorf("got %+v, %v; want a version that a node takes", m, err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("got %v, %v beside the model; want nothing", entries, err)
	}
}

func TestImportWarnsOfABuiltInModelName(t *testing.T) {
	t.Parallel()
	for name, warned := range map[string]bool{"steel": true, "steel-2": false} {
		out, errs, status := testutil.Assay(t, "models", "import", onnxFixture(t, "peak-grid-gray"), "--out",
			t.TempDir(), "--name", name, "--labels", "open,short,spur")
		if status != 0 || strings.Contains(out, "WARNING: a built-in model is called steel too") != warned {
			t.Errorf("%s: exit status %d, %s%s\nwant a warning: %v", name, status, out, errs, warned)
		}
	}
}

func TestImportMarksUnknownManifestFields(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, errs, status := testutil.Assay(t, "models", "import", onnxFixture(t, "peak-grid"), "--out", dir)
	if status != 3 {
		t.Errorf("exit status %d, want 3", status)
	}
	testutil.WantText(t, out, "Unknown, fill them in:", "inputs[0].sources",
		"it is refused until nothing in it is UNKNOWN")
	testutil.WantText(t, errs,
		"3 values must be filled in: edit "+filepath.Join(dir, "peak-grid", "1", models.ManifestFile))
	repo, err := models.Open(models.Dir(dir))
	testutil.NoError(t, err)
	if _, err := repo.Get("peak-grid", "1"); err == nil || !strings.Contains(err.Error(), "labels: UNKNOWN: state it") {
		t.Errorf("got %v, want a version that no node takes", err)
	}

	labels := filepath.Join(dir, "labels.txt")
	testutil.WriteFile(t, labels, "open\r\nshort\n\nspur \n")
	out, errs, status = testutil.Assay(t, "--json", "models", "import", onnxFixture(t, "peak-grid"), "--out", dir,
		"--labels-file", labels, "--force")
	var printed struct {
		Dir      string
		Decoder  string
		Complete bool
		Fields   []struct{ Field, Value, Confidence, Why string }
	}
	if err := json.Unmarshal([]byte(out), &printed); err != nil || status != 3 {
		t.Fatalf("exit status %d, %v in %s%s", status, err, out, errs)
	}
	if printed.Dir != filepath.Join(dir, "peak-grid", "2") || printed.Decoder != models.DecoderPeakGrid ||
		printed.Complete || len(printed.Fields) < 10 {
		t.Errorf("got %+v", printed)
	}
	testutil.WantText(t, out,
		`{"field":"labels","value":"[open, short, spur]","confidence":"known","why":"from --labels"}`)
}

// TestImportOverwritesNothing imports the same graph several times. Existing versions must stay untouched, even when
// their numbers are not consecutive.
func TestImportOverwritesNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	importIt := func(name string, more ...string) (errs string, status int) {
		_, errs, status = testutil.Assay(
			t,
			append([]string{"models", "import", onnxFixture(t, name), "--out", dir, "--name", "m", "--labels", "a,b,c"},
				more...)...)
		return errs, status
	}
	if errs, status := importIt("peak-grid-gray"); status != 0 {
		t.Fatal(errs)
	}
	edited := filepath.Join(dir, "m", "1", models.ManifestFile)
	testutil.WriteFile(t, edited, "# mine\n")
	errs, status := importIt("peak-grid-gray")
	if status != 1 {
		t.Errorf("the same graph again: exit status %d, want 1", status)
	}
	testutil.WantText(t, errs, "the graph is "+filepath.Join(dir, "m", "1")+" already", "--force")
	// Create an empty folder for version 7. The import must treat that number as taken.
	if err := os.Mkdir(filepath.Join(dir, "m", "7"), 0o750); err != nil {
		t.Fatal(err)
	}
	if errs, status := importIt("peak-grid-gray", "--force"); status != 0 {
		t.Error(errs)
	}
	if errs, status := importIt("peak-grid"); status != 3 { // A different graph can be imported without --force.
		t.Error(errs)
	}
	if text, err := os.ReadFile(edited); err != nil || string(text) != "# mine\n" {
		t.Errorf("got %q, %v; want the manifest as it was edited", text, err)
	}
	var versions []string
	entries, err := os.ReadDir(filepath.Join(dir, "m"))
	for _, e := range entries {
		versions = append(versions, e.Name())
	}
	if err != nil || !slices.Equal(versions, []string{"1", "7", "8", "9"}) {
		t.Errorf("got versions %v, %v; want 1, 7, 8, 9", versions, err)
	}
}

func TestImportErrorsNameTheRemedy(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	damaged := filepath.Join(dir, "damaged.onnx")
	testutil.WriteFile(t, damaged, "PK\x03\x04")
	large := filepath.Join(dir, "large.onnx")
	// Make a sparse file that is one byte over the size limit.
	testutil.NoError(t, errors.Join(os.WriteFile(large, nil, 0o600), os.Truncate(large, models.MaxGraphBytes+1)))
	for _, c := range []struct {
		args   []string
		status int
		wants  []string
	}{
		{[]string{}, 2, []string{"one ONNX file"}},
		{[]string{damaged, "--labels", "a", "--labels-file", "b"}, 2, []string{"--labels-file"}},
		{[]string{damaged, "--labels-file", filepath.Join(dir, "none.txt")}, 1, []string{"none.txt"}},
		{[]string{damaged, "--labels-file", large + "x"}, 1, []string{"read labels"}},
		{[]string{damaged, "--input-size", "640"}, 2, []string{"640x480"}},
		{[]string{damaged, "--input-size", "0x3"}, 2, []string{"640x480"}},
		{[]string{damaged, "--name", "My Model"}, 2, []string{"--name"}},
		{[]string{filepath.Join(dir, "---.onnx")}, 2, []string{"--name"}},
		{[]string{damaged}, 1, []string{"damaged.onnx", "copy it again"}},
		{[]string{large}, 1, []string{"large.onnx", "1073741825 bytes"}},
		{[]string{dir, "--name", "x"}, 1, []string{"it is a folder"}},
		{[]string{filepath.Join(dir, "no.onnx")}, 1, []string{"no.onnx"}},
		{[]string{onnxFixture(t, "yolov8-pose")}, 1, []string{"yolov8-pose.onnx", "export a detect"}},
		{[]string{onnxFixture(t, "yolov8"), "--labels", "a"}, 1, []string{"labels: 1 for a graph of 3 classes: add 2"}},
		{[]string{onnxFixture(t, "yolov8"), "--decoder", "guess"}, 1, []string{`--decoder "guess" does not fit`}},
		{[]string{onnxFixture(t, "yolov8"), "--out", damaged}, 1, []string{"--out"}},
	} {
		out, errs, status := testutil.Assay(t,
			append([]string{"models", "import", "--out", filepath.Join(dir, "out")}, c.args...)...)
		if status != c.status || out != "" {
			t.Errorf("assay models import %v: exit status %d and %q, want %d and nothing",
				c.args, status, out, c.status)
		}
		testutil.WantText(t, errs, c.wants...)
	}
	if _, err := os.Stat(filepath.Join(dir, "out")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want nothing written", err)
	}
}

// The guide models.md imports a model, and then starts a node. Run exactly as printed, the second command must find the
// imported model.
func TestGuidesCommandFindsTheImportedModel(t *testing.T) {
	t.Parallel()
	guide := testutil.ReadFile(t, testutil.RepoPath("docs/how-to/models.md"))
	_, rest, ok := strings.Cut(string(guide), "`assay models import scratch-net.onnx`")
	_, rest, ok2 := strings.Cut(rest, "\nassayd --set models.dir=")
	if !ok || !ok2 {
		t.Fatal("the guide no longer shows the import and then a node on it")
	}
	graph := testutil.ReadFile(t, onnxFixture(t, "yolov8"))
	cmd := testutil.Command(t, "assay", "models", "import", "scratch-net.onnx")
	cmd.Dir = t.TempDir()
	testutil.WriteFile(t, filepath.Join(cmd.Dir, "scratch-net.onnx"), graph)
	out := testutil.MustRun(t, cmd)
	dir := strings.Fields(rest)[0]
	testutil.WantText(t, out, "assayd --set models.dir="+dir+" --set recipes.dir=my-recipes\n")
	repo, err := models.Open(models.Dir(filepath.Join(cmd.Dir, dir)))
	testutil.NoError(t, err)
	if _, err := repo.Get("scratch-net", ""); err != nil {
		t.Errorf("a node with models.dir=%s: %v", dir, err)
	}
}

func TestImportMergesPyTorchExternalData(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out, errs, _ := testutil.Assay(t, "models", "import",
		testutil.RepoPath("internal/cli/modelcmd/testdata/pytorch/t.onnx"), "--out", dir, "--labels", "a,b,c")
	graph, err := os.ReadFile(filepath.Join(dir, "t", "1", models.GraphFile))
	weights, err2 := os.ReadFile(testutil.RepoPath("internal/cli/modelcmd/testdata/pytorch/t.onnx.data"))
	if err := errors.Join(err, err2); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	if _, err := models.CheckGraph(graph); err != nil || !bytes.Contains(graph, weights[len(weights)-256:]) {
		t.Errorf("got %v, want one file that holds the weights", err)
	}
}
