// Package vision has the classical image operations that the locator, the tools and teaching share: rasters and
// sampling, regions, morphology, histograms, least-squares fits, and the model of a part's background. Look here before
// you write a loop over pixels.
//
// The names follow OpenCV and HALCON, and the tests compare the results with OpenCV's. The package itself is pure Go,
// because the command line, which is built without cgo, imports the tools to validate recipes.
package vision
