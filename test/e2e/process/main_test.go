//go:build gocv_specific_modules

// The tests of this package start the real program, as an operator does, and kill it, starve it and drain it.
package process_test

import (
	"errors"
	"os"
	"os/exec"
	"testing"

	"go.uber.org/goleak"

	"github.com/assay-vision/assay/internal/testutil/programtest"
)

func TestMain(m *testing.M) {
	if os.Getenv("ASSAY_TEST_RECEIVER") != "" {
		receiveParts()
	}
	_ = os.Setenv("ASSAYD_INFERENCE__MEASURE", "0") // seconds at each start, for nodes that answer a few frames
	goleak.VerifyTestMain(m)
}

// built returns the path of assayd. Its failpoints do nothing without ASSAY_FAILPOINT.
func built(t *testing.T) string {
	t.Helper()
	return programtest.Program(t, "cmd/assayd", programtest.Failpoints)
}

// exitStatus is a process's, and -1 for one that a signal ended.
func exitStatus(err error) int {
	if err == nil {
		return 0
	}
	var exit *exec.ExitError
	if errors.As(err, &exit) {
		return exit.ExitCode()
	}
	return -2
}
