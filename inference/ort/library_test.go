package ort

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/hardware/hardwaretest"
	"github.com/assay-vision/assay/inspection"
)

func TestIntegrationFindLibraryErrors(t *testing.T) {
	old := hardwaretest.FakeLibrary(t, `
		static const char *version(void) { return "1.23.2"; }
		static const void *api(unsigned v) { return 0; }
		static struct { const void *(*a)(unsigned); const char *(*v)(void); } base = {api, version};
		void *OrtGetApiBase(void) { return &base; }`)
	for _, c := range []struct{ name, path, want string }{
		{"missing", "/nowhere/libonnxruntime.so", "/nowhere/libonnxruntime.so"},
		{"another library", hardwaretest.FakeLibrary(t, "int x;"), "it is no ONNX Runtime"},
		{"too old", old, "1.23.2"},
	} {
		_, _, err := findLibrary(c.path)
		if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), c.want) ||
			!strings.Contains(err.Error(), "make setup") {
			t.Errorf("%s: got %v, want ErrUnavailable that names %q and `make setup`", c.name, err, c.want)
		}
		t.Setenv(LibraryEnv, c.path)
		if _, _, again := findLibrary(""); again == nil || again.Error() != err.Error() {
			t.Errorf("%s, named by %s: got %v, want %v", c.name, LibraryEnv, again, err)
		}
	}
}

func TestNewEnough(t *testing.T) {
	for v, want := range map[string]bool{
		"1.24.3": true,
		"1.30.0": true,
		"2.0.0":  true,
		"1.23.2": false,
		"0.99.0": false,
		"1.9.1":  false,
		"":       false,
		"x.y":    false,
	} {
		if got := versionAtLeast(v, minVersion); got != want {
			t.Errorf("%q: got %v, want %v", v, got, want)
		}
	}
}
