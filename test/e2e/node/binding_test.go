package node_test

import (
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/tooltest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/node/backup"
	"github.com/assay-vision/assay/internal/store"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
)

var typedScaleRecipe = fmt.Sprintf(`name: ring
budget: %v
image: {size: [280, 280]}
px_per_mm: 10
regions: [{name: rim, tool: across, box: [0, 0, 280, 280]}]
tools: {across: {gauge: {measure: diameter, object: dark, unit: mm, nominal: 24, tolerance: 0.15, max_deviation: 0.1,
                         caliper: {pick: strongest}, grey_outside: [0, 255]}}}
`, testutil.LongBudget)

// ringLine is a production line that measures rings. Its camera can reach only one node, so it never fails over.
type ringLine struct {
	*testutil.Node
	name    string
	cam     *camera.Stream
	pxPerMM float64
	parts   float64
	recipe  string
	serial  string // the camera's serial number
}

func newRingLine(n *testutil.Node, name string) *ringLine {
	n.WaitRecipeReady("ring")
	cam := n.NewCamera("top", func(c *camera.StreamConfig) {
		c.Line = name
		c.DialOptions = append(c.DialOptions, reachOnly(n))
	})
	return &ringLine{Node: n, name: name, pxPerMM: 10, recipe: "ring", cam: cam}
}

func (l *ringLine) frame(mm float64) inspection.Frame {
	l.parts++
	centre := 140 + math.Sin(l.parts)
	pixels := tooltest.Render(280, 280, func(x, y float64) float64 {
		return tooltest.Backlit(math.Hypot(x-centre, y-140) - l.pxPerMM*mm/2)
	})
	im := inspection.Image{Format: inspection.FormatRaw, PixelFormat: inspection.Mono8, Width: 280, Height: 280}
	im.Stride = im.Width
	im.Data = inspection.NewBuffer(nil, pixels.Bytes)
	return inspection.Frame{Recipe: l.recipe, CameraSerial: l.serial, Image: im}
}

func (l *ringLine) want(mm float64, reason inspection.Reason) inspection.ResultID {
	l.T.Helper()
	answer := l.Judge(l.cam, l.frame(mm)).Answer
	if j := answer.Judgement; j.Reason != reason || (j.Verdict == inspection.Pass) != (reason == "") {
		l.T.Errorf("%g mm at %s: got %v %s (%s), want the reason %q", mm, l.name, j.Verdict, j.Reason, j.Detail, reason)
	}
	return answer.ID
}

// confirm tries to validate the camera's scale with a ring of known diameter. It sends an image of the ring, runs
// `assay stations confirm`, and returns the command's output.
func (l *ringLine) confirm(mm float64) string {
	l.T.Helper()
	id := l.want(mm, inspection.ReasonUnconfirmed)
	l.WaitImageKept(id)
	stdout, stderr, _ := l.Assay("stations", "confirm", string(id), "--true", fmt.Sprint("rim=", mm))
	return stdout + stderr
}

func TestATypedScaleHoldsForOneOfTwoLines(t *testing.T) {
	t.Parallel()
	link := pgtest.NewLink(t, pgtest.Database(t))
	db := link.Database
	a := testutil.NewNode(t)
	a.WriteRecipe("ring.yaml", typedScaleRecipe)
	first := newRingLine(joinCluster(a, "a", db).Start(), "line-1")
	twin := newRingLine(joinCluster(testutil.NewNode(t), "b", db, a).Start(), "line-2")
	frames := []inspection.Frame{first.frame(24), twin.frame(24)}
	tickets := []*camera.Ticket{first.Send(first.cam, frames[0]), twin.Send(twin.cam, frames[1])}
	firstWon := first.WaitAnswer(tickets[0]).Answer.Judgement.Verdict == inspection.Pass
	if twinWon := twin.WaitAnswer(tickets[1]).Answer.Judgement.Verdict == inspection.Pass; twinWon == firstWon {
		t.Fatalf("both cameras passed their part: %t; want that exactly one does", twinWon)
	}
	if !firstWon {
		first, twin = twin, first
	}

	twin.pxPerMM = 9.9
	twin.want(24.35, inspection.ReasonUnconfirmed)
	twin.want(25, inspection.ReasonUnconfirmed)
	testutil.WantText(t, twin.confirm(24.14), "may be off by 0.03 at most")
	testutil.WantText(t, twin.MustAssay("stations", "bindings", twin.name+"/aoi"), "other_camera", "diameter mm")
	twin.pxPerMM = 10
	testutil.WantText(t, twin.confirm(24.3), "does not pass")
	testutil.WantText(t, twin.confirm(24.1), "known_part")
	testutil.WantText(t, twin.MustAssay("audit"), "binding.change")
	twin.want(24, "")
	twin.want(24.35, inspection.ReasonDefect)
	first.want(24, "")

	edit := filepath.Join(t.TempDir(), "ring.yaml")
	testutil.WriteFile(t, edit, strings.Replace(typedScaleRecipe, "px_per_mm: 10", "px_per_mm: 9.9", 1))
	_, refusal, _ := twin.Assay("recipes", "apply", edit, "--base", "1", "--reason", "it fits the twin")
	testutil.WantText(t, refusal, "would pass no part at line-1/aoi/top, line-2/aoi/top", "--override")

	// twin's camera has been confirmed with a part of known size. That confirmation must survive moving the camera to
	// the other node, and then a database outage.
	testutil.CloseCamera(t, twin.cam)
	twin.Stop()
	waitMembers(t, first.Node)
	twin = newRingLine(first.Node, twin.name)
	third := newRingLine(first.Node, "line-3")
	for _, outage := range []bool{false, true} {
		link.Cut(outage)
		twin.want(24, "")
		third.want(24, inspection.ReasonUnconfirmed)
	}
	link.Cut(false)

	_, err := store.Accept(t.Context(), store.Config{Dir: a.DataPath(), Shared: db}, true)
	testutil.NoError(t, err)
	for _, l := range []*ringLine{first, twin} {
		testutil.WaitFor(t, "the restore of the database ends the binding", func() bool {
			return l.Judge(l.cam, l.frame(24)).Answer.Judgement.Reason == inspection.ReasonUnconfirmed
		})
	}
}

func TestAfterARestoreAnOversizePartDoesNotPass(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("ring.yaml", typedScaleRecipe)
	old := newRingLine(n.Start(), "line-1")
	before := old.want(24, "")
	testutil.CloseCamera(t, old.cam)
	n.Stop()
	file := filepath.Join(t.TempDir(), "backup.tar.zst")
	testutil.NoError(t, backup.WriteFile(t.Context(), n.DataPath(), file, false))
	spare := testutil.NewNode(t)
	spare.Config.Node.DataDir = testutil.ShortTempDir(t)
	_, err := backup.Restore(t.Context(), file, spare.DataPath(), true)
	testutil.NoError(t, err)

	l := newRingLine(spare.Start(), "line-1")
	status, _, _ := l.Assay("status")
	testutil.WantText(t, status, "across at line-1/aoi/top", "moved or calibrated")
	l.pxPerMM = 9.9 // Simulate a camera that was moved after the backup, which changes its scale.
	l.want(24.35, inspection.ReasonUnconfirmed)
	_, refusal, _ := l.Assay("stations", "confirm", string(before), "--true", "rim=24")
	testutil.WantText(t, refusal, "older than the restore")
	testutil.WantText(t, l.confirm(24.14), "may be off by")
	l.pxPerMM = 10
	testutil.WantText(t, l.confirm(24.1), "known_part")
	l.want(24, "")
}

// The camera of line 2 stands 1 % further away, so it reads a ring of 24.3 mm as 24.06 mm.
func TestAConstantHoldsWhereItWasMeasured(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	n.WriteRecipe("ring.yaml", typedScaleRecipe)
	first := newRingLine(n.Start(), "line-1")
	twin := newRingLine(n, "line-2")
	twin.pxPerMM = 9.9
	folder := newRingLine(n, "samples")
	run := func(name string, edits ...string) {
		edits = append(edits, "name: ring", "name: "+name)
		n.WriteRecipe(name+".yaml", strings.NewReplacer(edits...).Replace(typedScaleRecipe))
		n.WaitRecipeReady(name)
		for _, l := range []*ringLine{first, twin, folder} {
			l.recipe = name
		}
	}
	first.want(24, "")

	run("successor", "px_per_mm", "replaces: ring\npx_per_mm")
	twin.want(24.3, inspection.ReasonUnconfirmed)
	first.want(24, "")

	run("pixels", "unit: mm, nominal: 24, tolerance: 0.15", "unit: px, nominal: 240, tolerance: 1.5",
		"max_deviation: 0.1", "max_deviation: 1")
	first.want(24, "")
	id := twin.want(24.3, inspection.ReasonUnconfirmed)
	n.WaitImageKept(id)
	_, refusal, _ := n.Assay("stations", "confirm", string(id), "--true", "rim=243")
	testutil.WantText(t, refusal, "may be off by 0.3 at most")

	run("from-file", "{gauge: {", "{origin: file, gauge: {masters: [{size: 24, reading: 240}], ")
	twin.want(24.3, inspection.ReasonUnconfirmed)
	folder.want(24, "")
	// The second known part is needed because the camera was replaced.
	for _, first.serial = range []string{"111", "222"} {
		testutil.WantText(t, first.confirm(24.1), "known_part")
		first.want(24, "")
	}
}
