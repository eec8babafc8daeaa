package cluster

import (
	"math"
	"unicode/utf8"

	"github.com/assay-vision/assay/inspection"
)

// DeviceSet is the gossip encoding of a node's compute devices. Each device is encoded as a state byte, a length byte
// and its ID. Sets are comparable with ==. An empty set means that the devices are unknown.
type DeviceSet string

// maxDeviceSetBytes is large enough for the CPU and 23 GPUs.
const maxDeviceSetBytes = math.MaxUint8

// The state byte also has a bit for each of these fields of a device.
const (
	openVINOBit = 1 << 7
	bfloat16Bit = 1 << 6
)

// NewDeviceSet encodes devices in their order. It leaves out those that exceed the size limit.
func NewDeviceSet(devices []inspection.DeviceStatus) DeviceSet {
	var b []byte
	for _, d := range devices {
		state := byte(d.State)
		if d.OpenVINO {
			state |= openVINOBit
		}
		if d.BFloat16 {
			state |= bfloat16Bit
		}
		if len(b)+2+len(d.ID) <= maxDeviceSetBytes {
			b = append(b, state, byte(len(d.ID)))
			b = append(b, d.ID...)
		}
	}
	return DeviceSet(b)
}

// List decodes the set. Only each device's ID, State, OpenVINO and BFloat16 are filled in. List is safe on untrusted
// input, and stops at the first malformed entry.
func (s DeviceSet) List() (devices []inspection.DeviceStatus) {
	for len(s) >= 2 {
		end := 2 + int(s[1])
		if end > len(s) || !utf8.ValidString(string(s[2:end])) {
			break
		}
		devices = append(devices, inspection.DeviceStatus{
			Device: inspection.Device{
				ID:       string(s[2:end]),
				OpenVINO: s[0]&openVINOBit != 0,
				BFloat16: s[0]&bfloat16Bit != 0,
			},
			State: inspection.DeviceState(s[0] &^ (openVINOBit | bfloat16Bit)),
		})
		s = s[end:]
	}
	return devices
}
