// Package oip serves the Open Inference Protocol (KServe v2) over gRPC and REST. It converts requests to tensors, and
// checks shapes and lengths before it allocates memory for them. It knows nothing of frames, recipes or results.
package oip
