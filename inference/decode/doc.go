// Package decode converts a graph's output tensors into candidates in frame pixels. It has one decoder for each output
// layout that a manifest can name, with non-maximum suppression and connected-component labelling.
//
// It does not run graphs, preprocess images or apply recipes.
package decode
