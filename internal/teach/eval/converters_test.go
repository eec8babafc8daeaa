package eval

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/teach/layout"
)

// convert runs one of the Python data set converters in models/training on the directory `data`, and returns the output
// directory.
func convert(t *testing.T, program, data string, args ...string) string {
	t.Helper()

	out := filepath.Join(t.TempDir(), "out")
	cmd := exec.Command("python3",
		append([]string{filepath.Join("../../../models/training", program), "--data", data, "--out", out}, args...)...)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, output)
	}
	return out
}

func TestIntegrationXSDDConverterSplitsByClass(t *testing.T) {
	var files []string
	for i := range 10 {
		files = append(files, fmt.Sprintf("X-SDD/datas/red iron/%d.png", i), fmt.Sprintf("X-SDD/datas/slag/1%d.png", i))
	}
	data := folder(t, files...)
	err := os.WriteFile(filepath.Join(data, "train.txt"), []byte(strings.Join(files, "\n")+"\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	filesOf := func(split string) []string {
		out := convert(t, "x_sdd.py", data, "--split", split)
		set, err := Read(layout.Disk{}, filepath.Join(out, "images"), "", "")
		if err != nil {
			t.Fatal(err)
		}
		if set.Task != Classify || !slices.Equal(set.Classes, []string{"red iron", "slag"}) {
			t.Errorf("%s: task %s, classes %q", split, set.Task, set.Classes)
		}
		recipe, err := os.ReadFile(filepath.Join(out, "recipes/x-sdd.yaml"))
		if err != nil || !strings.Contains(string(recipe), "model: steel") {
			t.Errorf("%s: recipe %v %s", split, err, recipe)
		}
		var names []string
		for _, im := range set.Images {
			names = append(names, im.File)
		}
		return names
	}
	train := filesOf("train")
	val := filesOf("val")
	all := filesOf("all")
	if len(val) != 4 || len(train) != 16 {
		t.Errorf("%d for validation and %d for training, want 2 of each 10", len(val), len(train))
	}
	both := append(slices.Clone(train), val...)
	slices.Sort(both)
	if slices.Sort(all); !slices.Equal(both, all) {
		t.Errorf("train and val are %q, want %q", both, all)
	}
	if again := filesOf("val"); !slices.Equal(again, val) {
		t.Errorf("val is drawn as %q, then as %q", val, again)
	}
}

func TestIntegrationMagneticTileConverterWritesAnomalySet(t *testing.T) {
	files := []string{"MT_Break/Imgs/a.jpg", "MT_Free/Imgs/b.jpg"}
	data := folder(t, append(files, "MT_Break/Imgs/a.png", "MT_Break/Imgs/other.jpg")...)
	if err := os.WriteFile(filepath.Join(data, "test.txt"), []byte(strings.Join(files, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	set, err := Read(layout.Disk{}, filepath.Join(convert(t, "magnetic_tile.py", data), "images"), "", "")
	if err != nil {
		t.Fatal(err)
	}
	want := []Image{
		{File: "test/MT_Break/a.jpg", Class: "MT_Break", Masks: []string{"ground_truth/MT_Break/a_mask.png"}},
		{File: "test/good/b.jpg", Class: "good"},
	}
	if set.Task != Anomaly || set.Normal != "good" || !reflect.DeepEqual(set.Images, want) {
		t.Errorf("got %s, normal %q, %+v; want %+v", set.Task, set.Normal, set.Images, want)
	}
}
