// Package tiling splits a large image into overlapping tiles, merges the tiles' detections and stitches their anomaly
// maps. It is pure geometry, without pixels, models or threads. ../DESIGN.md explains the merging rules.
package tiling
