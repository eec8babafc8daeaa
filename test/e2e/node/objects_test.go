package node_test

import (
	"fmt"
	"image"
	"image/color"
	"image/draw"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/store/pgtest"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// looseRecipe checks each grey square on a dark belt for white glare. An empty belt passes.
var looseRecipe = fmt.Sprintf(`name: loose
budget: %v
fallback: REVIEW
image: {size: [1600, 1000]}
keep: {pass: all}
plc_values: [{region: part, value: failed_objects}]
tools:
  find: {count: {find_only: true, object: bright, min_area_px: 100}}
  surface: {model: glare, classes: {anomaly: {reject_at: 0.9}}}
regions:
  - {name: belt, tool: find, box: [0, 0, 1600, 1000]}
  - {name: part, tool: surface, each: {of: belt, min: 0, max: 200, size_px: 64}}
`, testutil.LongBudget)

// withLooseRecipe gives a node looseRecipe and its model, whose anomaly map is the image's brightness.
func withLooseRecipe(n *testutil.Node) *testutil.Node {
	g := &onnxtest.Graph{}
	g.Anomalib(g.Input("image", "float32", -1, 3, 256, 256), 256)
	dir := filepath.Join(n.Config.Models.Dir, "glare", "1")
	testutil.WriteFile(n.T, filepath.Join(dir, "model.onnx"), g.File(n.T))
	testutil.WriteFile(n.T, filepath.Join(dir, "model.yaml"), `task: anomaly
inputs: [{name: image, layout: NCHW, width: 256, height: 256, color: rgb, resize: stretch, scale: 0.00392}]
output: {decoder: anomaly, tensors: {map: anomaly_map, score: pred_score}, region_at: 0.9}
labels: [anomaly]
batch_sizes: [1, 2]
`)
	n.WriteRecipe("loose.yaml", looseRecipe)
	return n
}

// looseBelt returns an image with the given number of squares of 14 px, in rows of 40. The squares whose numbers are
// listed, from 1, have glare.
func looseBelt(background uint8, squares int, glaring ...int) *image.Gray {
	im := image.NewGray(image.Rect(0, 0, 1600, 1000))
	fill := func(r image.Rectangle, grey uint8) {
		draw.Draw(im, r, image.NewUniform(color.Gray{Y: grey}), image.Point{}, draw.Src)
	}
	square := func(i int) image.Rectangle { return image.Rect(30, 30, 44, 44).Add(image.Pt(i%40, i/40).Mul(38)) }
	fill(im.Rect, background)
	for i := range squares {
		fill(square(i), 160)
	}
	for _, number := range glaring {
		fill(square(number-1).Inset(4), 255)
	}
	return im
}

func looseFrame(im *image.Gray) inspection.Frame {
	return inspection.Frame{Recipe: "loose", Image: codetest.Raw(im)}
}

// wantGlareOnSecondOfThree checks the judgement of looseBelt(40, 3, 2).
func wantGlareOnSecondOfThree(t *testing.T, j inspection.Judgement) {
	t.Helper()
	if j.Verdict != inspection.Fail || len(j.Called()) != 1 || len(j.Regions[1].Objects) != 3 {
		t.Fatalf("got %v (%s) with %+v, want one defect among three objects", j.Verdict, j.Detail, j.Regions)
	}
	d, o := j.Called()[0], j.Regions[1].Objects[1]
	glare := inspection.Box{X1: 72, Y1: 34, X2: 78, Y2: 40}
	if d.Region != "part" || d.Object != 2 || d.Box.Overlap(glare) < 0.5 || o.Verdict != inspection.Fail {
		t.Errorf("got %+v on %+v, want the glare at %v on object 2", d, o, glare)
	}
	if j.Heatmap == nil || j.Heatmap.Area.Overlap(o.Box) == 0 || j.Heatmap.Area.W() > 70 {
		t.Errorf("got the heatmap %+v, want that of the failed object", j.Heatmap.WithoutPNG())
	}
}

func TestNoObjectPassesUnchecked(t *testing.T) {
	t.Parallel()
	n := withLooseRecipe(testutil.NewNode(t)).Start().WaitReady()
	cam := n.NewCamera("cam-1")
	for name, c := range map[string]struct {
		image  *image.Gray
		passes bool
	}{
		"an empty belt": {looseBelt(40, 0), true},
		"good parts":    {looseBelt(40, 5), true},
		"black":         {looseBelt(0, 0), false},
		"white":         {looseBelt(255, 0), false},
		"1,000 specks":  {looseBelt(40, 1000), false},
	} {
		before := n.MetricSum("assay_batch_size_sum")
		o := n.Judge(cam, looseFrame(c.image))
		if (o.Verdict == inspection.Pass) != c.passes {
			t.Errorf("%s: got %v (%s)", name, o.Verdict, o.Answer.Judgement.Detail)
		}
		// Decoding and counting are one sample each, so no crop was cut and no memory was taken for one.
		if samples := n.MetricSum("assay_batch_size_sum") - before; !c.passes && samples > 2 {
			t.Errorf("%s: %d samples were queued", name, samples)
		}
	}

	// Only the last of 200 objects is bad, and each frame has a longer budget than the one before. On a machine of any
	// speed, some of these deadlines then end among the crops.
	f := looseFrame(looseBelt(40, 200, 200))
	late := 0
	for f.Budget = 5 * time.Millisecond; ; f.Budget += f.Budget / 2 {
		o := testutil.WaitSettled(t, n.Send(cam, testutil.WithImage(f, testutil.ImageBytes(f))))[0]
		if o.Verdict == inspection.Pass {
			t.Fatalf("the frame has passed with a budget of %v", f.Budget)
		}
		if o.Verdict == inspection.Fail {
			break
		}
		if late++; f.Budget > testutil.LongBudget {
			t.Fatalf("got %v (%s), want FAIL", o.Verdict, o.Answer.Judgement.Detail)
		}
	}
	if late == 0 {
		t.Error("no frame has missed its deadline")
	}
}

func TestObjectsReachExportsReplaysAndTheGate(t *testing.T) {
	t.Parallel()
	n := withLooseRecipe(testutil.NewNode(t)).Start().WaitReady()
	o := n.Judge(n.NewCamera("cam-1"), looseFrame(looseBelt(40, 3, 2)))
	n.WaitImageKept(o.Answer.ID)
	recorded := n.Result(o.Answer.ID).Primary()
	wantGlareOnSecondOfThree(t, recorded)
	testutil.WantText(t, n.MustAssay("results", string(o.Answer.ID)), "object 3", "anomaly at 68,30 to 82,44")
	testutil.WantText(t, n.MustAssay("export", "values", "--out", "-"),
		",part,surface,objects,3,", ",part,surface,failed_objects,1,", ",part,surface,objects_anomaly,1,")
	testutil.WantText(t, n.MustAssay("export", "defects", "--format", "ndjson", "--out", "-"), `"object":2`)

	_, images := replayOn(n, `{"recipe": "loose", "filter": {}, "by": "eve"}`)
	if again := proto.ToJudgement(images[0].GetDraft()); !reflect.DeepEqual(again.Regions, recorded.Regions) {
		t.Errorf("the replay gave %+v, want %+v", again.Regions, recorded.Regions)
	}

	// A finder that takes the parts for dust would pass them unseen, so the gate must stop it.
	folder := t.TempDir()
	bad := testutil.Mono8ToPNG(t, codetest.Raw(looseBelt(40, 4, 1)))
	testutil.WriteFile(t, filepath.Join(folder, "defect", "a.png"), bad)
	n.MustAssay("collection", "add", "loose", folder)
	blind := &assayv1.ApplyRecipeRequest{
		Yaml: strings.Replace(looseRecipe, "area_px: 100", "area_px: 5000", 1),
		Base: 1,
	}
	body, err := protojson.Marshal(
		&assayv1.SaveDraftRequest{Recipes: []*assayv1.ApplyRecipeRequest{blind}, By: "eve", Reason: "less dust"})
	testutil.NoError(t, err)
	var saved assayv1.SaveDraftResponse
	n.MustCall(http.MethodPost, "/v1/drafts", string(body), &saved)
	stdout, stderr, _ := n.Assay("recipes", "release", saved.GetDraft().GetId(), "--reason", "less dust")
	testutil.WantText(t, stdout+stderr, "would pass 1 confirmed defect")

	other := testutil.NewNode(t).Start()
	imported := importProduct(other, exportProduct(n, "loose"))
	other.MustAssay("recipes", "release", imported.Draft, "--reason", "imported")
	other.WaitRecipeReady("loose")
	f := looseFrame(looseBelt(40, 3, 2))
	f.Simulated = true // A camera's frames would need a known part first, because the finder has grey levels.
	wantGlareOnSecondOfThree(t, other.Result(other.Judge(other.NewCamera("cam-1"), f).Answer.ID).Primary())
}

func TestAPeerChecksTheObjectsOfAForwardedFrame(t *testing.T) {
	t.Parallel()
	db := pgtest.Database(t)
	a := withLooseRecipe(joinCluster(testutil.NewNode(t), "a", db))
	a.Config.Inference.Threads = 1
	a.Start().WaitReady()
	b := joinCluster(testutil.NewNode(t), "b", db, a)
	b.Config.Recipes.Dir = ""
	b.Config.Models.Dir = a.Config.Models.Dir
	b.Start().WaitRecipeReady("loose")
	waitMembers(t, a, "b")
	cam := a.NewCamera("cam-1", func(c *camera.StreamConfig) { c.DialOptions = append(c.DialOptions, reachOnly(a)) })
	f := looseFrame(looseBelt(40, 3, 2))
	forwarded := sendUntilForwarded(t, a, cam, f, testutil.ImageBytes(f))
	wantGlareOnSecondOfThree(t, forwarded.Primary())
}
