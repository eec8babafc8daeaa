// Package belt gives each part on a moving belt one record, for a camera that runs freely.
//
// A Source wraps any source of frames. It shrinks some of them, asks a node for the boxes of the parts, and passes those
// boxes to a Tracker. When a part's centre has passed the line, the Source yields a window around the part as an
// ordinary frame. Replay does the same for a stored clip.
//
// No part that was seen passes in silence. A part that is lost before its window is cut becomes an UNDETERMINED part,
// and a time in which the tracks cannot be trusted becomes an unobserved period.
//
// The package must not depend on a kind of camera, or on how a window is judged.
package belt
