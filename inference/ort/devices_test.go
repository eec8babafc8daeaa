package ort

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/models"
	"github.com/assay-vision/assay/models/onnx/onnxtest"
)

// fakeHost returns a fake machine that has the given files, as a map from path to content. A file with the content
// "denied" cannot be opened.
func fakeHost(t *testing.T, files map[string]string) host {
	t.Helper()
	root := t.TempDir()
	for name, text := range files {
		path := filepath.Join(root, name)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text+"\n"), 0o600))
		if err != nil {
			t.Fatal(err)
		}
	}
	return host{
		root: root,
		tryOpen: func(path string) error {
			if readText(path) == "denied" {
				return fs.ErrPermission
			}
			return nil
		},
	}
}

func pciDevice(class, vendor string) map[string]string {
	return map[string]string{"sys/bus/pci/devices/1/class": class, "sys/bus/pci/devices/1/vendor": vendor}
}

// runtimeWith returns a Runtime with fake devices, and the Runtime's log. Write each device as "ID" if it is usable, or
// as "ID=problem" if it is not.
func runtimeWith(t *testing.T, h host, devices ...string) (*Runtime, *strings.Builder) {
	t.Helper()
	var log strings.Builder
	r := newRuntime(t, Config{})
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	r.host = h
	found := map[string][]device{}
	for _, text := range devices {
		id, problem, _ := strings.Cut(text, "=")
		name, selector, _ := strings.Cut(id, ":")
		d := device{inspection.Device{ID: id, Provider: name, Name: selector, Problem: problem}, selector}
		found[name] = append(found[name], d)
	}
	for _, name := range gpuProviders() {
		r.discover[name] = func() []device {
			if found[name] == nil {
				t.Fatalf("the driver of %s was loaded", name)
			}
			return found[name]
		}
	}
	return r, &log
}

func describe(devices []inspection.Device) string {
	var texts []string
	for _, d := range devices {
		texts = append(texts, strings.TrimSuffix(d.ID+"="+d.Problem, "="))
	}
	return strings.Join(texts, ", ")
}

func TestSelect(t *testing.T) {
	r, log := runtimeWith(t, fakeHost(t, map[string]string{"dev/dri/renderD128": ""}),
		"cuda:0", "cuda:1=old", "cuda:2", "webgpu:0=old", "webgpu:1", "webgpu:2", "openvino:CPU", "openvino=no GPU")
	for list, want := range map[string]string{
		"auto":                      "cuda:0, cuda:2, webgpu:1, cpu",
		"cpu cuda":                  "cpu, cuda:0, cuda:1=old, cuda:2",
		"webgpu cuda:2":             "webgpu:1, cuda:2",
		"webgpu:0":                  "webgpu:0=old",
		"cuda:3":                    "cuda:3=there is no such device: use cuda:0 or cuda:1 or cuda:2",
		"openvino":                  "openvino=no GPU",
		"openvino:GPU openvino:CPU": "openvino:GPU=no GPU, openvino:CPU",
	} {
		if got := describe(r.Select(strings.Fields(list))); got != want {
			t.Errorf("[%s]: got %s, want %s", list, got, want)
		}
	}
	if log.Len() > 0 {
		t.Errorf("with a usable GPU the log says %s", log)
	}
}

func TestAutoLoadsNoDriverWithoutAGPU(t *testing.T) {
	const aspeed, intel = "0x1a03", "0x8086"
	for _, files := range []map[string]string{
		nil,
		pciDevice("0x030000", aspeed),
		pciDevice("0x020000", intel),
		{"dev/nvidiactl": ""},
	} {
		r, log := runtimeWith(t, fakeHost(t, files))
		if got := describe(r.Select([]string{"auto"})); got != "cpu" || log.Len() > 0 {
			t.Errorf("%v: got %s and the log %q, want cpu and none", files, got, log)
		}
	}
}

func TestAutoWarnsOfAnUnusableGPU(t *testing.T) {
	r, log := runtimeWith(t, fakeHost(t, pciDevice("0x030200", "0x10de")),
		"cuda:0=not installed", "webgpu=no loader", "openvino=not built")
	got := describe(r.Select([]string{"auto"}))
	if got != "cpu" || !strings.Contains(log.String(), `"cuda:0: not installed; webgpu: no loader"`) {
		t.Errorf("got %s and the log %q, want cpu and both reasons", got, log)
	}
}

func TestOpenNeverFallsBack(t *testing.T) {
	r, _ := runtimeWith(t, fakeHost(t, nil), "cuda=no driver", "webgpu:0=software")
	for id, want := range map[string]string{
		"cuda:0":     "cuda:0: no driver",
		"webgpu:0":   "webgpu:0: software",
		"webgpu:1":   "no such device",
		"tensorrt:0": "no such provider",
	} {
		_, err := r.Open(t.Context(), shipped(t), backend.OpenOptions{Device: id})
		if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want ErrUnavailable with %q", id, err, want)
		}
	}
}

func TestAdaptersGetDawnsIndex(t *testing.T) {
	software := adapter{name: "software", kind: softwareAdapter}
	integrated := adapter{name: "integrated", kind: integratedAdapter}
	discrete := adapter{name: "discrete", kind: discreteAdapter}
	old := adapter{name: "old", kind: discreteAdapter, lacks: "Vulkan 1.1"}
	for _, c := range []struct {
		adapters []adapter
		accepted int
		// want describes each expected device by its name, its index and the start of its error message.
		want []string
	}{
		{[]adapter{software, integrated, discrete}, 3, []string{"discrete 0 ", "integrated 1 ", "software 2 a software"}},
		{[]adapter{integrated, old}, 1, []string{"old  the driver lacks Vulkan 1.1", "integrated 0 "}},
		{[]adapter{integrated, old}, 2, []string{"old 0 ", "integrated 1 "}},
		{[]adapter{discrete, software}, 1, []string{"discrete  WebGPU accepts 1 of 2", "software  WebGPU accepts"}},
		{[]adapter{discrete}, 0, []string{"discrete  the adapter is below"}},
	} {
		for i, d := range adapterDevices(c.adapters, c.accepted, false) {
			got := d.Name + " " + d.selector + " " + d.Problem
			usable := strings.HasSuffix(c.want[i], " ")
			if !strings.HasPrefix(got, c.want[i]) || usable != (d.Problem == "") || d.ID != fmt.Sprint("webgpu:", i) {
				t.Errorf("%d of %v accepted: got %s %q, want %q", c.accepted, c.adapters, d.ID, got, c.want[i])
			}
		}
	}
	// Dawn, the WebGPU implementation, sorts a virtual GPU after all other adapters.
	virtual := adapter{name: "virtual", kind: 3}
	if got := bestAdapter(adapterDevices([]adapter{virtual, software}, 2, true)); got.Name != "virtual" {
		t.Errorf("the best adapter is %+v, want the virtual GPU", got)
	}
}

func TestWhyVulkanListsNoGPU(t *testing.T) {
	lavapipe := []adapter{{kind: softwareAdapter}}
	for _, c := range []struct {
		files    map[string]string
		adapters []adapter
		want     string
	}{
		{nil, nil, "no GPU was found"},
		{nil, lavapipe, ""},
		{map[string]string{"dev/dri/renderD128": "denied"}, lavapipe, "no permission for"},
		{map[string]string{"dev/dri/renderD128": ""}, lavapipe, "the GPU has no Vulkan driver"},
		{map[string]string{"dev/dri/renderD128": ""}, []adapter{{kind: integratedAdapter}}, ""},
		{pciDevice("0x030000", "0x1002"), nil, "the AMD GPU has no device file"},
	} {
		got := missingGPUProblem(fakeHost(t, c.files), c.adapters)
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v, %v: got %q, want %q", c.files, c.adapters, got, c.want)
		}
	}
}

func TestWebGPUNeedsANewLibrary(t *testing.T) {
	r := newRuntime(t, Config{})
	r.version = "1.31.0"
	if got := describe(r.Select([]string{"webgpu"})); !strings.Contains(got, "1.31.0 is older than 1.31.1") {
		t.Errorf("got %s, want the version refused", got)
	}
}

// This test checks the spelling of the option names that we pass to WebGPU. Unknown names are silently ignored, so the
// test passes an invalid value for each name and expects an error. It needs no GPU, because options are parsed before
// an adapter is selected.
func TestWebGPUReadsItsOptions(t *testing.T) {
	newRuntime(t, Config{})
	accepted := func(name, value string) bool {
		o, err := onnx.NewSessionOptions()
		if err != nil {
			t.Fatal(err)
		}
		defer o.Destroy()
		return mentions(appendWebGPU(o, "1000000", map[string]string{name: value}), "adapterIndex")
	}
	for _, option := range provider.Options(provider.WebGPU) {
		for _, value := range append(option.Values, "wrong") {
			if got := accepted(option.Name, value); got != (value != "wrong") {
				t.Errorf("%s=%s: accepted is %v", option.Name, value, got)
			}
		}
	}
}

func TestCUDAProviderProblem(t *testing.T) {
	const prefix = "Failed to load library libonnxruntime_providers_cuda.so with error: "
	for text, want := range map[string]string{
		"Failed to load library libonnxruntime_providers_shared.so":  "the CUDA provider is not installed",
		prefix + "libcublasLt.so.13: cannot open shared object file": "NVIDIA's CUDA libraries are not installed",
		prefix + "libcuda.so.1: cannot open shared object file":      noNVIDIADriver,
		"CUDA failure 100: no CUDA-capable device is detected":       noNVIDIACard,
		"something new\nand more":                                    "the CUDA provider does not load (something new):",
	} {
		if got := cudaProviderProblem(errors.New(text)); !strings.HasPrefix(got, want) {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestOpenVINOGetsNoAntialiasedResize(t *testing.T) {
	for _, antialias := range []int{0, 1} {
		var g onnxtest.Graph
		image := g.Input("x", "float32", 1, 1, 8, 8)
		g.Output("y", g.Op("Resize", onnxtest.Attributes{"antialias": antialias}, image, "", g.Floats(1, 1, 0.5, 0.5)))
		if err := checkForOpenVINO(models.InfoOf(g.Read(t))); (err != nil) != (antialias == 1) {
			t.Errorf("antialias=%d: got %v", antialias, err)
		}
	}
}

func TestOpenVINOGetsNoPaddedInt8Pool(t *testing.T) {
	padded := onnxtest.Attributes{"kernel_shape": []int{3, 3}, "pads": []int{0, 0, 1, 1}}
	for name, c := range map[string]struct {
		attributes onnxtest.Attributes
		isInt8     bool
		before     string // the operator between the quantisation and the pool
		isRefused  bool
	}{
		"padded":        {padded, true, "Identity", true},
		"auto_pad":      {onnxtest.Attributes{"auto_pad": "SAME_UPPER"}, true, "Identity", true},
		"after a Relu":  {padded, true, "Relu", true},
		"after floats":  {padded, true, "Sigmoid", false},
		"not quantised": {padded, false, "Identity", false},
		"not padded":    {onnxtest.Attributes{"pads": []int{0, 0, 0, 0}, "auto_pad": "NOTSET"}, true, "Identity", false},
	} {
		var g onnxtest.Graph
		tensor := g.Input("x", "float32", 1, 1, 8, 8)
		if c.isInt8 {
			tensor = g.Quantise(tensor, 0.1)
		}
		g.Output("y", g.Op("AveragePool", c.attributes, g.Op(c.before, nil, tensor)))
		if err := checkForOpenVINO(models.InfoOf(g.Read(t))); (err != nil) != c.isRefused {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestOpenVINOGetsNoSuppressionAtZeroOverlap(t *testing.T) {
	for name, c := range map[string]struct {
		threshold func(*onnxtest.Graph) string
		isRefused bool
	}{
		"0":        {func(g *onnxtest.Graph) string { return g.Floats(0) }, true},
		"left out": {func(*onnxtest.Graph) string { return "" }, true},
		"unknown":  {func(g *onnxtest.Graph) string { return g.Max("scores", 0) }, true},
		"0.01":     {func(g *onnxtest.Graph) string { return g.Floats(0.01) }, false},
		"reshaped": {func(g *onnxtest.Graph) string { return g.Op("Unsqueeze", nil, g.Floats(0.5)) }, false},
	} {
		var g onnxtest.Graph
		boxes, scores := g.Input("boxes", "float32", 1, 4, 4), g.Input("scores", "float32", 1, 1, 4)
		g.Output("kept", g.Op("NonMaxSuppression", nil, boxes, scores, g.Ints(100), c.threshold(&g)))
		if err := checkForOpenVINO(models.InfoOf(g.Read(t))); (err != nil) != c.isRefused {
			t.Errorf("threshold %s: got %v", name, err)
		}
	}
}

func TestOnlyALostDeviceIsMarkedLost(t *testing.T) {
	for _, c := range []struct {
		provider, text string
		lost           bool
	}{
		{provider.WebGPU, "Failed to download data from buffer: [Device] is lost.", true},
		{provider.WebGPU, "vkQueueSubmit failed with VK_ERROR_DEVICE_LOST", true},
		{provider.WebGPU, "Non-zero status code returned while running Conv node", false},
		{provider.CUDA, "CUDA failure 700: an illegal memory access was encountered ; GPU=0", true},
		{provider.CUDA, "CUDA error cudaErrorLaunchFailure:unspecified launch failure", true},
		{provider.CUDA, "CUDA failure 2: out of memory ; GPU=0", false},
		{provider.CPU, `node "all is lost" failed`, false},
	} {
		cause := errors.New(c.text)
		err := target{device: unusableProvider(c.provider, "")}.markLost(cause)
		if errors.Is(err, inspection.ErrDeviceLost) != c.lost || !errors.Is(err, cause) {
			t.Errorf("%s: got %v, want lost to be %v", c.provider, err, c.lost)
		}
	}
}
