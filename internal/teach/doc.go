// Package teach teaches models on a running node from the images of a product's collection, which include the decisions
// that operators make during review (ADR 0136). Package worker does the training.
//
// The package uses these terms:
//   - A decision is an image of the collection that an operator has labelled, and for which no engineer has chosen a
//     use.
//   - The candidate is the newly trained version, which is compared with the active version.
//   - A model calls, or flags, a frame if the verdict is REVIEW or FAIL.
//   - The review share is the share of good parts that a model may flag.
package teach
