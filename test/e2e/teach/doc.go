// Package teach tests how a node builds a model for a new product from sample images, and how it learns from
// dispositions.
package teach
