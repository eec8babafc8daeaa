package cli_test

import (
	"bytes"
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"os"
	"os/exec"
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

const rimRecipe = `name: rim
budget: 60s
image: {size: [128, 128]}
regions: [{name: left, tool: surface, box: [0, 0, 64, 128]}]
tools: {surface: {model: rim, classes: {"*": {review_at: 0.5}}}}
`

// typeNextSteps runs the commands that "./assayd teach" has printed for a running node, in a shell whose working
// directory is dir. It returns their output.
func typeNextSteps(t *testing.T, n *testutil.Node, dir, printed string) string {
	t.Helper()
	script := []string{`./assay() { "$PROGRAM" --addr "$NODE" "$@"; }`}
	_, steps, _ := strings.Cut(printed, "If a node is already running")
	for line := range strings.Lines(steps) {
		if strings.HasPrefix(line, "  ") {
			script = append(script, line)
		}
	}
	cmd := exec.Command("bash", "-ec", strings.Join(script, "\n"))
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PROGRAM="+testutil.Program(t, "assay"), "NODE="+n.Addr())
	return testutil.MustRun(t, cmd)
}

func TestClassifierIsTaughtFromFoldersAndItsClassIsRecorded(t *testing.T) {
	t.Parallel()
	n := testutil.NewChildNode(t)
	dir := t.TempDir()
	caps := t.TempDir()
	writeCaps(t, filepath.Join(caps, "red/all"), color.RGBA{200, 40, 40, 255})
	writeCaps(t, filepath.Join(caps, "green/all"), color.RGBA{40, 160, 40, 255})
	teachFrom := func(images string, args ...string) string {
		args = append([]string{"teach", "--grade=standard", "--models=-Li's $models", images}, args...)
		cmd := testutil.Command(t, "assayd", args...)
		cmd.Args[0] = "./assayd"
		cmd.Dir = dir
		out, _ := cmd.CombinedOutput()
		return string(out)
	}
	teach := func(args ...string) string { return teachFrom(caps, args...) }
	const recipes = "--recipes=my recipes (new)"
	if out := teach(
		"--name=caps",
		recipes,
	); !strings.Contains(out, "--classes") ||
		strings.Contains(out, "--recursive") {
		t.Errorf("without the flag, teach says %q, want the advice --classes alone", out)
	}
	n.Start().WaitReady()
	first := teach("--name=caps", recipes, "--classes", "--pass=red")
	testutil.WantText(t, first, `"red", number: 2, pass: true`, "UNSURE", "less accurate", "never shown")
	typeNextSteps(t, n, dir, first)
	halves := filepath.Join(dir, "two halves.yaml")
	testutil.WriteFile(t, halves, halvesRecipe)
	second := teach("--classes", "--recipe", halves)
	testutil.WantText(t, second, "from 16 examples", "9 green")
	typeNextSteps(t, n, dir, second)

	n.WaitReady()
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
	again := teach("--name=caps", recipes, "--classes")
	testutil.WantText(t, again, `"red", number: 2,`, `"blue", number: 3,`)
	file := filepath.Join(dir, "my recipes (new)", "caps.yaml")
	text := string(testutil.ReadFile(t, file))
	testutil.WriteFile(t, file, strings.Replace(text, `"green", number: 1`, `"blue", number: 3`, 1))
	testutil.WantText(t, typeNextSteps(t, n, dir, again), "caps@2 is active", "caps: revision 2 is active")
	testutil.WantText(t, string(testutil.ReadFile(t, file)), "based on revision 2")

	// The printed commands also work for a surface model, both the first time and after teaching again.
	for _, want := range []string{"lid: revision 1 is active", "lid@2"} {
		printed := teachFrom(filepath.Join(caps, "red/all"),
			"--name=lid", recipes, "--size=128", "--align=none", "--cycle-time=1m")
		testutil.WantText(t, typeNextSteps(t, n, dir, printed), want)
	}

	// They also work for a surface model that is taught on a region of an existing recipe.
	testutil.WriteFile(t, filepath.Join(dir, "rim.yaml"), rimRecipe)
	printed := teachFrom(filepath.Join(caps, "red/all"), "--recipe=rim.yaml", "--size=128", "--cycle-time=1m")
	testutil.WantText(t, typeNextSteps(t, n, dir, printed), "rim: revision 1 is active")
}
