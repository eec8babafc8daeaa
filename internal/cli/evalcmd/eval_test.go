package evalcmd

import (
	"bytes"
	"context"
	"encoding/json"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/cli"
	"github.com/assay-vision/assay/internal/cli/clitest"
	"github.com/assay-vision/assay/internal/teach/eval"
	"github.com/assay-vision/assay/internal/teach/layout"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestCheckClassesReconcilesSetAndModel(t *testing.T) {
	set := eval.Set{
		Task:    eval.Detect,
		Classes: []string{"my-project", "scratch"},
		Truths:  []eval.Truth{{Class: "scratch"}},
	}
	run := &evalRun{set: set}
	err := run.checkClasses([]string{"dent", "scratch"})
	if err != nil || !slices.Equal(run.set.Classes, []string{"scratch", "dent"}) || len(run.set.Notes) != 1 {
		t.Errorf("got classes %q, notes %q, %v; want scratch and dent, and a word of my-project",
			run.set.Classes, run.set.Notes, err)
	}
	run = &evalRun{set: set}
	if err := run.checkClasses([]string{"dent"}); err == nil || !strings.Contains(err.Error(), `class "scratch"`) {
		t.Errorf("a class that the model cannot call: got %v", err)
	}
}

// fakeResults serves results as a node does: GetResult includes heatmaps, and ListResults does not.
type fakeResults struct {
	assayv1.ResultServiceClient
	results []*assayv1.Result
}

func (f fakeResults) ListResults(
	context.Context,
	*assayv1.ListResultsRequest,
	...grpc.CallOption,
) (*assayv1.ListResultsResponse, error) {
	var resp assayv1.ListResultsResponse
	for _, r := range f.results {
		j := r.GetJudgements()[0]
		resp.Results = append(resp.Results, &assayv1.Result{
			Id:  r.GetId(),
			Key: r.GetKey(),
			Judgements: []*assayv1.Judgement{{
				Source:  j.GetSource(),
				Verdict: j.GetVerdict(),
				Defects: j.GetDefects(),
				Model:   j.GetModel(),
				Recipe:  j.GetRecipe(),
			}},
		})
	}
	return &resp, nil
}

func (f fakeResults) GetResult(
	_ context.Context,
	req *assayv1.GetResultRequest,
	_ ...grpc.CallOption,
) (*assayv1.GetResultResponse, error) {
	for _, r := range f.results {
		if r.GetId() == req.GetId() {
			return &assayv1.GetResultResponse{Result: r}, nil
		}
	}
	return nil, os.ErrNotExist
}

// anomalyFixture returns a data set of two 8x8 images, and the results that a perfect model would give. One image is
// good. In the other, the whole right half is defective.
func anomalyFixture(t *testing.T) (eval.Set, *recordedSet) {
	t.Helper()
	dir := t.TempDir()
	right := func(x, _ int) uint8 { return uint8(x / 4 * 255) }
	black := func(int, int) uint8 { return 0 }
	for name, data := range map[string][]byte{
		"good/1.png":     clitest.GrayPNG(t, 8, 8, black),
		"bad/1.png":      clitest.GrayPNG(t, 8, 8, black),
		"bad/1_mask.png": clitest.GrayPNG(t, 8, 8, right),
	} {
		name = filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(name), 0o750); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	set, err := eval.Read(layout.Disk{}, dir, "", "")
	if err != nil {
		t.Fatal(err)
	}
	rec := &recordedSet{sent: map[uint64]int{}}
	var results []*assayv1.Result
	for i, im := range set.Images {
		j := &assayv1.Judgement{
			Source:  assayv1.Source_SOURCE_MODEL,
			Verdict: assayv1.Verdict_VERDICT_PASS,
			Model:   &assayv1.ModelRef{Name: "m", Version: "2", Digest: "d"},
			Recipe:  &assayv1.RecipeRef{Name: "r", Revision: 3, Digest: "e"},
			Heatmap: &assayv1.Heatmap{Png: clitest.GrayPNG(t, 8, 8, black), Area: &assayv1.Box{X2: 8, Y2: 8}, High: 1},
		}
		if im.Class == "bad" {
			j.Verdict = assayv1.Verdict_VERDICT_FAIL
			j.Defects = []*assayv1.Defect{{Score: 0.2}, {Score: 0.7}}
			j.Heatmap.Png = clitest.GrayPNG(t, 8, 8, right)
		}
		rec.sent[uint64(i+1)] = i
		results = append(
			results,
			&assayv1.Result{
				Id:         im.File,
				Key:        &assayv1.FrameKey{Seq: uint64(i + 1)},
				Judgements: []*assayv1.Judgement{j},
			},
		)
	}
	rec.client = fakeResults{results: results}
	return set, rec
}

func TestEvalAnomalyReadsHeatmaps(t *testing.T) {
	set, rec := anomalyFixture(t)
	var out bytes.Buffer
	a := &cli.App{Out: &out}
	run := &evalRun{set: set}
	f, err := evalAnomaly(t.Context(), a, rec, run, 0.01)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.print(a); err != nil {
		t.Fatal(err)
	}
	clitest.Contains(t, out.String(), "PIXEL AUROC", "8x8 px", "65536 steps")
	got, _ := json.Marshal(f.json())
	clitest.Contains(t, string(got), `"image_auroc":1`, `"pixel_auroc":1`, `"aupro":1`, `"defects":1`, `"levels":65536`)
	if run.model.GetVersion() != "2" || run.recipe.GetRevision() != 3 {
		t.Errorf("judged by %v and %v, want version 2 and revision 3", run.model, run.recipe)
	}
	var plot bytes.Buffer
	if err := f.plot(&plot, "m@2: "); err != nil {
		t.Fatal(err)
	}
	if _, err := png.Decode(&plot); err != nil {
		t.Error(err)
	}
}

func TestEvalRefusesTwoModelsInOneRun(t *testing.T) {
	set, rec := anomalyFixture(t)
	rec.client.(fakeResults).results[1].Judgements[0].Model = &assayv1.ModelRef{
		Name:    "m",
		Version: "3",
		Digest:  "other",
	}
	_, err := evalAnomaly(t.Context(), &cli.App{}, rec, &evalRun{set: set}, 0)
	if err == nil || !strings.Contains(err.Error(), "changed during the run") {
		t.Errorf("got %v", err)
	}
	rec.sent[9] = 0
	results := rec.client.(fakeResults).results
	results[1].Judgements[0].Model = results[0].Judgements[0].GetModel()
	_, err = evalAnomaly(t.Context(), &cli.App{}, rec, &evalRun{set: set}, 0)
	if err == nil || !strings.Contains(err.Error(), "3 frames were sent and 2") {
		t.Errorf("a result is missing: got %v", err)
	}
}

func TestTopCandidateTakesFirstOfEqualScores(t *testing.T) {
	j := &assayv1.Judgement{
		Defects: []*assayv1.Defect{{Class: "a", Score: 0.2}, {Class: "b", Score: 0.7}, {Class: "c", Score: 0.7}},
	}
	if got := topCandidate(j).GetClass(); got != "b" {
		t.Errorf("got %q, want b", got)
	}
	if got := topCandidate(nil).GetClass(); got != "" {
		t.Errorf("no candidate: got %q", got)
	}
}
