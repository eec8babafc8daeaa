package cli_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
)

// writeCaps writes four images of a coloured cap on a dark belt into a folder.
func writeCaps(t *testing.T, dir string, colour color.RGBA) {
	t.Helper()
	for i := range 4 {
		im := image.NewRGBA(image.Rect(0, 0, 128, 128))
		draw.Draw(im, im.Rect, image.NewUniform(color.Gray{Y: 40}), image.Point{}, draw.Src)
		draw.Draw(im, image.Rect(30+i, 30, 90+i, 90), image.NewUniform(colour), image.Point{}, draw.Src)
		var data bytes.Buffer
		testutil.NoError(t, png.Encode(&data, im))
		testutil.WriteFile(t, filepath.Join(dir, fmt.Sprintf("%s-%d.png", filepath.Base(dir), i)), data.Bytes())
	}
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
	n := testutil.NewChildNode(t)
	n.Config.Models.Dir = t.TempDir()
	caps := t.TempDir()
	writeCaps(t, filepath.Join(caps, "red/all"), color.RGBA{200, 40, 40, 255})
	writeCaps(t, filepath.Join(caps, "green/all"), color.RGBA{40, 160, 40, 255})
	teach := func(args ...string) string {
		args = append([]string{"teach", "--grade=standard", "--models", n.Config.Models.Dir, caps}, args...)
		out, _ := testutil.Command(t, "assayd", args...).CombinedOutput()
		return string(out)
	}
	recipes := "--recipes=" + n.Config.Recipes.Dir
	if out := teach(
		"--name=caps",
		recipes,
	); !strings.Contains(out, "--classes") ||
		strings.Contains(out, "--recursive") {
		t.Errorf("without the flag, teach says %q, want the advice --classes alone", out)
	}
	testutil.WantText(t, teach("--name=caps", recipes, "--classes", "--pass=red"),
		`"red", number: 2, pass: true`, "UNSURE", "less accurate", "never shown")
	halves := filepath.Join(n.Config.Recipes.Dir, "halves.yaml")
	testutil.WriteFile(t, halves, halvesRecipe)
	testutil.WantText(t, teach("--classes", "--recipe", halves), "from 16 examples", "9 green")

	n.Start().WaitReady()
	assay := func(args ...string) string {
		out, errs, _ := n.Assay(args...)
		return out + errs
	}
	stream := func(recipe, class string) string {
		return assay("stream", "--budget=60s", "-r", recipe, filepath.Join(caps, class, "all"))
	}
	testutil.WantText(t, stream("caps", "red"), "PASS", " red")
	testutil.WantText(t, stream("halves", "green"), "FAIL", "wrong_class")
	testutil.WantText(
		t,
		assay("export", "values", "--out", "-"),
		",class,",
		",red,",
		",class_number,2,",
		",class_number,9,",
	)
	writeCaps(t, filepath.Join(caps, "blue"), color.RGBA{40, 60, 220, 255})
	testutil.WantText(t, assay("eval", "-r", "caps", caps), "8 right, 0 wrong, 4 unsure", "no class named blue")

	// The new class sorts first, and green is gone. Even so, red keeps its number, and green's is not used again.
	testutil.NoError(t, os.RemoveAll(filepath.Join(caps, "green")))
	testutil.WantText(t, teach("--name=caps", recipes, "--classes"), `"red", number: 2,`, `"blue", number: 3,`)
}
