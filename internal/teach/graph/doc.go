// Package graph builds the ONNX graphs of anomaly models that are taught from example images.
//
// A frozen pretrained network, the backbone, computes features for each patch of an image. A patch's score is its
// distance to the nearest entry in a memory bank of good patches (PatchCore, Roth et al. 2022). There are three grades:
// "standard" uses a small backbone, "fine" a larger one, and "multiscale" runs the larger one at several scales. Given
// images of real defects, each grade can add a DefectHead, which this package trains.
//
// The package only writes graphs and computes statistics. Package train decodes the images and runs the graphs.
package graph
