//go:build acceptance

package ort

// These tests use real drivers, without a GPU. scripts/test-providers.sh installs what they need, and runs them.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"unsafe"

	onnx "github.com/yalue/onnxruntime_go"
	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

// inChild runs the current test again in a child process, with env added to the environment. It returns true in the
// child and false in the parent. A new process is needed because ONNX Runtime and the GPU drivers are loaded only once
// per process.
func inChild(t *testing.T, env ...string) bool {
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

func requireEnv(t *testing.T, name string) string {
	t.Helper()
	if os.Getenv(name) == "" {
		t.Fatalf("%s is not set: run scripts/test-providers.sh", name)
	}
	return os.Getenv(name)
}

func vulkanEnv(t *testing.T, drivers ...string) []string {
	t.Helper()
	return []string{
		"LD_LIBRARY_PATH=" + filepath.Join(requireEnv(t, "ASSAY_LAVAPIPE"), "loader"),
		"VK_DRIVER_FILES=" + strings.Join(drivers, ":"),
		"MESA_SHADER_CACHE_DIR=" + t.TempDir(),
		"XDG_RUNTIME_DIR=" + t.TempDir(),
	}
}

func lavapipe(t *testing.T) string {
	t.Helper()
	return filepath.Join(requireEnv(t, "ASSAY_LAVAPIPE"), "icd.json")
}

// compareWithCPU runs the bundled model "steel" several times on the device id, and checks that the scores match those
// from the CPU.
func compareWithCPU(t *testing.T, r *Runtime, id string, runs int) {
	t.Helper()
	var want []float32
	for _, device := range []string{provider.CPU, id} {
		s, err := r.Open(t.Context(), steel(t, 1), backend.OpenOptions{Device: device})
		if err != nil {
			t.Error(err)
			return
		}
		for range runs {
			got, err := noiseScores(s, 1)
			if want == nil {
				want = got
			}
			if err != nil || !floatsEqual(got, want) || s.Device() != device {
				t.Errorf("%s: got %v, %v on %s; want %v", device, got, err, s.Device(), want)
			}
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// The model must run on the adapter that was requested. The test offers two software Vulkan drivers, lavapipe and
// SwiftShader. WebGPU does not report which one it uses. So the test checks Mesa's shader cache, which only lavapipe
// writes to.
func TestDriverOfTheNamedAdapterRunsTheGraph(t *testing.T) {
	const swiftShader = "/usr/lib/chromium/vk_swiftshader_icd.json"
	if !isFile(swiftShader) {
		t.Skip("needs SwiftShader as a second driver: install chromium-common")
	}
	for _, id := range []string{"webgpu:0", "webgpu:1"} {
		t.Run(id, func(t *testing.T) {
			if !inChild(t, vulkanEnv(t, lavapipe(t), swiftShader)...) {
				return
			}
			r := newRuntime(t, Config{AllowSoftware: true})
			name := r.lookUp(id).Name
			before := countFiles(os.Getenv("MESA_SHADER_CACHE_DIR"))
			compareWithCPU(t, r, id, 1)
			shaders := countFiles(os.Getenv("MESA_SHADER_CACHE_DIR")) - before
			if (shaders > 10) != strings.Contains(name, "llvmpipe") {
				t.Errorf("%s is named %s, and lavapipe compiled %d shaders", id, name, shaders)
			}
		})
	}
}

func countFiles(dir string) (n int) {
	_ = filepath.WalkDir(dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			n++
		}
		return err
	})
	return n
}

// WebGPU sessions must be safe to open and close while other sessions are running, because the engine does that.
func TestDriverAllowsConcurrentWebGPUSessions(t *testing.T) {
	if !inChild(t, vulkanEnv(t, lavapipe(t))...) {
		return
	}
	r := newRuntime(t, Config{AllowSoftware: true})
	var wg sync.WaitGroup
	wg.Go(func() { compareWithCPU(t, r, "webgpu:0", 30) })
	for range 2 {
		wg.Go(func() {
			for range 5 {
				compareWithCPU(t, r, "webgpu:0", 2)
			}
		})
	}
	wg.Wait()
}

// The CUDA provider must accept the options that we pass. The test needs no GPU, because NVIDIA's cuda-compat driver is
// enough for the provider to load and parse its options.
func TestDriverOfCUDAAcceptsOurOptions(t *testing.T) {
	library := requireEnv(t, "ASSAY_TEST_CUDA_LIB")
	driver := requireEnv(t, "ASSAY_TEST_CUDA_DRIVER")
	// When run as root, the driver creates /dev/nvidiactl even without a GPU. The file would mislead later tests, so
	// remove it if this test creates it.
	const control = "/dev/nvidiactl"
	if _, err := os.Stat(control); errors.Is(err, fs.ErrNotExist) {
		defer os.Remove(control)
	}
	if !inChild(t, LibraryEnv+"="+library, "LD_LIBRARY_PATH="+driver, "CUDA_VISIBLE_DEVICES=") {
		return
	}
	r := newRuntime(t, Config{})
	if got := describe(r.Select([]string{"cuda"})); got != "cuda="+noNVIDIACard {
		t.Errorf("got %s, want no card", got)
	}
	card := device{inspection.Device{ID: "cuda:0", Provider: provider.CUDA}, "0"}
	if got := cudaProviderProblem(r.probeCUDA(card)); got != noNVIDIACard {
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
	library := fakeLibrary(t, `
		#include <stdio.h>
		int cuInit(unsigned flags) { return 0; }
		int cuDriverGetVersion(int *version) { *version = 13020; return 0; }
		int cuDeviceGetCount(int *n) { *n = 2; return 0; }
		int cuDeviceGet(int *card, int i) { *card = i; return 0; }
		int cuDeviceGetName(char *name, int n, int card) { snprintf(name, n, "card %d", card); return 0; }
		int cuDeviceGetAttribute(int *value, int which, int card) { *value = which == 75 ? 7 : 5 * card; return 0; }`)
	dir := filepath.Dir(library)
	if err := os.Rename(library, filepath.Join(dir, "libcuda.so.1")); err != nil {
		t.Fatal(err)
	}
	if !inChild(t, "LD_LIBRARY_PATH="+dir) {
		return
	}
	cards := newRuntime(t, Config{}).Select([]string{"cuda"})
	want := "cuda:0=the card has compute capability 7.0, and the provider has kernels only for " +
		"7.5, 8.x, 9.0 and 12.0: use webgpu, " +
		"cuda:1=the CUDA provider is not installed: " + installCUDA
	if describe(cards) != want || cards[1].Name != "card 1" || !strings.HasSuffix(cards[1].Driver, "(CUDA 13.2)") {
		t.Errorf("got %+v, want %s", cards, want)
	}
}

func TestCardsWithoutKernelsAreKnown(t *testing.T) {
	for capability, want := range map[int]bool{72: false, 75: true, 87: true, 90: true, 100: false, 120: true, 121: false} {
		if got := hasCUDAKernels(capability/10, capability%10); got != want {
			t.Errorf("compute capability %d: got %v", capability, got)
		}
	}
}

func signalStack(t *testing.T) (stack [3]uintptr) {
	t.Helper()
	if _, _, errno := unix.RawSyscall(unix.SYS_SIGALTSTACK, 0, uintptr(unsafe.Pointer(&stack)), 0); errno != 0 {
		t.Fatal(errno)
	}
	return stack
}

func TestDriverOfOpenVINOLeavesTheSignalStack(t *testing.T) {
	library := requireEnv(t, "ASSAY_TEST_OPENVINO_LIB")
	for start := range 20 {
		t.Run(fmt.Sprint(start), func(t *testing.T) {
			if !inChild(t, OpenVINOEnv+"="+library) {
				return
			}
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			before := signalStack(t)
			compareWithCPU(t, newRuntime(t, Config{}), "openvino:CPU", 2)
			if after := signalStack(t); after != before {
				t.Errorf("the signal stack is %x, and was %x", after, before)
			}
			// Check that the thread survives SIGURG, the signal that Go uses for preemption.
			if err := unix.Tgkill(os.Getpid(), unix.Gettid(), unix.SIGURG); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestDriverOfOpenVINOUsesTheNamedDevice(t *testing.T) {
	if !inChild(t, OpenVINOEnv+"="+requireEnv(t, "ASSAY_TEST_OPENVINO_LIB")) {
		return
	}
	options := map[string]map[string]string{provider.OpenVINO: {"num_of_threads": "1", "precision": "FP32"}}
	compareWithCPU(t, newRuntime(t, Config{ProviderOptions: options}), "openvino:CPU", 1)
	r := newRuntime(t, Config{})
	pair, err := r.Open(t.Context(), shipped(t), backend.OpenOptions{Device: "openvino:CPU"})
	if err != nil {
		t.Fatal(err)
	}
	defer pair.Close()
	for _, id := range []string{"openvino:GPU.9", "openvino:AUTO"} {
		_, err := r.Open(t.Context(), steel(t, 1), backend.OpenOptions{Device: id})
		if !errors.Is(err, inspection.ErrUnavailable) || !mentions(err, "finds no Intel GPU", "no such device") {
			t.Errorf("%s: got %v, want ErrUnavailable with the reason", id, err)
		}
	}
}

// Assay's systemd unit forbids generating code at run time (MemoryDenyWriteExecute). The software Vulkan driver
// lavapipe would crash the node there, so it must be refused.
func TestDriverThatGeneratesCodeIsRefusedInTheSandbox(t *testing.T) {
	if err := unix.Prctl(unix.PR_GET_MDWE, 0, 0, 0, 0); err != nil {
		t.Skip("needs Linux 6.3")
	}
	if !inChild(t, vulkanEnv(t, lavapipe(t))...) {
		return
	}
	if err := unix.Prctl(unix.PR_SET_MDWE, unix.PR_MDWE_REFUSE_EXEC_GAIN, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	got := describe(newRuntime(t, Config{AllowSoftware: true}).Select([]string{"webgpu"}))
	if !strings.Contains(got, "MemoryDenyWriteExecute=no") {
		t.Errorf("got %q, want the adapter refused", got)
	}
}

// OpenVINO would crash a node under the same rule, unless the installer has lifted it.
func TestDriverOfOpenVINOIsRefusedInTheSandbox(t *testing.T) {
	if err := unix.Prctl(unix.PR_GET_MDWE, 0, 0, 0, 0); err != nil {
		t.Skip("needs Linux 6.3")
	}
	if !inChild(t, OpenVINOEnv+"="+requireEnv(t, "ASSAY_TEST_OPENVINO_LIB")) {
		return
	}
	if err := unix.Prctl(unix.PR_SET_MDWE, unix.PR_MDWE_REFUSE_EXEC_GAIN, 0, 0, 0); err != nil {
		t.Fatal(err)
	}
	got := describe(newRuntime(t, Config{}).Select([]string{"cpu"}))
	if !strings.Contains(got, "MemoryDenyWriteExecute=no") {
		t.Errorf("got %q, want OpenVINO refused", got)
	}
}
