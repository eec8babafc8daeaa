package node_test

import (
	"bytes"
	"fmt"
	"image"
	"image/draw"
	"image/png"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
)

const gatedRecipe = `budget: 10m
image: {size: [240, 120]}
regions:
  - {name: mark, tool: serial, box: [0, 0, 120, 120]}
  - {name: face, tool: surface, box: [160, 20, 220, 100]}
tools:
  serial: {code: {format: datamatrix}, matches: serial}
  surface: {model: glare, classes: {glare: {reject_at: %g}}}
`

// These are thresholds for the recipe's surface tool. With `seeing`, the tool reports a white surface as a defect. With
// `blind`, it reports nothing.
const (
	seeing = 0.9
	blind  = 1.0
)

// gatedLine is a node with the recipe "cups" and an engineer named Ann. Changes to the recipe must pass a check before
// they are released.
type gatedLine struct {
	*testutil.Node
	t   *testing.T
	ann string // path of Ann's credential file
}

func startGatedLine(t *testing.T) gatedLine {
	n := testutil.NewNode(t, func(c *config.Config) { c.Models.Dir = t.TempDir() })
	addBrightnessModel(n, "glare", "glare")
	n.WriteRecipe("cups.yaml", "name: cups\nrelease: {max_false_calls: 0%}\n"+fmt.Sprintf(gatedRecipe, seeing))
	n.Start().WaitReady()
	key := testutil.MustAssay(t, "--addr", n.ControlAddr(), "keys", "create", "ann", "--role", "engineer")
	return gatedLine{n, t, testutil.TempFile(t, "ann.assay", key)}
}

// run runs an assay command as the engineer Ann, and checks that the output contains want.
func (l gatedLine) run(want string, args ...string) {
	l.t.Helper()
	out, errs, _ := l.Assay(append(args, "--as", l.ann)...)
	testutil.WantText(l.t, out+errs, want)
}

// release runs `assay replay` and then `assay recipes release` on a draft, and expects the second command to print
// want. The draft is `head` followed by gatedRecipe with the threshold rejectAt.
func (l gatedLine) release(want, head string, rejectAt float64, flags ...string) {
	l.t.Helper()
	file := testutil.TempFile(l.t, "draft.yaml", head+fmt.Sprintf(gatedRecipe, rejectAt))
	l.run("", "replay", file)
	l.run(want, append([]string{"recipes", "release", file, "--reason", "a test"}, flags...)...)
}

// part draws a part with a serial code on the left and the surface `face` on the right. A white surface is a defect. An
// empty serial omits the code, as if it had worn off.
func (l gatedLine) part(serial string, face image.Image) *image.Gray {
	var marks []codetest.Mark
	if serial != "" {
		marks = append(marks, codetest.Mark{Text: serial, X: 60, Y: 60, ModulePx: 4})
	}
	im := codetest.Draw(l.t, 240, 120, marks...)
	draw.Draw(im, image.Rect(130, 0, 240, 120), face, image.Point{}, draw.Src)
	return im
}

func (l gatedLine) add(set, name string, im image.Image) {
	var file bytes.Buffer
	testutil.NoError(l.t, png.Encode(&file, im))
	dir := l.t.TempDir()
	testutil.WriteFile(l.t, filepath.Join(dir, name), file.Bytes())
	l.MustAssay("collection", "add", set, dir)
}

func TestCodeFaultProvesNoSurfaceDefectAtTheGate(t *testing.T) {
	t.Parallel()
	l := startGatedLine(t)
	l.add("cups", "good/clean.png", l.part("PC1", image.Black))
	l.add("cups", "defect/spot.png", l.part("PC2", image.White))
	l.add("cups", "defect/worn-spot.png", l.part("", image.White))
	worn := l.part("", image.Black)
	l.add("cups", "defect/code_unread/worn.png", worn)
	id := l.Judge(l.NewCamera("cam"),
		inspection.Frame{Recipe: "cups", Serial: "PC3", Image: codetest.Raw(worn)}).Answer.ID
	l.WaitImageKept(id)
	l.MustCall("POST", "/v1/results/"+string(id)+"/dispositions",
		`{"operator": "Li", "dispositions": [{"id": "1", "kind": "DISPOSITION_KIND_JUDGED_BAD"}]}`, nil)

	const head = "# based on revision 1\nname: cups\nrelease: {max_false_calls: 1%}\n"
	l.release("would pass 2 confirmed defects", head, blind)
	l.release("is released", head, seeing)
	worn.Pix[0]++
	l.add("cups", "good/worn.png", worn)
	l.release("1 among the 2 good images", strings.ReplaceAll(head, "1", "2"), seeing)
}

func TestEngineerCannotShakeOffEvidence(t *testing.T) {
	t.Parallel()
	l := startGatedLine(t)
	l.add("cups", "good/clean.png", l.part("PC1", image.Black))
	l.add("cups", "defect/spot.png", l.part("PC2", image.White))
	l.run("only an admin", "collection", "delete", "cups", "--reason", "tidy up")

	const successor = "name: mugs\nreplaces: cups\n"
	l.release("has never had", "name: mugs\nreplaces: cusp\n", seeing)
	l.release("only an admin", successor, blind, "--override")
	l.release("is released", successor, seeing)
	l.run("retired", "recipes", "retire", "cups", "--reason", "replaced")
	l.run("only an admin", "collection", "delete", "cups", "--reason", "tidy up")
	l.add("mugs", "good/spot.png", l.part("PC2", image.White))
	const second = "# based on revision 1\n"
	l.release("allows 0 escapes, and would pass 1", second+successor, blind)
	l.release("objections (recipe mugs would no longer replace cups", second+"name: mugs\n", seeing, "--override")
	testutil.MustAssay(t, "--addr", l.ControlAddr(), "collection", "delete", "cups", "--reason", "a new fixture")
}

func TestSuccessorCannotShakeOffAFailedSet(t *testing.T) {
	t.Parallel()
	l := startGatedLine(t)
	l.add("cups", "good/clean.png", l.part("PC1", image.Black))
	l.add("cups:golden", "defect/spot.png", l.part("PC2", image.White))
	failed := testutil.TempFile(t, "draft.yaml", "# based on revision 1\nname: cups\n"+fmt.Sprintf(gatedRecipe, blind))
	l.run("", "replay", failed, "--set", "cups:golden")
	l.release("test set mugs:golden", "name: mugs\nreplaces: cups\n", blind)
}
