// Package modelimport recognizes the model family of a third-party ONNX graph and proposes a manifest for it.
//
// Each value has a confidence and a reason: known from the file, assumed for the family, or unknown.
// models.ParseManifest rejects the proposal until a person has filled in the unknown values. The package runs no
// graph.
package modelimport
