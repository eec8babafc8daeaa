package inspection

import (
	"context"
	"io"
	"time"
)

// RecipeStatus is a recipe and its state on this node.
type RecipeStatus struct {
	Recipe *Recipe
	Model  ModelRef // Model is the model version that the recipe currently uses.
	// Ready is true if frames can be judged. If Unloaded is also true, the first frame must wait for the recipe to
	// load.
	Ready bool
	// Unloaded means that the recipe is not in memory, because no station needs it. It is loaded when a job order,
	// camera or frame refers to it.
	Unloaded bool
	// Loading means that the recipe's model is being loaded. If neither Ready nor Loading is set, Message says why.
	Loading bool
	Message string // Message explains why the recipe is not ready, or why the recipe's local file is not in use.
	// Problems contains each line of an active recipe's Message with its code.
	Problems []Problem
	// Revision is the recipe's stored revision. Revision.Number is 0 if the recipe comes from a local file that has not
	// been accepted into the database yet.
	Revision ConfigRevision
}

// Warm reports whether the recipe is ready and in memory, so that a frame need not wait for a model to load.
func (s RecipeStatus) Warm() bool { return s.Ready && !s.Unloaded }

// MemoryCost is the main memory that a recipe or a model uses, in bytes.
type MemoryCost struct {
	Own int64
	// Shared is the memory of the pretrained feature extractor (backbone), which several models can share.
	Shared int64
}

// MemoryStatus describes a node's main memory, in bytes.
type MemoryStatus struct {
	Resident, Limit int64
	Loaded          map[string]MemoryCost // keyed by recipe name
	Unloaded        []string
}

// ModelState is the load state of a model version.
type ModelState uint8

// The values of ModelState. The numbers match those in the API.
const (
	ModelUnspecified ModelState = iota
	ModelUnloaded
	ModelLoading
	ModelReady
	ModelFailed
)

// ModelStatus is a model version and its state on this node.
type ModelStatus struct {
	Ref         ModelRef
	Task        string // detect, classify, anomaly, segment
	Description string
	Labels      []string
	Inputs      []ModelInput
	Decoder     string
	BatchSizes  []int
	Active      bool
	State       ModelState
	Message     string   // why the model failed, or why it cannot use a device
	Devices     []string // IDs of the devices that run the model, preferred device first
	// CPUOperators lists the types of the operators that the preferred device's provider leaves to the CPU.
	CPUOperators []string
	// Graph names the variant that the preferred device runs, and GraphReason says why. Both are empty unless the
	// version has variants and is loaded.
	Graph, GraphReason string
	// Added is the revision that added the version. It is zero for a folder that the plant has not accepted.
	Added ConfigRevision
}

// ModelInput is one input tensor of a model.
type ModelInput struct {
	Name, Layout, Type      string // Layout: NCHW or NHWC; Type: float32 or uint8
	Width, Height, Channels int
}

// ModelProfile is the measured performance and execution plan of a model version on this node.
type ModelProfile struct {
	Model      ModelRef
	Device     string
	Surface    []ProfilePoint
	Throughput ProfilePoint
	// Idle is the configuration for a single frame on an idle node. If it is nil, the Throughput configuration is
	// always used.
	Idle     *ProfilePoint
	Measured time.Time
	Took     time.Duration
	Cached   bool // the profile was measured before the node last started
	Complete bool
	// Loaded is true if the model is loaded with settings chosen by profiling. The remaining fields are valid only if
	// Loaded is true.
	Loaded bool
	// Waits is true if the chosen configuration will take effect only when the model is next loaded.
	Waits      bool
	DriftRatio float64
	Drifted    bool
	Narrow     RunEstimate // single-threaded runs
	Wide       RunEstimate // multi-threaded runs
	// Refused lists the variants of the model that were not profiled. Each entry is a message with the reason and the
	// remedy.
	Refused []string
}

// ProfilePoint is one execution configuration and its measured run time.
type ProfilePoint struct {
	Variant                 string
	Threads, Callers, Batch int
	Median, P99             time.Duration
	Rate                    float64 // Rate is the total throughput of all concurrent runs, in samples per second.
	Runs                    int
}

// RunEstimate summarises observed run times.
type RunEstimate struct {
	Runs      int
	Mean, P99 time.Duration
}

// ModelUpload receives the files of a model version, one after another. For each file, call File and then Write. Always
// call Close, which discards the upload unless it was committed.
type ModelUpload interface {
	io.Writer
	File(name string, size int64, sha256 string) error
	// Check is a dry run of Commit: it validates the version without adding it.
	Check() (ModelRef, error)
	Commit(ctx context.Context) (ref ModelRef, existed bool, err error)
	Close() error
}
