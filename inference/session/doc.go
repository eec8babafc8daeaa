// Package session implements backend.Session for any library that runs neural networks.
//
// [ReadGraph] checks a model's graph against its manifest, and adapts the graph. [Open] loads the graph through a
// [Target], finds out which batch sizes work, and warms the model up. A [Session] can be shared, because each caller
// leases its own tensors outside the Go heap.
//
// Packages ort and openvino implement [Target], and package runtimes chooses between them.
package session
