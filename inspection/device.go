package inspection

import (
	"slices"
	"strings"
	"time"
)

// Device is a CPU or GPU, accessed through one provider. A GPU that two providers support appears as two Devices.
type Device struct {
	// ID names the device in settings, metrics and results: cpu, cuda:0, webgpu:1, openvino:GPU.
	ID       string
	Provider string // cpu, cuda, webgpu or openvino
	Name     string // as the driver reports it, such as "NVIDIA RTX A2000"
	Driver   string // the driver's name and version; for the CPU, OpenVINO's version or empty
	Memory   int64  // the size of an accelerator's memory in bytes, or 0 if its driver does not say
	// Software is true for an adapter that emulates a GPU on the processor, such as lavapipe.
	Software bool
	// OpenVINO is true for the CPU of a node that has OpenVINO, which is a second way to use the same cores.
	OpenVINO bool
	// BFloat16 is true if OpenVINO is, and the processor has instructions for bfloat16.
	BFloat16 bool
	// Problem says in one line why the device cannot be used, and what to install. It is empty for a usable device.
	Problem string
}

// DeviceState says whether a device runs models now.
type DeviceState uint8

// The values of DeviceState. The numbers match those in the API.
const (
	DeviceUnspecified DeviceState = iota
	DeviceReady
	DeviceUnusable // the device is configured, but has a Problem
	DeviceLost     // runs on the device fail, and the node is trying to recover it
	DeviceHung     // a run has passed its time limit and has not returned
)

// String returns the state's name in lower case.
func (s DeviceState) String() string {
	names := [...]string{"unspecified", "ready", "unusable", "lost", "hung"}
	if int(s) >= len(names) {
		return names[0]
	}
	return names[s]
}

// DeviceStatus is a device and its state on one node.
type DeviceStatus struct {
	Device
	State   DeviceState
	Since   time.Time // Since is when the device entered its current state.
	Message string    // Message explains why the device is not ready, and what to do about it.
}

// Disagreement says that a device computed a model's outputs differently from the CPU, after it had judged frames with
// that model. The parts that the device passed with the model are suspect.
type Disagreement struct {
	Device string // the ID of the device on this node
	Model  ModelRef
	Reason string    // Reason describes the difference in one line.
	At     time.Time // At is when the device lost the model. It stays the same if the disagreement is reported again.
}

// ModelOnDevice returns the member of Judgement.Device which says that the named model ran on an accelerator.
func ModelOnDevice(model, device string) string { return model + "=" + device }

// JoinDevices returns Judgement.Device for a frame, or "" if no accelerator has worked on the frame. accelerators[i]
// lists the accelerators whose outputs were used for models[i], even if the CPU computed the rest after a failover.
//
// If one accelerator ran all the models, the result is its ID. Otherwise the result names each pair, as in
// "cover=cuda:0+screws=cuda:1", so that a Disagreement makes only the frames of its own pair suspect.
func JoinDevices(models []ModelRef, accelerators [][]string) string {
	var pairs, devices []string
	ranAll := true
	for i, m := range models {
		ranAll = ranAll && len(accelerators[i]) > 0
		for _, id := range accelerators[i] {
			if pair := ModelOnDevice(m.Name, id); !slices.Contains(pairs, pair) {
				pairs = append(pairs, pair)
			}
			if !slices.Contains(devices, id) {
				devices = append(devices, id)
			}
		}
	}
	if ranAll && len(devices) == 1 {
		return devices[0]
	}
	return strings.Join(pairs, ModelSeparator)
}
