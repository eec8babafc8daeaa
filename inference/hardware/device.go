// Package hardware describes the machine and its devices to the libraries that run neural networks. It loads no driver.
package hardware

import "github.com/assay-vision/assay/inspection"

// Device is an inspection.Device together with the identifier that its library needs to select it.
type Device struct {
	inspection.Device
	Selector string // CUDA's device_id, WebGPU's adapterIndex, or OpenVINO's device_type
}

// Unusable returns a placeholder device for a provider, such as CUDA, that has found no GPU. Its Problem field says
// why.
func Unusable(provider, problem string) Device {
	return Device{Device: inspection.Device{ID: provider, Provider: provider, Problem: problem}}
}
