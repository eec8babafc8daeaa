package node_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// startWithYOLO starts a node with a fake YOLO model that detects bright pixels. The model's int8 variant is
// deliberately quantised so coarsely that all scores become 0. The model is also available through the Open Inference
// Protocol. The text `golden` is appended to the manifest, and may refer to spot.png.
func startWithYOLO(t *testing.T, golden string) *testutil.Node {
	t.Helper()
	const manifest = `task: detect
inputs: [{name: images, layout: NCHW, width: 64, height: 64, color: rgb, resize: stretch, scale: 0.0039}]
output: {decoder: yolov8, tensors: {output: output0}}
nms: {iou: 0.45}
labels: [scratch]
variants: [{name: int8, file: model.int8.onnx}]
`
	dir := newRepository(t, "tiny", onnxtest.YOLO(0).File(t), []byte(manifest+golden))
	variants, err := filepath.Glob(filepath.Join(dir, "tiny", "*"))
	if err == nil {
		err = os.WriteFile(filepath.Join(variants[0], "model.int8.onnx"), onnxtest.YOLO(2.86).File(t), 0o600)
	}
	testutil.NoError(t, err)
	testutil.WriteFile(t, filepath.Join(variants[0], "spot.png"), string(testutil.ImageBytes(darkFrame(t, true))))
	n := testutil.NewNode(t, func(c *config.Config) {
		c.Models.Dir = dir
		c.Models.Serve = []string{"tiny"}
		c.Inference.Measure = time.Second
	})
	n.WriteRecipe("tiny.yaml", "name: tiny\nmodel: tiny\nbudget: 60s\nclasses: {scratch: {reject_at: 0.5}}\n")
	n.Start().WaitReady()
	return n
}

func TestStatusWarnsUntilAModelHasCalledAConfirmedDefect(t *testing.T) {
	t.Parallel()
	const never = "has never called a known defect"
	n := startWithYOLO(t, "")
	o := n.Judge(n.NewCamera("cam"), darkFrame(t, true))
	if o.Verdict != inspection.Fail {
		t.Fatalf("got %v, want FAIL by the float graph", o.Verdict)
	}
	if got := n.Status().GetWarnings(); !testutil.AnyContains(got, "model tiny@", never) {
		t.Errorf("got %q before anybody has confirmed the call, want a warning", got)
	}
	_, err := n.Results().RecordDispositions(n.Context(), &assayv1.RecordDispositionsRequest{
		Id:           string(o.Frame.Key.ID()),
		Operator:     "Wang",
		Dispositions: []*assayv1.NewDisposition{{Id: "1", Kind: assayv1.DispositionKind_DISPOSITION_KIND_JUDGED_BAD}},
	})
	if err != nil {
		t.Fatal(err)
	}
	testutil.Eventually(t, "the warning ends after an operator's bad", func() error {
		if got := n.Status().GetWarnings(); testutil.AnyContains(got, never) {
			return fmt.Errorf("got %q", got)
		}
		return nil
	})
}

func TestCoarselyQuantizedVariantIsNotUsed(t *testing.T) {
	t.Parallel()
	const golden = "golden: {images: [{image: spot.png, expect: [{class: scratch, score: 0.99, box: [54, 27, 74, 37]}]}]}"
	got := startWithYOLO(t, golden).Status().GetWarnings()
	if !testutil.AnyContains(got, "graph int8 is not used", "steps of 2.86") {
		t.Errorf("got %q, want the variant named with its step", got)
	}
}

func TestUltralyticsGetsClassNamesAndInputSize(t *testing.T) {
	t.Parallel()
	const want = `{"task": "detect", "names": {0: "scratch"}, "imgsz": [64, 64], "channels": 3, "stride": 32, ` +
		`"batch": 1, "end2end": False}`
	n := startWithYOLO(t, "")
	var config *inferencepb.ModelConfigResponse
	testutil.Eventually(t, "the model is served", func() (err error) {
		request := &inferencepb.ModelConfigRequest{Name: "tiny"}
		config, err = inferencepb.NewGRPCInferenceServiceClient(n.Conn()).ModelConfig(t.Context(), request)
		return err
	})
	if got := config.GetConfig().GetParameters()["metadata"].GetStringValue(); got != want {
		t.Errorf("gRPC: got %s, want %s", got, want)
	}
	code, body := n.Get("/v2/models/tiny/config")
	rest := `"parameters":{"metadata":{"string_value":"` + strings.ReplaceAll(want, `"`, `\"`) + `"}}`
	if code != http.StatusOK || !strings.Contains(body, rest) {
		t.Errorf("REST: got %d, %s; want %s", code, body, rest)
	}
}
