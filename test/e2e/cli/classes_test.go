package cli_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// writeCaps writes four images of a coloured cap on a dark belt into a folder.
func writeCaps(t *testing.T, dir string, colour color.RGBA) {
	t.Helper()
	writeCapsOn(t, dir, colour, color.Gray{Y: 40})
}

func writeCapsOn(t *testing.T, dir string, colour, belt color.Color) {
	t.Helper()
	for i := range 4 {
		im := image.NewRGBA(image.Rect(0, 0, 128, 128))
		draw.Draw(im, im.Rect, image.NewUniform(belt), image.Point{}, draw.Src)
		draw.Draw(im, image.Rect(30+i, 30, 90+i, 90), image.NewUniform(colour), image.Point{}, draw.Src)
		var data bytes.Buffer
		testutil.NoError(t, png.Encode(&data, im))
		testutil.WriteFile(t, filepath.Join(dir, fmt.Sprintf("%s-%d.png", filepath.Base(dir), i)), data.Bytes())
	}
}

func TestTeachingSaysFirstThatTheBackgroundGivesTheClassAway(t *testing.T) {
	t.Parallel()
	n := testutil.NewEmptyChildNode(t).Start()
	caps := t.TempDir()
	writeCaps(t, filepath.Join(caps, "red"), color.RGBA{200, 40, 40, 255})
	writeCapsOn(t, filepath.Join(caps, "green"), color.RGBA{40, 160, 40, 255}, color.Gray{Y: 55})
	out := n.Teach("--name=caps", "--classes", "--pass=red", caps)
	before, _, _ := strings.Cut(out, "SORTED AS")
	testutil.WantText(t, before, "Warning: the background alone tells green from red", "in turn")
}

const halvesRecipe = `name: halves
budget: 60s
image: {size: [128, 128]}
regions:
  - {name: left, tool: cap, box: [0, 0, 64, 128]}
  - {name: right, tool: cap, box: [64, 0, 128, 128], demand: red}
tools: {cap: {model: halves, sort: [{name: red, number: 5, pass: true}, {name: green, number: 9, pass: true}]}}
`

func TestClassifierIsTaughtFromFoldersAndItsClassIsRecorded(t *testing.T) {
	t.Parallel()
	n := testutil.NewEmptyChildNode(t).Start()
	dir := t.TempDir()
	caps := t.TempDir()
	writeCaps(t, filepath.Join(caps, "red/all"), color.RGBA{200, 40, 40, 255})
	writeCaps(t, filepath.Join(caps, "green/all"), color.RGBA{40, 160, 40, 255})
	assay := func(args ...string) string {
		out, errs, _ := n.Assay(args...)
		return out + errs
	}
	out := assay("teach", "--name=caps", caps)
	if !strings.Contains(out, "--classes") || strings.Contains(out, "--recursive") {
		t.Errorf("without the flag, teach says %q, want the advice --classes alone", out)
	}
	testutil.WantText(
		t,
		n.Teach("--name=caps", "--classes", "--pass=red", caps),
		`"red", number: 2, pass: true`,
		"UNSURE",
		"assay models install backbone",
		"never shown",
		"different parts",
		"caps@1 is active",
	)
	testutil.WantText(
		t,
		assay("teach", "--name=caps", filepath.Join(caps, "red/all")),
		"is a classifier: add --classes",
	)
	halves := testutil.WriteFile(t, filepath.Join(dir, "two halves.yaml"), halvesRecipe)
	testutil.WantText(t, n.Teach("--classes", "--recipe", halves, caps), "Each of the 16 examples")

	n.WaitReady()
	stream := func(recipe, class string) string {
		return assay("stream", "--budget=60s", "-r", recipe, filepath.Join(caps, class, "all"))
	}
	testutil.WantText(t, stream("caps", "red"), "PASS", " red")
	writeCaps(t, filepath.Join(dir, "unlit"), color.RGBA{A: 255})
	testutil.WantText(t, assay("stream", "--budget=60s", "-r", "caps", filepath.Join(dir, "unlit")), "min_mean")
	testutil.WantText(t, stream("halves", "green"), "FAIL", "wrong_class")
	testutil.WantText(
		t,
		assay("export", "values", "--out", "-"),
		",class,",
		",red,",
		",class_number,2,",
		",class_number,9,",
	)
	more := t.TempDir()
	writeCaps(t, filepath.Join(more, "blue"), color.RGBA{40, 60, 220, 255})
	writeCaps(t, filepath.Join(caps, "blue"), color.RGBA{40, 60, 220, 255})
	testutil.WantText(t, assay("eval", "-r", "caps", caps), "8 right, 0 wrong, 4 unsure", "no class named blue")

	// A new class needs its line in the recipe. The collection supplies the examples of the other classes.
	testutil.WantText(t, assay("teach", "--name=caps", "--classes", more), `has no class "blue"`)
	n.MustAssay("recipes", "export", "caps", "--dir", dir)
	file := filepath.Join(dir, "caps.yaml")
	text := string(testutil.ReadFile(t, file))
	testutil.WriteFile(t, file, strings.Replace(text, "sort:\n", "sort:\n  - {name: blue, number: 3}\n", 1))
	testutil.WantText(t, n.Teach("--classes", "--recipe", file, more),
		"Each of the 12 examples", "caps@2 is active", "caps: revision 2 is active")
	n.WaitReady()
	testutil.WantText(t, assay("eval", "-r", "caps", caps), "12 right, 0 wrong")

	writeCaps(t, filepath.Join(caps, "red/copy"), color.RGBA{40, 60, 220, 255})
	testutil.WantText(t, assay("teach", "--name=caps", "--classes", caps), "another class has the same image")
}
