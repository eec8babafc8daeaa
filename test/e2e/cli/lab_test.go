package cli_test

import (
	"testing"

	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/models/modeltest"
)

// The demo checks each system itself. RabbitMQ is too slow to start here.
func TestLabMESReachesEverySystem(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"DEMO_SECONDS=0", "ASSAY_RABBITMQ=", "ASSAYD_MODELS__DIR=" + modeltest.Dir(t)}, "mes")
	testutil.WantText(t, out, "IPC-CFX is left out", "FailedBoard=2", "0x0001", "MQTT (mosquitto)", "CSV files",
		"12 passed, 3 failed, 1 repair, alarm raised and cleared")
}

func TestLabHermesDivertsBadBoards(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"DEMO_SECONDS=0", "ASSAYD_MODELS__DIR=" + modeltest.Dir(t)}, "hermes")
	testutil.WantText(t, out, "WAITING: board SN-3", "Good magazine:   SN-1, SN-3, SN-5, SN-2\n",
		"Reject magazine: SN-4, SN-6\n")
}

// Three nodes judge for one camera, and the one that holds its stream is killed.
func TestLabClusterLosesNoFrame(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"ASSAYD_MODELS__DIR=" + blindModels(t)}, "cluster", "--boards", "24", "--stay", "0")
	testutil.WantText(t, out, "SIGKILL", "slowest yes", "Of 24 frames", "the same 24 results on each node",
		"lost 0  twice 0  PASS without a model 0", "node-4 has fetched", "All 8 covers were judged without node-1")
}

// The demo checks each refusal, the interlock and the audit log itself.
func TestLabReleaseContainsAnEscape(t *testing.T) {
	t.Parallel()
	out := runLab(t, []string{"ASSAYD_MODELS__DIR=" + modeltest.Dir(t)}, "release", "--stay", "0")
	testutil.WantText(t, out, "The interlock refuses all 4 defective boards", "Every check of this demo has passed")
}

// runLab runs a demo of assay-lab, which must succeed, and returns its output.
func runLab(t *testing.T, env []string, args ...string) string {
	t.Helper()
	cmd := testutil.Command(t, "assay-lab", args...)
	cmd.Env = append(cmd.Env, env...)
	return testutil.MustRun(t, cmd)
}
