// Package chart draws PNG images: curves over the unit square, matrices of counts, and frames with what was found on
// them. It needs the standard library alone.
package chart
