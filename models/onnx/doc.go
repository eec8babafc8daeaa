// Package onnx reads what an ONNX file says of itself: inputs, outputs, metadata, operators, opsets, and how much of it
// is weights. It traces how a graph prepares its image and ends its scores. It also extends and edits graphs, and
// inlines their external data. It runs nothing.
//
// It does not know what a graph is for, nor which graphs a node takes; package models and package proposal do.
package onnx
