// Package onnx parses and edits ONNX files without a runtime. It reads inputs, outputs, metadata, operators and
// opsets, traces a graph's preprocessing and score quantization, extends graphs, and inlines external data.
//
// Packages models and internal/modelimport decide what a graph is for and whether a node accepts it.
package onnx
