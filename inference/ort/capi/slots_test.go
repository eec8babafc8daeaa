package capi

import (
	"os/exec"
	"strings"
	"testing"
)

// A wrong index would call another function. The C compiler compares each index with the header of the Go binding.
func TestIntegrationSlotsMatchTheHeaderOfTheBinding(t *testing.T) {
	list := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}", "github.com/yalue/onnxruntime_go")
	dir, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	cc := exec.CommandContext(
		t.Context(),
		"cc",
		"-fsyntax-only",
		"-I.",
		"-I"+strings.TrimSpace(string(dir)),
		"-xc",
		"-",
	)
	cc.Stdin = strings.NewReader(`
		#include "onnxruntime_c_api.h"
		#include "slots.h"
		#define CHECK(name, index, ...) _Static_assert(offsetof(OrtApi, name) == index * sizeof(void *), #name);
		ASSAY_ORT_SLOTS(CHECK)`)
	if out, err := cc.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
