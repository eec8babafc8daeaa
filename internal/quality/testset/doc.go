// Package testset stores test sets: collections of images that are labelled good or defective. Other packages use them
// to test a recipe change before it goes into production (ADR 0177).
//
// Each recipe has one set that grows automatically. When an operator decides on a frame, [Keeper] adds the frame to
// that set in the same transaction, with a label from package truth. [Service] then copies the frame's image, because
// the original will expire. Service also lets users add results and files by hand.
package testset
