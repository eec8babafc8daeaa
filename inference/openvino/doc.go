// Package openvino calls OpenVINO's C API. The library is loaded at run time, so a program builds and runs without it.
//
// [Load] returns the process's [Core], which lists the devices and compiles an ONNX graph into [Request] values.
// [Target] builds a session.Network from such requests.
package openvino
