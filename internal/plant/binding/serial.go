package binding

import (
	"cmp"
	"slices"

	"github.com/assay-vision/assay/inspection"
)

// noteSerial gives a camera's serial number to its bindings in all recipes. A product that is not running now will
// therefore notice a later replacement of the camera too.
func (s *Service) noteSerial(f *inspection.Frame) {
	if f.CameraSerial == "" {
		return
	}
	camera := f.Optics().Camera
	s.lock()
	defer s.mu.Unlock()
	if s.serials[camera] == f.CameraSerial {
		return
	}
	if len(s.serials) >= maxSources {
		clear(s.serials)
	}
	s.serials[camera] = f.CameraSerial
	for _, r := range s.plant.AllActive(inspection.RevisionBinding) {
		s.claim(r.Name, s.ledgerOf(r.Name).adopting(camera, f.CameraSerial))
	}
}

// adopting returns the camera's bindings that lack a serial number, with that number filled in.
func (l ledger) adopting(camera, serial string) ledger {
	lacking := l.where(func(b binding) bool {
		return serial != "" && b.Camera == camera && b.Values != "" && b.Serial == ""
	})
	for i, b := range lacking {
		lacking[i].Serial = cmp.Or(l.at(camera, b.View).lastSerial(), serial)
	}
	return lacking
}

// lastSerial returns the serial number of the newest entry that has one, or "".
func (l ledger) lastSerial() string {
	for _, b := range slices.Backward(l) {
		if b.Serial != "" {
			return b.Serial
		}
	}
	return ""
}

// isReplaced reports whether the camera now has another serial number than in its binding b. For a tool without a
// binding, the camera's other bindings decide. An unknown serial number never counts as a difference.
func (l ledger) isReplaced(s subject, b binding, serial string) bool {
	known := cmp.Or(b.Serial, l.at(s.Camera, s.View).lastSerial())
	return s.Values != "" && serial != "" && known != "" && known != serial
}
