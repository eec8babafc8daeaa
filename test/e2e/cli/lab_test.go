package cli_test

import (
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/modeltest"
)

// The MES demo itself verifies that its results reach each external system. RabbitMQ is left out, because it starts too
// slowly for this test.
func TestLabMESReachesEverySystem(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"DEMO_SECONDS=0", "ASSAY_RABBITMQ=", "ASSAYD_MODELS__DIR=" + modeltest.Dir(t)}, "mes")
	testutil.WantText(t, out, "IPC-CFX is left out", "FailedBoard=2", "0x0001", "MQTT (mosquitto)", "CSV files",
		"10 passed, 5 failed, 1 repair, alarm raised and cleared")
}

// Three nodes inspect the frames of one camera. The demo kills the node that the camera is connected to, and no frame
// may be lost.
func TestLabClusterLosesNoFrame(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"ASSAYD_MODELS__DIR=" + blindModels(t)}, "cluster", "--boards", "24", "--stay", "0")
	testutil.WantText(t, out, "/#system/nodes", "SIGKILL", "Of 24 frames", "the same 24 results on each node",
		"lost 0  twice 0  PASS without a model 0")
}

// runLab runs a demo of assay-lab, which must succeed, and returns its output.
func runLab(t *testing.T, env []string, args ...string) string {
	t.Helper()
	cmd := testutil.Command(t, "assay-lab", args...)
	cmd.Env = append(cmd.Env, env...)
	return testutil.MustRun(t, cmd)
}
