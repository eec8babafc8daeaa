// Package frozen detects a camera that keeps sending the same image.
//
// The node that receives a frame compares its Fingerprint with that of the camera's previous frame, in a History. That
// happens in package ingest, the only place where frames are still in order, and before the frame is judged, so frames
// can still be forwarded to any node. If the node has not seen the previous frame, for example after a restart, package
// pipeline compares the frame's bytes with the camera's last recorded image. Package pipeline also decides whether a
// part may repeat its own image.
//
// The package does not decode or store images, and does not decide verdicts.
package frozen

// capacity is the maximum number of camera sessions that a History tracks.
const capacity = 4096
