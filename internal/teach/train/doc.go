// Package train trains an anomaly detection model from example images (Train). The model compares each patch of an
// image with a memory bank of patches from good parts. Given enough bad parts, it can also learn a defect head.
//
// The package also records a model version's golden set (RecordGolden): test images with the outputs that the version
// must reproduce. Both functions load their own ONNX Runtime and need no running node. Package graph builds the ONNX
// graphs that this package runs.
package train
