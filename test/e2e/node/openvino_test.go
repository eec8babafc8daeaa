package node_test

import (
	"testing"

	"github.com/assay-vision/assay/inference/runtimes"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/config"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/internal/testutil/testenv"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// The node must pass the golden set in OpenVINO, count it as its CPU, and record the graph with each result.
func TestOpenVINOJudgesOnTheCPUAndTheRecordSaysSo(t *testing.T) {
	testenv.Need(t, testenv.LacksOpenVINO())
	t.Setenv(runtimes.OpenVINOEnv, testenv.OpenVINO())
	graph, manifest := shippedModel(t)
	n := startWithModel(t, newRepository(t, "pcb-pair", graph, manifest), "pcb-pair", func(c *config.Config) {
		c.Models.Providers = []string{"openvino:CPU"}
	})
	n.WaitReady()
	o := n.Judge(n.NewCamera("cam-1"), n.BadBoard(inspection.FormatPNG))
	if o.Verdict != inspection.Fail || o.Source != inspection.SourceModel {
		t.Fatalf("a bad board: got %v from %v, want FAIL from the model", o.Verdict, o.Source)
	}
	if j := n.Result(o.Answer.ID).Judgements[0]; j.Device != "cpu" || j.Variant != "default@openvino" {
		t.Errorf("the record names %q on %q, want default@openvino on the CPU", j.Variant, j.Device)
	}
	status, err := assayv1.NewNodeServiceClient(n.Conn()).GetStatus(n.Context(), &assayv1.GetStatusRequest{})
	testutil.NoError(t, err)
	if d := status.GetDevices(); len(d) != 1 || !d[0].GetOpenvino() {
		t.Errorf("the devices are %v, want only the CPU, with OpenVINO", d)
	}
}
