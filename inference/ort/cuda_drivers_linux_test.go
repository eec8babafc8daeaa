//go:build acceptance

package ort

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/hardware/hardwaretest"
	"github.com/assay-vision/assay/inference/provider"
)

// These tests use CUDA's driver, without a GPU. scripts/test-providers.sh installs what they need, and runs them.

func cudaDevices(t *testing.T) []hardware.Device {
	t.Helper()
	options, err := provider.ResolveOptions(provider.CUDA, nil)
	if err != nil {
		t.Fatal(err)
	}
	return load(t).CUDADevices(hardware.ThisHost(), options, slog.New(slog.DiscardHandler))
}

// The CUDA provider must accept the options that we pass. The test needs no GPU, because NVIDIA's cuda-compat driver is
// enough for the provider to load and parse its options.
func TestDriverOfCUDAAcceptsOurOptions(t *testing.T) {
	library := hardwaretest.RequireEnv(t, "ASSAY_TEST_CUDA_LIB")
	driver := hardwaretest.RequireEnv(t, "ASSAY_TEST_CUDA_DRIVER")
	// When run as root, the driver creates /dev/nvidiactl even without a GPU. The file would mislead later tests, so
	// remove it if this test creates it.
	const control = "/dev/nvidiactl"
	if _, err := os.Stat(control); errors.Is(err, fs.ErrNotExist) {
		defer os.Remove(control)
	}
	if !hardwaretest.InChild(t, LibraryEnv+"="+library, "LD_LIBRARY_PATH="+driver, "CUDA_VISIBLE_DEVICES=") {
		return
	}
	if got := cudaDevices(t)[0].Problem; got != noNVIDIACard {
		t.Errorf("got %s, want no card", got)
	}
	card := Target{Device: hardware.Unusable(provider.CUDA, ""), Options: map[string]string{}}
	card.Selector = "0"
	if got := cudaProviderProblem(card.probeCUDA()); got != noNVIDIACard {
		t.Fatalf("the provider says %q, want no card", got)
	}
	update := func(name, value string) error {
		c, err := onnx.NewCUDAProviderOptions()
		if err != nil {
			t.Fatal(err)
		}
		defer c.Destroy()
		return c.Update(map[string]string{name: value})
	}
	if update("no_such_option", "1") == nil {
		t.Fatal("the provider accepts any name, so this test shows nothing")
	}
	for _, option := range provider.Options(provider.CUDA) {
		if option.Values == nil {
			option.Values = []string{"4294967296"}
		}
		for _, value := range option.Values {
			if err := update(option.Name, value); err != nil {
				t.Errorf("%s=%s: %v", option.Name, value, err)
			}
		}
	}
}

// A fake libcuda reports two GPUs. Both must be listed, although the bundled ONNX Runtime has no CUDA provider to use
// them with.
func TestDriverOfCUDAListsItsCards(t *testing.T) {
	library := hardwaretest.FakeLibrary(t, `
		#include <stdio.h>
		int cuInit(unsigned flags) { return 0; }
		int cuDriverGetVersion(int *version) { *version = 13020; return 0; }
		int cuDeviceGetCount(int *n) { *n = 2; return 0; }
		int cuDeviceGet(int *card, int i) { *card = i; return 0; }
		int cuDeviceGetName(char *name, int n, int card) { snprintf(name, n, "card %d", card); return 0; }
		int cuDeviceTotalMem_v2(size_t *bytes, int card) { *bytes = 8ul << 30 << card; return 0; }
		int cuDeviceGetAttribute(int *value, int which, int card) { *value = which == 75 ? 7 : 5 * card; return 0; }`)
	dir := filepath.Dir(library)
	if err := os.Rename(library, filepath.Join(dir, "libcuda.so.1")); err != nil {
		t.Fatal(err)
	}
	if !hardwaretest.InChild(t, "LD_LIBRARY_PATH="+dir) {
		return
	}
	cards := cudaDevices(t)
	want := "the card has compute capability 7.0, and the provider has kernels only for " +
		"7.5, 8.x, 9.0 and 12.0: use webgpu, the CUDA provider is not installed: " + installCUDA
	if got := cards[0].Problem + ", " + cards[1].Problem; got != want ||
		cards[1].Memory != 16<<30 || cards[1].Name != "card 1" || !strings.HasSuffix(cards[1].Driver, "(CUDA 13.2)") {
		t.Errorf("got %+v, want %s", cards, want)
	}
}
