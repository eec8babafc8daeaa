// Package backend is the interface between the engine and the libraries that run neural networks. It loads no library
// itself, so the engine and its tests build without one.
package backend

import (
	"context"

	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/models"
)

// Runtime loads models onto devices.
type Runtime interface {
	// Open loads m onto one device and warms it up at every batch size, so that the first frame is not slower than
	// later ones. It never falls back to another device. Errors wrap inspection.ErrUnavailable (the device cannot be
	// used, or cannot run this graph), ErrDeviceLost, or ErrInvalid (a graph is damaged or does not match its
	// manifest).
	Open(ctx context.Context, m *models.Model, o OpenOptions) (Session, error)
}

// OpenOptions says how a model is opened.
type OpenOptions struct {
	// Device is the ID of an inspection.Device. The default is the CPU.
	Device string
	// Variant is the name of a graph in the manifest. The default is models.DefaultVariant. The manifest says which
	// runtime runs it, and in which precision.
	Variant string
	// LaneSize, if it is not 0, opens a lane of an accelerator: a session for this one batch size, which the manifest
	// need not list. Open fails with inspection.ErrUnavailable if the graph cannot take such a batch, or if it mixes
	// the samples by design. Open does not compare a batch's outputs with those of single samples, because the engine
	// verifies every slot of a lane. The caller must make all calls for a lane, from Open to Close, on one locked OS
	// thread. Only Batch.Release may be called elsewhere.
	LaneSize int
	// Bytes gives the session the inputs of models.Manifest.WithByteInputs. The conversion to the graph's own inputs
	// then runs on the device.
	Bytes bool
	// Graphs keeps a graph between the calls that open its lanes, so that the file is read only once. It may be nil.
	Graphs *GraphCache
	// MaxLeases is how many batches of each size are expected to be in use at once. Tensors are preallocated for that
	// many calls to Session.Lease. OpenVINO on the CPU keeps as many copies of the graph, and further runs wait.
	MaxLeases int
	// IntraOpThreads is the number of threads for ParallelBatch.RunParallel. On a CPU, a value of 2 or more enables
	// RunParallel, at the cost of a second copy of the weights.
	IntraOpThreads int
	// Warm lets the caller schedule the model's warm-up runs. It must call run once the given number of threads (1 or
	// IntraOpThreads) may be used, and return run's error. If Warm is nil, warm-ups start immediately.
	Warm func(ctx context.Context, threads int, run func() error) error
}

// CPU is the device ID of the processor. A session on the CPU runs on the calling thread.
const CPU = "cpu"

// Session is one loaded and warmed model. It may be shared by goroutines.
type Session interface {
	// BatchSizes returns the supported batch sizes in ascending order. These are the manifest's sizes, or [1] if the
	// graph does not support batching. The caller must not modify the slice.
	BatchSizes() []int
	// Lease returns the tensors for one batch, for exclusive use until Release. size must be one of BatchSizes. It
	// never blocks.
	Lease(size int) (Batch, error)
	// Device returns the ID of the device that runs the network, such as cpu, cuda:0, webgpu:0 or openvino:GPU.
	Device() string
	// Fallbacks returns the reasons, if any, why the graph cannot use the batch sizes in its manifest.
	Fallbacks() []string
	// Close frees the session as soon as all leased batches have been released. It is safe to call Close twice.
	Close() error
}

// Offloaded is a Session that runs on an accelerator.
type Offloaded interface {
	Session
	// DeviceMemory returns how many bytes of the device's memory the session uses. The figure is an estimate if the
	// driver gives none.
	DeviceMemory() int64
	// CPUOperators returns the sorted types of the operators, such as NonZero, that the device's provider leaves to the
	// CPU although they compute on the image's data.
	CPUOperators() []string
}

// Batch contains the tensors for one run of a model.
type Batch interface {
	// Inputs returns the memory of each input in manifest order, with the samples stored consecutively. It is 64-byte
	// aligned C memory, valid until Release.
	Inputs() [][]byte
	// Run runs the network and returns the outputs listed in the manifest. They are valid until the next Run or
	// Release. The error wraps inspection.ErrDeviceLost if the driver reports a lost device.
	Run() ([]decode.Output, error)
	// Release returns the tensors to the session. The caller must not use them afterwards.
	Release()
}

// ParallelBatch is a Batch that can spread one run of the model over several threads (intra-op parallelism). The caller
// must ensure that those threads are idle.
type ParallelBatch interface {
	Batch
	// RunParallel is like Run, but uses the number of threads given by OpenOptions.IntraOpThreads.
	RunParallel() ([]decode.Output, error)
}
