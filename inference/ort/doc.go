// Package ort runs graphs in ONNX Runtime, on the CPU, WebGPU and CUDA.
//
// [Load] finds and checks the shared library, and loads it once per process. The resulting [Library] lists the GPUs. A
// [Target] is one device, and loads a graph for package session. [Library.LoadGraph] and [Library.OpenNetwork] run
// graphs that have no manifest.
package ort
