// Package taught builds anomaly models from good images. Frozen backbones compute features for each patch of an image,
// and a patch's score is its distance to the nearest one in a memory bank of good patches (PatchCore, Roth et al.
// 2022). Grade fine has another backbone. Given real defects, both grades add a Classifier, which this package trains.
//
// The package writes graphs and computes statistics. It runs no graph and decodes no image: package teach does.
package taught
