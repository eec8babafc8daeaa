// Package trace follows a physical part through its runs.
//
// A [Run] is one inspection of a part at one station, and has one or more frames. A finding is evidence against the
// part, such as a defect or a hold, and it is unresolved until it is cleared. The package decides:
//   - which frames belong to the same Run
//   - which Run counts if a part was inspected several times
//   - which repairs and retests clear a finding
//
// It also tracks challenges, which test a station with known good and bad parts.
//
// The package does no I/O and reads no clock. Whether a part may pass is decided elsewhere, by the interlock.
package trace
