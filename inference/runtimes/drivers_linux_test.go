//go:build acceptance

package runtimes

// These tests use real drivers, without a GPU. scripts/test-providers.sh installs what they need, and runs them.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/hardware/hardwaretest"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

func vulkanEnv(t *testing.T, drivers ...string) []string {
	t.Helper()
	return []string{
		"LD_LIBRARY_PATH=" + filepath.Join(hardwaretest.RequireEnv(t, "ASSAY_LAVAPIPE"), "loader"),
		"VK_DRIVER_FILES=" + strings.Join(drivers, ":"),
		"MESA_SHADER_CACHE_DIR=" + t.TempDir(),
		"XDG_RUNTIME_DIR=" + t.TempDir(),
	}
}

func lavapipe(t *testing.T) string {
	t.Helper()
	return filepath.Join(hardwaretest.RequireEnv(t, "ASSAY_LAVAPIPE"), "icd.json")
}

// compareWithCPU runs the bundled model "steel" several times on the device id, and checks that the scores match those
// from the CPU.
func compareWithCPU(t *testing.T, r *Runtime, id string, runs int) {
	t.Helper()
	var want []float32
	for _, device := range []string{provider.CPU, id} {
		s, err := r.Open(t.Context(), sessiontest.Steel(t, 1), backend.OpenOptions{Device: device})
		if err != nil {
			t.Error(err)
			return
		}
		for range runs {
			got, err := sessiontest.NoiseScores(s, 1)
			if want == nil {
				want = got
			}
			if err != nil || !sessiontest.FloatsEqual(got, want) || s.Device() != device {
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
	if _, err := os.Stat(swiftShader); err != nil {
		t.Skip("needs SwiftShader as a second driver: install chromium-common")
	}
	for _, id := range []string{"webgpu:0", "webgpu:1"} {
		t.Run(id, func(t *testing.T) {
			if !hardwaretest.InChild(t, vulkanEnv(t, lavapipe(t), swiftShader)...) {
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
	if !hardwaretest.InChild(t, vulkanEnv(t, lavapipe(t))...) {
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

func signalStack(t *testing.T) (stack [3]uintptr) {
	t.Helper()
	if _, _, errno := unix.RawSyscall(unix.SYS_SIGALTSTACK, 0, uintptr(unsafe.Pointer(&stack)), 0); errno != 0 {
		t.Fatal(errno)
	}
	return stack
}

func TestDriverOfOpenVINOLeavesTheSignalStack(t *testing.T) {
	library := hardwaretest.RequireEnv(t, "ASSAY_TEST_OPENVINO_LIB")
	for start := range 20 {
		t.Run(fmt.Sprint(start), func(t *testing.T) {
			if !hardwaretest.InChild(t, OpenVINOEnv+"="+library) {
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
	if !hardwaretest.InChild(t, OpenVINOEnv+"="+hardwaretest.RequireEnv(t, "ASSAY_TEST_OPENVINO_LIB")) {
		return
	}
	options := map[string]map[string]string{provider.OpenVINO: {"num_of_threads": "1", "precision": "FP32"}}
	compareWithCPU(t, newRuntime(t, Config{ProviderOptions: options}), "openvino:CPU", 1)
	r := newRuntime(t, Config{})
	pair, err := r.Open(t.Context(), sessiontest.Shipped(t), backend.OpenOptions{Device: "openvino:CPU"})
	if err != nil {
		t.Fatal(err)
	}
	defer pair.Close()
	for _, id := range []string{"openvino:GPU.9", "openvino:AUTO"} {
		_, err := r.Open(t.Context(), sessiontest.Steel(t, 1), backend.OpenOptions{Device: id})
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
	if !hardwaretest.InChild(t, vulkanEnv(t, lavapipe(t))...) {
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
	if !hardwaretest.InChild(t, OpenVINOEnv+"="+hardwaretest.RequireEnv(t, "ASSAY_TEST_OPENVINO_LIB")) {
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

// The graph computes a size from a shape, which stays on the CPU by design, and WebGPU has no kernel for Hardmax.
func TestDriverOfWebGPUSaysWhatItLeavesToTheCPU(t *testing.T) {
	if !hardwaretest.InChild(t, vulkanEnv(t, lavapipe(t))...) {
		return
	}
	r := newRuntime(t, Config{AllowSoftware: true})
	if got := r.lookUp("webgpu:0").Memory; got < 64<<20 {
		t.Errorf("the adapter has %d bytes", got)
	}
	var g onnxtest.Graph
	x := g.Input("x", "float32", -1, 3, 8, 8)
	batch := g.Op("Slice", nil, g.Op("Shape", nil, x), g.Ints(0), g.Ints(1))
	rows := g.Op("Mul", nil, batch, g.Ints(3))
	scores := g.Op("Reshape", nil, g.Max(x, 2, 3), g.Op("Concat", onnxtest.Attributes{"axis": 0}, rows, g.Ints(1)))
	g.Output("y", g.Op("Hardmax", nil, g.Op("Reshape", nil, scores, g.Ints(-1, 3))), -1, 3)
	m := sessiontest.Classifier(t, &g, 3,
		"{name: x, layout: NCHW, width: 8, height: 8, color: rgb, resize: stretch, scale: 0.5, mean: [1, 2, 3]}")
	for _, takesBytes := range []bool{false, true} {
		o := backend.OpenOptions{Device: "webgpu:0", LaneSize: 2, Bytes: takesBytes}
		got := sessiontest.Open(t, r, m, o).(backend.Offloaded).CPUOperators()
		if !slices.Equal(got, []string{"Hardmax"}) {
			t.Errorf("with bytes %v: got %v, want Hardmax", takesBytes, got)
		}
	}
}
