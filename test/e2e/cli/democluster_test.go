package cli_test

import (
	"testing"
)

// Three nodes judge for one camera, and the one that holds its stream is killed.
func TestTheDemoOfAClusterLosesNoFrame(t *testing.T) {
	out, errs, status := runProgram(
		t,
		"assay-lab",
		[]string{"ASSAYD_MODELS__DIR=" + blind(t)},
		"cluster",
		"--boards",
		"24",
		"--stay",
		"0",
	)
	if status != 0 {
		t.Fatalf("exit status %d, want 0:\n%s\n%s", status, out, errs)
	}
	contains(
		t,
		out,
		"SIGKILL",
		"slowest yes",
		"Of 24 frames",
		"the same 24 results on each node",
		"lost 0  twice 0  PASS without a model 0",
	)
}
