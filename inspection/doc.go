// Package inspection defines the domain types of Assay (frames, jobs, judgements, results, recipes) and the pure
// functions that turn model output into a verdict.
//
// A judgement is one inspector's verdict on a frame. An announcement is a verdict that was sent to the line. A
// disposition is an operator's decision. Effective combines the three. A candidate is a raw detection; it is "called",
// as in AOI, when the recipe counts it as a defect.
//
// The package does no I/O, starts no goroutine, reads no clock and imports only the standard library. It does not know
// how a frame arrives, which engine judges it or where a result is stored.
package inspection
