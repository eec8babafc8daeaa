package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromDevices converts the status of a node's compute devices, such as GPUs, to protobuf messages.
func FromDevices(devices []inspection.DeviceStatus) []*assayv1.Device {
	return MapSlice(devices, func(d inspection.DeviceStatus) *assayv1.Device {
		return &assayv1.Device{
			Id:       d.ID,
			Provider: d.Provider,
			Name:     d.Name,
			Driver:   d.Driver,
			Software: d.Software,
			Openvino: d.OpenVINO,
			Bfloat16: d.BFloat16,
			State:    validOrZero(assayv1.DeviceState(d.State), assayv1.DeviceState_name),
			Since:    FromTime(d.Since),
			Message:  d.Message,
		}
	})
}
