package ort

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/hardware/hardwaretest"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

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
			got := d.Name + " " + d.Selector + " " + d.Problem
			usable := strings.HasSuffix(c.want[i], " ")
			if !strings.HasPrefix(got, c.want[i]) || usable != (d.Problem == "") || d.ID != fmt.Sprint("webgpu:", i) {
				t.Errorf("%d of %v accepted: got %s %q, want %q", c.accepted, c.adapters, d.ID, got, c.want[i])
			}
		}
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
		{hardwaretest.PCIDevice("0x030000", "0x1002"), nil, "the AMD GPU has no device file"},
	} {
		got := missingGPUProblem(hardwaretest.FakeHost(t, c.files), c.adapters)
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v, %v: got %q, want %q", c.files, c.adapters, got, c.want)
		}
	}
}

func TestWebGPUNeedsANewLibrary(t *testing.T) {
	got := Library{Version: "1.31.0"}.WebGPUDevices(hardwaretest.FakeHost(t, nil), false)[0].Problem
	if !strings.Contains(got, "1.31.0 is older than 1.31.1") {
		t.Errorf("got %s, want the version refused", got)
	}
}

// This test checks the spelling of the option names that we pass to WebGPU. Unknown names are silently ignored, so the
// test passes an invalid value for each name and expects an error. It needs no GPU, because options are parsed before
// an adapter is selected.
func TestWebGPUReadsItsOptions(t *testing.T) {
	load(t)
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
		err := Target{Device: hardware.Unusable(c.provider, "")}.markLost(cause)
		if errors.Is(err, inspection.ErrDeviceLost) != c.lost || !errors.Is(err, cause) {
			t.Errorf("%s: got %v, want lost to be %v", c.provider, err, c.lost)
		}
	}
}
