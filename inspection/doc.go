// Package inspection defines Assay's domain types, and the pure functions that turn model output into a verdict.
//
// A [Frame] is one camera image with its metadata, and a [Recipe] says how to inspect the frames of one product. A
// model reports raw detections, known as candidates. A candidate is "called" when the recipe counts it as a defect, a
// term borrowed from automated optical inspection.
//
// A frame's [Result] collects three kinds of record, which [Effective] combines into the effective verdict:
//
//   - A [Judgement] is one inspector's verdict on the frame.
//   - An [Announcement] is a verdict that was sent to the production line.
//   - A [Disposition] is an operator's decision.
//
// The package does no I/O, starts no goroutines and reads no clock. It is independent of how frames arrive, which
// engine judges them and where results are stored.
package inspection
