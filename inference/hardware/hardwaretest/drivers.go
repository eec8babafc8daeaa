package hardwaretest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// InChild runs the current test again in a child process, with env added to the environment. It returns true in the
// child and false in the parent. A new process is needed because ONNX Runtime and the GPU drivers are loaded only once
// per process.
func InChild(t *testing.T, env ...string) bool {
	t.Helper()
	const marker = "ASSAY_TEST_CHILD"
	if os.Getenv(marker) != "" {
		return true
	}
	pattern := "^" + strings.ReplaceAll(regexp.QuoteMeta(t.Name()), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run="+pattern)
	cmd.Env = append(append(os.Environ(), marker+"=1"), env...)
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()) {
		t.Errorf("%v: %s", err, out)
	}
	return false
}

// RequireEnv returns the value of an environment variable that the test cannot do without.
func RequireEnv(t *testing.T, name string) string {
	t.Helper()
	if os.Getenv(name) == "" {
		t.Fatalf("%s is not set: run scripts/test-providers.sh", name)
	}
	return os.Getenv(name)
}

// FakeLibrary compiles a shared library from C.
func FakeLibrary(t *testing.T, source string) string {
	t.Helper()
	dir := t.TempDir()
	src := filepath.Join(dir, "fake.c")
	out := filepath.Join(dir, "libonnxruntime.so")
	if err := os.WriteFile(src, []byte(source), 0o600); err != nil {
		t.Fatal(err)
	}
	if b, err := exec.Command("cc", "-shared", "-fPIC", "-o", out, src).CombinedOutput(); err != nil {
		t.Fatalf("cc: %v: %s", err, b)
	}
	return out
}
