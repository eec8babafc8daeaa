package node_test

import (
	"errors"
	"fmt"
	"image"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/recipe"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func lampRecipe(tool string) string {
	return fmt.Sprintf(`name: lamp
budget: %v
image: {size: [80, 40]}
regions: [{name: led, tool: lit, box: [40, 0, 80, 40]}]
tools: {lit: {%s}}
`, testutil.LongBudget, tool)
}

// lampFrame returns a frame whose left half is black, and whose right half has the given grey value.
func lampFrame(serial string, grey byte) inspection.Frame {
	im := image.NewGray(image.Rect(0, 0, 80, 40))
	for i := range im.Pix {
		if i%80 >= 40 {
			im.Pix[i] = grey
		}
	}
	return inspection.Frame{Recipe: "lamp", Serial: serial, Image: codetest.Raw(im)}
}

func TestValuesReachRecordExportAndMessage(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t).Start()
	file := testutil.TempFile(t, "lamp.yaml", lampRecipe("brightness: {min: 100, max: 200}"))
	n.MustAssay("recipes", "apply", file, "--reason", "new")
	n.WaitRecipeReady("lamp")
	cam := n.NewCamera("cam-1")
	for grey, fault := range map[byte]string{0: "below_limit", 100: "", 201: "above_limit"} {
		serial := fmt.Sprint("L", grey)
		o := n.Judge(cam, lampFrame(serial, grey))
		if (o.Verdict == inspection.Pass) != (fault == "") {
			t.Errorf("grey value %d: got %v, want the fault %q", grey, o.Verdict, fault)
		}
		shown := n.MustAssay("results", string(o.Answer.ID))
		testutil.WantText(t, shown, fmt.Sprintf("brightness %d (100 to 200)", grey))

		table := n.MustAssay("export", "values", "--serial", serial, "--out", "-")
		testutil.WantText(t, table, fmt.Sprintf(",led,lit,brightness,%d,,100,200,,%s,,false,,,\n", grey, fault))

		var resp assayv1.GetPartResponse
		n.MustCall("GET", "/v1/parts/"+string(o.Answer.ID)+"?details=true", "", &resp)
		values := resp.GetPart().GetDetails().GetValues()
		if len(values) != 1 || values[0].GetValue().Number == nil || values[0].GetValue().GetNumber() != float64(grey) {
			t.Errorf("grey value %d: the part's message has %v", grey, values)
		}
	}
}

// Frames are normally decoded in greyscale if the recipe has no model. A colour tool forces colour decoding, so the
// gauge and count tools in the same recipe must cope with colour pixels.
func TestColourGaugeAndCountShareAFrame(t *testing.T) {
	t.Parallel()
	n := testutil.NewNode(t)
	text := fmt.Sprintf(`name: cap
budget: %v
image: {size: [80, 40]}
px_per_mm: 10
regions:
  - {name: paint, tool: red, box: [30, 10, 40, 30]}
  - {name: across, tool: wide, box: [5, 5, 75, 35]}
  - {name: all, tool: one, box: [0, 0, 80, 40]}
tools:
  red: {colour: {lab: [39.1, 55.9, 37.6], max_delta_e: 1}}
  wide: {gauge: {measure: width, object: bright, unit: mm, nominal: 3, tolerance: 0.01, max_deviation: 0.1,
                 caliper: {pick: strongest}, grey_outside: [0, 255]}}
  one: {count: {object: bright, min: 1, min_area_px: 1200, max_area_px: 1200}}
`, testutil.LongBudget)
	n.WriteRecipe("cap.yaml", text)
	n.Start().WaitRecipeReady("cap")
	cam := n.NewCamera("cam-1")
	row := slices.Concat(make([]byte, 3*20), slices.Repeat([]byte{178, 34, 34}, 30), make([]byte, 3*30))
	for format, want := range map[inspection.PixelFormat]string{
		inspection.RGB8: "[PASS PASS PASS]",
		inspection.BGR8: "[FAIL PASS PASS]",
	} {
		im := inspection.Image{Format: inspection.FormatRaw, PixelFormat: format, Width: 80, Height: 40, Stride: 240}
		pixels := slices.Repeat(row, 40)
		pixels[0] = byte(format) % 2 // Vary one byte, so that the node does not see a repeated image.
		im.Data = inspection.NewBuffer(nil, pixels)
		r := n.Result(n.Judge(cam, inspection.Frame{Recipe: "cap", Image: im}).Answer.ID)
		var got []inspection.Verdict
		for _, g := range r.MeasuredRegions() {
			got = append(got, g.Verdict)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%v: got %v (%s), want %s", format, got, r.Primary().Detail, want)
		}
	}

	// The recipe's count tool has no brightness limit, so it could mistake an empty pocket for an object. In a recipe
	// file, this only causes a warning. But "recipes apply" must refuse such a recipe unless --override is given.
	const risk = "tool one: its automatic threshold can count an empty pocket"
	status := func() string {
		stdout, _, _ := n.Assay("status")
		return stdout
	}
	edit := func(key string) string {
		return testutil.TempFile(t, "cap.yaml", strings.Replace(text, "min: 1,", "min: 1, "+key+",", 1))
	}
	testutil.WantText(t, status(), risk)
	_, refusal, _ := n.Assay("recipes", "apply", edit("max: 1"), "--base=1", "--reason", "only one")
	testutil.WantText(t, refusal, "kept as draft", risk, "--override")
	for i, key := range []string{"grey: [50, 100]", "threshold: 40"} {
		n.MustAssay("recipes", "apply", edit(key), fmt.Sprint("--base=", i+1), "--reason", "safe")
		if got := status(); strings.Contains(got, risk) {
			t.Errorf("with %s, the status still warns:\n%s", key, got)
		}
	}
	n.MustAssay("recipes", "restore", "cap", "--to", "1", "--reason", "a rollback is never held up")
	testutil.WantText(t, status(), risk)
}

// laterKind stands for an inspection tool added by a future version of Assay. It is registered only in the test
// process, so a node in a child process behaves like an older version that lacks the tool.
type laterKind struct {
	Later bool `yaml:"later"`
}

func init() {
	parse := func(recipe.Settings) inspection.Tool { return inspection.Tool{Checker: laterKind{}} }
	recipe.RegisterTool(recipe.ToolKind{Name: "later", Keys: laterKind{}, Parse: parse})
}

func (laterKind) Load(inspection.NetworkRuntime) error { return nil }
func (laterKind) Run(inspection.Crop) (any, error)     { return nil, nil }
func (laterKind) Judge(inspection.Observation) inspection.ToolResult {
	return inspection.ToolResult{Values: []inspection.Value{{Name: "state", Text: "on"}}}
}

func TestNodeWithoutAKindJudgesNoneOfItsFrames(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := testutil.NewNode(t, func(c *config.Config) { c.Inference.Threads = 1 })
	a.WriteRecipe("lamp.yaml", lampRecipe("brightness: {min: 100}"))
	joinCluster(a, "a", db).Start().WaitRecipeReady("lamp")
	old := joinCluster(testutil.NewChildNode(t), "old", db, a).Start()
	old.WaitRecipeReady("lamp")
	waitMembers(t, a, "old")
	atOld := old.NewCamera("cam-2", func(c *camera.StreamConfig) {
		c.Station = "cell"
		c.DialOptions = append(c.DialOptions, reachOnly(old))
	})
	if o := old.Judge(atOld, lampFrame("before", 150)); o.Verdict != inspection.Pass {
		t.Fatalf("with a kind that it knows, the old node gives %v (%s)", o.Verdict, o.Reason)
	}

	body := fmt.Sprintf(`{"yaml": %q, "base": 1, "by": "Li", "reason": "new"}`, lampRecipe("later: true"))
	a.MustCall("POST", "/v1/recipes", body, &assayv1.ApplyRecipeResponse{})
	a.WaitRecipeReady("lamp")
	testutil.Eventually(t, "the old node says what it lacks", func() error {
		if status := old.Recipe("lamp").String(); !strings.Contains(status, "upgrade Assay") {
			return errors.New(status)
		}
		return nil
	})
	if o := old.Judge(atOld, lampFrame("after", 151)); o.Verdict == inspection.Pass {
		t.Errorf("the old node passes a part: %+v", o.Answer.Judgement)
	}
	// Let the camera reach only node a, so that it cannot fail over to the node `old` on a busy machine.
	cam := a.NewCamera("cam-1", func(c *camera.StreamConfig) { c.DialOptions = append(c.DialOptions, reachOnly(a)) })
	var tickets []*camera.Ticket
	for i := range 16 {
		tickets = append(tickets, a.Send(cam, lampFrame(fmt.Sprint("L", i), byte(i))))
	}
	for _, ticket := range tickets {
		if j := a.WaitAnswer(ticket).Answer.Judgement; j.Verdict != inspection.Pass || j.Node != "a" {
			t.Errorf("got %v (%s) from node %s, want PASS from a", j.Verdict, j.Detail, j.Node)
		}
	}
}
