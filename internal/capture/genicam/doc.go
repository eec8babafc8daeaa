// Package genicam acquires images from GigE Vision and USB3 Vision cameras through Aravis 0.8.
//
// The library is loaded at run time, without cgo. Where it is missing, and on systems other than Linux, Devices,
// Features and Open fail with ErrNoAravis. USB3 Vision takes the same code path but has never run against a device.
//
// A Source yields one acquisition for each frame ID: an 8-bit raw image if the whole frame arrived, else a
// camera.ErrAcquisition. An outage of the camera is one more ErrAcquisition, because the frames it cost cannot be
// counted. See ADR 0041.
//
// The package knows nothing of nodes, recipes or parts.
package genicam
