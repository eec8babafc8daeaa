package runtimes

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/hardware/hardwaretest"
	"github.com/assay-vision/assay/inference/session/sessiontest"
	"github.com/assay-vision/assay/inspection"
)

// runtimeWith returns a Runtime with fake devices, and the Runtime's log. Write each device as "ID" if it is usable, or
// as "ID=problem" if it is not.
func runtimeWith(t *testing.T, h hardware.Host, devices ...string) (*Runtime, *strings.Builder) {
	t.Helper()
	var log strings.Builder
	r := newRuntime(t, Config{})
	r.log = slog.New(slog.NewTextHandler(&log, nil))
	r.host = h
	found := map[string][]hardware.Device{}
	for _, text := range devices {
		id, problem, _ := strings.Cut(text, "=")
		name, selector, _ := strings.Cut(id, ":")
		d := hardware.Device{
			Device:   inspection.Device{ID: id, Provider: name, Name: selector, Problem: problem},
			Selector: selector,
		}
		found[name] = append(found[name], d)
	}
	for _, name := range gpuProviders() {
		r.discover[name] = func() []hardware.Device {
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
	r, log := runtimeWith(t, hardwaretest.FakeHost(t, map[string]string{"dev/dri/renderD128": ""}),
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
		hardwaretest.PCIDevice("0x030000", aspeed),
		hardwaretest.PCIDevice("0x020000", intel),
		{"dev/nvidiactl": ""},
	} {
		r, log := runtimeWith(t, hardwaretest.FakeHost(t, files))
		if got := describe(r.Select([]string{"auto"})); got != "cpu" || log.Len() > 0 {
			t.Errorf("%v: got %s and the log %q, want cpu and none", files, got, log)
		}
	}
}

func TestAutoWarnsOfAnUnusableGPU(t *testing.T) {
	r, log := runtimeWith(t, hardwaretest.FakeHost(t, hardwaretest.PCIDevice("0x030200", "0x10de")),
		"cuda:0=not installed", "webgpu=no loader", "openvino=not built")
	got := describe(r.Select([]string{"auto"}))
	if got != "cpu" || !strings.Contains(log.String(), `"cuda:0: not installed; webgpu: no loader"`) {
		t.Errorf("got %s and the log %q, want cpu and both reasons", got, log)
	}
}

func TestOpenNeverFallsBack(t *testing.T) {
	r, _ := runtimeWith(t, hardwaretest.FakeHost(t, nil), "cuda=no driver", "webgpu:0=software")
	for id, want := range map[string]string{
		"cuda:0":     "cuda:0: no driver",
		"webgpu:0":   "webgpu:0: software",
		"webgpu:1":   "no such device",
		"tensorrt:0": "no such provider",
	} {
		_, err := r.Open(t.Context(), sessiontest.Shipped(t), backend.OpenOptions{Device: id})
		if !errors.Is(err, inspection.ErrUnavailable) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want ErrUnavailable with %q", id, err, want)
		}
	}
}

func mentions(err error, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(err.Error(), text) })
}

func TestAGPUIsPreferredToASoftwareAdapter(t *testing.T) {
	// Dawn, the WebGPU implementation, sorts a virtual GPU after a software adapter.
	software := hardware.Device{Device: inspection.Device{Name: "software", Software: true}}
	virtual := hardware.Device{Device: inspection.Device{Name: "virtual"}}
	if got := bestAdapter([]hardware.Device{software, virtual}); got != virtual {
		t.Errorf("the best adapter is %+v, want the virtual GPU", got)
	}
}
