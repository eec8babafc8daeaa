// Package catalog decides which recipe revision and which model version judge a frame.
//
// It follows the recipe directory (catalog.go), restores a recipe whose file is broken (restore.go), activates and
// rolls back model versions (versions.go), applies activations made at other nodes (follow.go) and reports the state of
// all this (status.go). A change takes effect only when its model is loaded and warm.
//
// It runs no model and does not know the cluster or the configuration file.
package catalog
