package ort

import (
	"os"
	"os/exec"
	"testing"
)

// This test checks that ONNX Runtime writes no telemetry files (a device ID and an event queue) to the home directory.
// It uses a child process, because the library is initialised only once per process.
func TestIntegrationTelemetryIsOff(t *testing.T) {
	const child = "ASSAY_TEST_TELEMETRY"
	if os.Getenv(child) != "" {
		load(t)
		return
	}
	home := t.TempDir()
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestIntegrationTelemetryIsOff$")
	cmd.Env = []string{child + "=1", "HOME=" + home, LibraryEnv + "=" + os.Getenv(LibraryEnv)}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if files, err := os.ReadDir(home); err != nil || len(files) > 0 {
		t.Errorf("the home directory holds %v, %v; want nothing", files, err)
	}
}
