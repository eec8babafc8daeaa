// Package teach trains an anomaly model from images of good and bad parts (Train), and records the golden set of a
// model version (RecordGolden). Both load their own ONNX Runtime and need no running node.
//
// Package taught writes the graphs that this package runs.
package teach
