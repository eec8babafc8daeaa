// Package learn teaches anomaly models on a running node, and retrains them from the dispositions that operators make
// during review (ADR 0046). Package worker does the training, and package replay runs model versions on stored images.
//
// The package uses these terms:
//   - A product is a taught model together with the recipes that use its active version.
//   - A candidate is a newly trained version that is being compared with the active version.
//   - A proposal is a candidate that won the comparison and awaits activation.
//   - A model calls, or flags, a frame if the verdict is REVIEW or FAIL.
//   - The review share is the share of good parts that a model may flag.
//
// Proposals are stored, so a restart loses only the request that was running.
package learn
