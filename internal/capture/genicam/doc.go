// Package genicam acquires images from GigE Vision and USB3 Vision cameras through the Aravis 0.8 library.
//
// The library is loaded at run time, without cgo. If it is missing, or on systems other than Linux, Devices, Features
// and Open fail with ErrNoAravis. USB3 Vision uses the same code path but has never been tested with a device.
//
// A Source yields one acquisition for each frame ID: an 8-bit raw image if the whole frame arrived, and otherwise a
// camera.ErrAcquisition. A camera outage is reported as a single ErrAcquisition, because the number of frames lost is
// unknown. See ADR 0131.
//
// The package does not depend on Assay's nodes, recipes or parts.
package genicam
