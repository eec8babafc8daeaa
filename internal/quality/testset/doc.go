// Package testset keeps sets of images with truth, on which drafts are replayed (ADR 0072).
//
// The store writes the items of a recipe's own set together with each decision, by the rule of package truth. This
// package copies their images, and adds what people choose. It judges nothing.
package testset
