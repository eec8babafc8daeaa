// Package models implements the model repository: versioned folders of graph and manifest, their digests, uploads and
// activations, and the models that ship with the program.
//
// It parses and validates models. Package inference runs them.
package models
