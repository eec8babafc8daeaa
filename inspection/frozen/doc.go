// Package frozen detects a camera that keeps sending the same image, for recipes with image.refuse_repeated.
//
// The camera's node decides before the frame is judged, and sets inspection.Job.Repeated. So any node may judge the
// other frames. A frame is a repeat if either of two checks says so:
//
//   - History compares its Fingerprint with that of the camera's previous frame. Package server calls it, because only
//     there the frames are in their order.
//   - Baseline compares its bytes with the camera's last recorded image. That covers a restart of the node, after which
//     History is empty. Package pipeline calls it, because it has the store.
//
// The package does not decode or store images, and decides no verdict.
package frozen

// capacity bounds the sessions of a History and the cameras of a Baseline.
const capacity = 4096
