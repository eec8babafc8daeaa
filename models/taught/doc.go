// Package taught makes models from good pictures alone: a frozen network that was trained on photographs describes each
// place of a picture, and a place is as anomalous as it is unlike every place of the good pictures. This is PatchCore
// (Roth et al. 2022) with a random memory in place of a selected one.
//
// The package writes graphs and screens training images. It runs no graph and decodes no picture: package teach does.
package taught
