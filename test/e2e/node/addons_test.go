package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/tools/code/codetest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic/parts"
	"github.com/assay-vision/assay/internal/teach/graph/graphtest"
	"github.com/assay-vision/assay/internal/testutil"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestAddonsReachAllNodes(t *testing.T) {
	t.Parallel()
	a, b := startPair(t)
	install := func(args ...string) string {
		out, refusal, _ := a.Assay(append([]string{"--addr", a.ControlAddr(), "models", "install"}, args...)...)
		return strings.TrimSpace(strings.TrimPrefix(out, "Installed") + refusal)
	}
	apply := func(model string) string {
		_, refusal, _ := a.Assay("recipes", "apply", "--reason", "new", testutil.TempFile(t, "pack.yaml", fmt.Sprintf(`
name: pack
budget: %v
image: {size: [400, 48]}
regions: [{name: print, tool: lot, box: [0, 0, 400, 48]}]
tools: {lot: {text: {expect: "LOT 4725", verify_signs: true, model: %s}}}
`, testutil.LongBudget, model)))
		return refusal
	}
	copiesAtB := func(file string) []string {
		found, _ := filepath.Glob(b.DataPath("models", "*", file))
		return found
	}
	graph := filepath.Join(os.Getenv("ASSAY_TEST_TEXT_MODEL"), "inference.onnx")
	backbone := testutil.TempFile(t, "backbone.onnx", string(graphtest.Backbone(t)))

	if code := a.Call(http.MethodPost, "/v1/addons", "", nil); code != http.StatusForbidden {
		t.Errorf("a local caller gets %d, want 403", code)
	}
	testutil.WantText(t, install("text"), "no text model")
	testutil.WantText(t, install("text", backbone), "no text model")
	testutil.WantText(t, install("backbone", graph), "not DINOv2-small")
	testutil.WantText(t, apply("text-000000000000"), "is not installed")

	id := install("text", graph)
	copies := copiesAtB("inference.onnx")
	if again := install("text", graph); len(copies) != 1 || again != id {
		t.Fatalf("got %q, then %q, and the copies %v at b; want one ID and one copy", id, again, copies)
	}
	apply(id)
	b.WaitRecipeReady("pack")

	// Restart node b without two add-ons: its text model is damaged, and the backbone was installed while b was down.
	// Stop node a first, so that b cannot download them.
	b.Stop()
	testutil.NoError(t, os.Truncate(copies[0], 100))
	backboneID := install("backbone", backbone)
	a.Stop()
	b.Start()
	testutil.Eventually(t, "b says that it lacks the text model", func() error {
		if warnings := b.Status().GetWarnings(); !testutil.AnyContains(warnings, id+" is not on this node") {
			return fmt.Errorf("%q", warnings)
		}
		return nil
	})
	if b.Recipe("pack").GetReady() {
		t.Error("b judges without its model")
	}
	a.Start()
	b.WaitRecipeReady("pack")
	testutil.Eventually(t, "b has the backbone", func() error {
		if len(copiesAtB("dinov2-small.onnx")) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	cam := b.NewCamera("top")
	for line, want := range map[string]inspection.Verdict{"LOT 4725": inspection.Pass, "LOT 4726": inspection.Fail} {
		im, err := parts.Print(line, 400, 48)
		testutil.NoError(t, err)
		f := inspection.Frame{Recipe: "pack", Image: codetest.Raw(im)}
		if j := b.Judge(cam, f).Answer.Judgement; j.Verdict != want {
			t.Errorf("%q: got %v (%s), want %v", line, j.Verdict, j.Detail, want)
		}
	}
	list := &assayv1.ListAddonsResponse{}
	b.MustCall(http.MethodGet, "/v1/addons", "", list)
	if got := list.GetAddons(); len(got) != 2 || !strings.HasSuffix(backboneID, got[0].GetId()) {
		t.Errorf("b lists %v, want %s and %s", got, backboneID, id)
	}
	testutil.WantText(t, b.MustAssay("audit"), "model.install", id)
}
