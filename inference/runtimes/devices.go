package runtimes

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inference/hardware"
	"github.com/assay-vision/assay/inference/openvino"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/provider"
	"github.com/assay-vision/assay/inspection"
)

// gpuProviders lists the providers besides the CPU.
func gpuProviders() []string {
	return []string{provider.CUDA, provider.WebGPU, provider.OpenVINO}
}

// Devices lists the devices of all providers, such as CUDA and WebGPU. If a provider finds no GPU, the list has a
// placeholder whose ID is the provider's name and whose Problem gives the reason. The first call loads the drivers,
// which can take a second.
func (r *Runtime) Devices() []inspection.Device {
	var all []inspection.Device
	for _, name := range append([]string{provider.CPU}, gpuProviders()...) {
		for _, d := range r.discover[name]() {
			all = append(all, r.withOpenVINO(d))
		}
	}
	return all
}

// Select converts a list of provider names and device IDs to devices, in the same order. The list must have passed
// provider.CheckList. Unusable devices are included, with Problem set. The entry "auto" selects all usable GPUs and the
// CPU. If OpenVINO is installed but does not work, an unusable device at the end says why.
func (r *Runtime) Select(list []string) []inspection.Device {
	var selected []inspection.Device
	if provider.IsAuto(list) {
		selected = r.selectAuto()
		list = nil
	}
	for _, entry := range list {
		for _, d := range r.resolve(entry) {
			selected = append(selected, r.withOpenVINO(d))
		}
	}
	return append(selected, r.brokenOpenVINO(selected)...)
}

// CPU describes the processor, and says whether it has OpenVINO.
func (r *Runtime) CPU() inspection.Device { return r.withOpenVINO(r.lookUp(provider.CPU)) }

// selectAuto returns the usable GPUs and the CPU. It avoids probing drivers on a machine without a GPU, because that
// would start Mesa's software renderer and needlessly load its large LLVM library.
func (r *Runtime) selectAuto() []inspection.Device {
	var selected []inspection.Device
	var problems []string
	present := r.host.HasGPU()
	if present || r.config.AllowSoftware {
		for _, name := range gpuProviders() {
			for _, d := range r.resolve(name) {
				switch {
				case d.Problem == "":
					selected = append(selected, d.Device)
				// A provider that finds no GPU (empty Name) is normal, and not worth a warning. The exception is
				// WebGPU, which should find any vendor's GPU.
				case d.Name != "" || name == provider.WebGPU:
					problems = append(problems, d.ID+": "+d.Problem)
				}
			}
		}
	}
	if present && len(selected) == 0 {
		r.log.Warn("this machine has a GPU that cannot be used; models run on the CPU",
			"reason", strings.Join(problems, "; "))
	}
	return append(selected, r.CPU())
}

// resolve returns the devices that a provider name or device ID refers to. The result is never empty.
func (r *Runtime) resolve(entry string) []hardware.Device {
	if entry != provider.Of(entry) || r.discover[entry] == nil {
		return []hardware.Device{r.lookUp(entry)}
	}
	all := r.discover[entry]()
	switch entry {
	case provider.WebGPU:
		return []hardware.Device{bestAdapter(all)}
	case provider.OpenVINO: // omit OpenVINO's CPU device, or the same cores would be counted twice
		return slices.DeleteFunc(slices.Clone(all), func(d hardware.Device) bool {
			return d.Selector == openvino.CPU
		})
	}
	return all
}

// lookUp returns the device with the given ID. If there is none, it returns a placeholder whose Problem explains why.
func (r *Runtime) lookUp(id string) hardware.Device {
	name := provider.Of(id)
	missing := hardware.Device{Device: inspection.Device{ID: id, Provider: name}}
	if r.discover[name] == nil {
		missing.Problem = "there is no such provider: use cpu, cuda, webgpu or openvino"
		return missing
	}
	var others []string
	for _, d := range r.discover[name]() {
		switch d.ID {
		case id:
			return d
		case name:
			missing.Problem = d.Problem
		default:
			others = append(others, d.ID)
		}
	}
	if missing.Problem == "" {
		missing.Problem = fmt.Sprintf("there is no such device: use %s", strings.Join(others, " or "))
	}
	return missing
}

func (r *Runtime) cpuDevices() []hardware.Device {
	return []hardware.Device{{Device: inspection.Device{
		ID:       provider.CPU,
		Provider: provider.CPU,
		Name:     plan.CPUName(),
	}}}
}

// bestAdapter chooses the adapter to use by default. It prefers the first usable GPU, and then a usable software
// adapter. If nothing is usable, it returns the first device, whose Problem field gives the reason.
func bestAdapter(all []hardware.Device) hardware.Device {
	for _, software := range []bool{false, true} {
		for _, d := range all {
			if d.Problem == "" && d.Software == software {
				return d
			}
		}
	}
	return all[0]
}
