// Package gpu tests nodes that run their models through the WebGPU provider, on lavapipe: a Vulkan driver that needs no
// card. The tests with the build tag "acceptance" take minutes; `make test SUITE=gpu` runs them.
// `make test SUITE=cuda` runs the test with real images on an NVIDIA card.
package gpu
