// Package arming matches camera frames to the parts that a line controller, such as a PLC, asks Assay to inspect. A
// request "arms" the station: the next image of each view is assumed to show the requested part.
//
// A missed or extra camera trigger is called a fault, because it could assign an image to the wrong part. After a
// fault, the package records a missing frame for every part that may be affected, which keeps those parts from passing.
// See ADR 0048.
//
// In a cluster, only the node that has a station's lease accepts the station's requests. The period for which it has
// the lease is called a lease term. See ADR 0048.
//
// The package is independent of wire protocols. It reports a part as OK only if package interlock lets the part pass.
package arming
