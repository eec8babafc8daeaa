package ort

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"sync"

	onnx "github.com/yalue/onnxruntime_go"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

// minWebGPUVersion is the first ONNX Runtime whose WebGPU sessions can be opened and run concurrently.
const minWebGPUVersion = "1.31.1"

// appendWebGPU adds the WebGPU provider, selecting an adapter by its index in Dawn (the WebGPU implementation). All
// WebGPU sessions in a process must use the same adapter, because ONNX Runtime cannot switch while any session is open.
func appendWebGPU(o *onnx.SessionOptions, index string, options map[string]string) error {
	options["adapterIndex"] = index
	options["dawnBackendType"] = "Vulkan"
	// The power preference decides the order in which Dawn lists adapters. adapterRank reproduces that order.
	options["powerPreference"] = "high-performance"
	// Make device errors fail the run, instead of only being logged.
	options["validationMode"] = "basic"
	return o.AppendExecutionProvider("WebGPU", options)
}

// adapterRank returns a key that sorts adapters in the same order as Dawn, the WebGPU library. It assumes Dawn's
// "high-performance" power preference.
func adapterRank(a adapter) int {
	order := []adapterKind{discreteAdapter, integratedAdapter, softwareAdapter}
	if rank := slices.Index(order, a.kind); rank >= 0 {
		return rank
	}
	return len(order)
}

// dawnAdapterCount returns the number of adapters that Dawn, the WebGPU library, can use. There is no API for this, so
// it requests an out-of-range adapter and parses the error message. The result is cached, because the trick fails once
// a WebGPU session is open.
var dawnAdapterCount = sync.OnceValues(func() (int, error) {
	o, err := onnx.NewSessionOptions()
	if err != nil {
		return 0, err
	}
	defer func() { _ = o.Destroy() }()
	err = appendWebGPU(o, "1000000", map[string]string{})
	if err == nil {
		return 0, errors.New("it ignores adapterIndex")
	}
	match := regexp.MustCompile(`Dawn enumerated (\d+) adapter`).FindStringSubmatch(err.Error())
	if match == nil {
		return 0, err
	}
	return strconv.Atoi(match[1])
})

// WebGPUDevices lists Vulkan's adapters. If none is a GPU, a placeholder says why. An adapter that emulates a GPU is
// usable only with allowSoftware.
func (l Library) WebGPUDevices(h hardware.Host, allowSoftware bool) []hardware.Device {
	const remedy = "use the library that comes with Assay (models.onnxruntime)"
	if !versionAtLeast(l.Version, minWebGPUVersion) {
		problem := fmt.Sprintf("ONNX Runtime %s is older than %s: %s", l.Version, minWebGPUVersion, remedy)
		return []hardware.Device{hardware.Unusable(provider.WebGPU, problem)}
	}
	adapters, ok := vulkanAdapters()
	if !ok {
		return []hardware.Device{
			hardware.Unusable(provider.WebGPU, "there is no Vulkan loader: install libvulkan1, and "+
				vulkanDrivers),
		}
	}
	var devices []hardware.Device
	if len(adapters) > 0 {
		accepted, err := dawnAdapterCount()
		if err != nil {
			problem := fmt.Sprintf("this ONNX Runtime has no usable WebGPU (%s): %s", firstLine(err), remedy)
			return []hardware.Device{hardware.Unusable(provider.WebGPU, problem)}
		}
		devices = adapterDevices(adapters, accepted, allowSoftware)
		if !hardware.MayGenerateCode() {
			refuseSoftwareAdapters(devices)
		}
	}
	if problem := missingGPUProblem(h, adapters); problem != "" {
		devices = slices.Insert(devices, 0, hardware.Unusable(provider.WebGPU, problem))
	}
	return devices
}

// refuseSoftwareAdapters marks emulated GPUs as unusable. Call it if the process is forbidden to make memory
// executable, because their JIT compilers would then crash it.
func refuseSoftwareAdapters(devices []hardware.Device) {
	for i, d := range devices {
		if d.Software && d.Problem == "" {
			devices[i].Problem = "a software adapter generates code, which this process may not: " +
				"set MemoryDenyWriteExecute=no in the service"
		}
	}
}

const vulkanDrivers = "mesa-vulkan-drivers (Intel, AMD) or NVIDIA's driver"

// missingGPUProblem explains why none of the Vulkan adapters is a hardware GPU. It returns "" if nothing is wrong:
// either one of them is, or the machine has no GPU but does have a software adapter.
func missingGPUProblem(h hardware.Host, adapters []adapter) string {
	hardware := slices.ContainsFunc(adapters, func(a adapter) bool {
		return a.kind != softwareAdapter
	})
	switch {
	case hardware:
		return ""
	case h.HasGPU():
		return cmp.Or(h.AccessProblem(), "the GPU has no Vulkan driver: install "+vulkanDrivers)
	case len(adapters) == 0:
		return "no GPU was found: for a GPU, install " + vulkanDrivers
	}
	return ""
}

// adapterDevices converts Vulkan's adapters to devices.
//
// Dawn, the WebGPU library, selects a GPU by an index into its own adapter list, but reveals only that list's length
// (`accepted`). So adapterDevices rebuilds the list by sorting and filtering `adapters`. If the lengths differ, the
// indices cannot be trusted, and all devices are marked unusable.
func adapterDevices(adapters []adapter, accepted int, allowSoftware bool) []hardware.Device {
	adapters = slices.Clone(adapters)
	slices.SortStableFunc(adapters, func(a, b adapter) int {
		return adapterRank(a) - adapterRank(b)
	})
	complete := 0
	for _, a := range adapters {
		if a.lacks == "" {
			complete++
		}
	}
	devices := make([]hardware.Device, len(adapters))
	index := 0
	for i, a := range adapters {
		d := &devices[i]
		d.Device = inspection.Device{
			ID:       fmt.Sprintf("%s:%d", provider.WebGPU, i),
			Provider: provider.WebGPU,
			Name:     a.name,
			Driver:   a.driver,
			Memory:   a.memory,
			Software: a.kind == softwareAdapter,
		}
		switch {
		case a.lacks != "" && accepted < len(adapters):
			d.Problem = fmt.Sprintf("the driver lacks %s, which WebGPU requires: install a newer driver", a.lacks)
		case accepted == 0:
			d.Problem = "the adapter is below WebGPU's minimum limits: install a newer driver, or use another GPU"
		case accepted != complete && accepted != len(adapters):
			d.Problem = fmt.Sprintf("WebGPU accepts %d of %d adapters, and does not say which: "+
				"name this adapter's driver in VK_ICD_FILENAMES", accepted, len(adapters))
		default:
			d.Selector = strconv.Itoa(index)
			index++
			if d.Software && !allowSoftware {
				d.Problem = "a software adapter is far slower than the CPU provider: " +
					"set models.allow_software_adapters to test with it"
			}
		}
	}
	return devices
}
