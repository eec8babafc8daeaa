// Package ort implements inference.Runtime. ONNX Runtime runs graphs on the CPU, WebGPU and CUDA. If OpenVINO is
// installed, it runs the variants that ask for it on the CPU, and all graphs on Intel's GPUs.
//
// [New] finds and checks ONNX Runtime's shared library, and loads it once per process. The resulting [Runtime] lists the
// devices and opens sessions. A [Session] is one model on one device. It can be shared, because each caller leases its
// own tensors outside the Go heap.
//
// Frames, recipes, queueing and the choice of a model's device are handled by package inference.
package ort
