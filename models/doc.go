// Package models implements the model repository: versioned folders of graph and manifest, their digests, a store that
// keeps them by digest, and the models that ship with the program.
//
// It parses and validates models. Package inference runs them. It does not know who decides which version is active.
package models
