// Package runtimes implements backend.Runtime. It finds the devices, and chooses the library that runs a graph. ONNX
// Runtime runs graphs on the CPU, WebGPU and CUDA. If OpenVINO is installed, it runs the variants that ask for it on
// the CPU, and all graphs on Intel's GPUs.
//
// Frames, recipes, queueing and the choice of a model's device are handled by package inference.
package runtimes
