package session

import (
	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inspection"
)

// Target is a library together with the device on which the library runs graphs.
type Target interface {
	// Load loads a graph. It must not modify g, which other sessions may share.
	Load(g *Graph, o backend.OpenOptions) (Network, error)
}

// Network is a graph that a library has loaded. A method's error wraps inspection.ErrDeviceLost if the driver reports a
// lost device.
type Network interface {
	// Traits says how the session must treat the network.
	Traits() Traits
	// Bind prepares runs that read the inputs in b. Each element of shapes is the shape that an output has in every
	// run, or nil if that shape is unknown or can vary. The whole slice is nil before the first run.
	Bind(b *Buffers, shapes [][]int64) (Binding, error)
	// Keep is called once, when the session knows its batch sizes. Bind gets no other size afterwards.
	Keep(sizes []int) error
	// Memory estimates the main memory of the weights.
	Memory() inspection.MemoryCost
	// Close frees the network. It is called once, after all bindings have been closed.
	Close() error
}

// Traits are the properties in which the networks of the libraries differ.
type Traits struct {
	// SmallestSizeOnly is true if the manifest's further batch sizes would cost more than they gain.
	SmallestSizeOnly bool
	// Parallel is true if a run can use OpenOptions.IntraOpThreads threads.
	Parallel bool
	// WarmUps is how many runs each batch size needs until all of its memory has been touched. It is at least 1.
	WarmUps int
}

// Binding connects a network to the memory of one batch. It is not safe for concurrent use.
type Binding interface {
	// Run runs the network, on several threads if parallel is set. It writes the Shape and Data of each element of
	// outputs, which is the same slice in every call and has the order of Signature.Outputs.
	Run(outputs []decode.Output, parallel bool) error
	// Release frees the outputs that the library allocated in the last run.
	Release()
	// Close frees the binding. Its Buffers are freed afterwards.
	Close()
}

// CompileError is the error of Network.Bind if the library finds, without a run, that the graph cannot take the batch.
type CompileError struct{ Err error }

func (e CompileError) Error() string { return e.Err.Error() }

func (e CompileError) Unwrap() error { return e.Err }

// Accelerated is a Network that knows how it uses an accelerator. See backend.Offloaded for the methods.
type Accelerated interface {
	Network
	// DeviceMemory returns 0 if the driver gives no figure.
	DeviceMemory() int64
	CPUOperators() []string
}
