// Package frozen detects a camera that keeps sending the same image, for recipes with image.refuse_repeated.
//
// A frame is a repeat if either of two checks says so:
//
//   - History compares its decoded pixels with those of the camera's previous frame. The engine calls it, because only
//     the engine has pixels.
//   - Baseline compares its bytes with the camera's last recorded image. That covers a restart of the node, after which
//     History is empty. Package custody calls it, because it has the store, and sets inspection.Job.Repeated.
//
// The package does not decode, hash or store images, and decides no verdict.
package frozen

// capacity bounds the sessions of a History and the cameras of a Baseline.
const capacity = 4096
