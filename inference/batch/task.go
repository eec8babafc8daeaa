package batch

import (
	"time"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/decode"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// Model is what a task runs on. For a CPU, it is a backend.Session or NoModel. For an Accelerator, it is a *Lanes.
type Model interface {
	BatchSizes() []int
	Device() string
}

// Reservation announces samples that a frame will queue later.
type Reservation = schedule.Reservation[Model]

// Task is the work for one sample, which is one image in a batch. The batcher calls Fill and then Read, each at most
// once and never concurrently. Finally the batcher calls Release exactly once.
type Task interface {
	// Fill writes the sample into its slot of each input tensor. worker is the index of the calling CPU worker, and
	// has no meaning on an accelerator.
	Fill(worker int, slots [][]byte) error
	// Read extracts this sample's result from the batch's outputs. The argument `at` is the sample's index in the
	// batch. The model ran from `start` to `end`.
	Read(outs []decode.Output, at int, start, end time.Time) error
	// Release frees the task's resources.
	Release()
}

// Options describes a task's priority, deadline and cost to the scheduler.
type Options struct {
	Priority inspection.Priority
	Line     string // Line names the production line whose share of the device the task uses.
	Origin   inspection.Origin
	Deadline time.Time // zero if the task has no deadline
	// Source and Bytes are used to predict how long Fill will spend decoding the image. Bytes is 0 if there is nothing
	// to decode.
	Source schedule.Source
	Bytes  int
	// Following is how many more tasks the same frame will queue later, for example one for each remaining tile.
	Following int
	// Continues is true if the frame queues its next step as soon as this task has run.
	Continues bool
	SavesCPU  bool // see schedule.Sample
	// Standing summarises how often the frame's line and camera have recently missed deadlines. An overloaded node uses
	// it to treat the cameras of a line fairly.
	Standing schedule.Standing
	// Reservation is the capacity that was reserved for this sample before it was queued, or nil.
	Reservation *Reservation
	// Trial is true if the task belongs to a trial in the recipe editor.
	Trial bool
	// ModelName is the name of the task's model in the metrics, or "" if the task has no model.
	ModelName string
	// Standby takes over if the task's run fails on the CPU. It may be nil.
	Standby *Standby
}

// Standby is a second session on the CPU, with the same inputs and outputs as the first.
type Standby struct {
	Session backend.Session
	// OnTakeOver is called when Session has judged a sample on which the first session failed with `cause`.
	OnTakeOver func(cause error)
}

// Yields reports whether the task gives way to production; see schedule.Yields.
func (o Options) Yields() bool { return schedule.Yields(o.Priority, o.Deadline) }

// OfFrame returns only those options that all tasks of a frame have in common.
func (o Options) OfFrame() Options {
	return Options{Priority: o.Priority, Line: o.Line, Origin: o.Origin, Deadline: o.Deadline}
}

// ReservationOf returns a reservation for n tasks with these options.
func (o Options) ReservationOf(n int) Reservation {
	return Reservation{
		Priority:  o.Priority,
		Line:      o.Line,
		Deadline:  o.Deadline,
		Source:    o.Source,
		Bytes:     o.Bytes,
		Remaining: n,
	}
}

// toSample builds the queue entry for a task.
func (o Options) toSample(model Model, arrival time.Time) schedule.Sample[Model, *request] {
	return schedule.Sample[Model, *request]{
		Session:   model,
		Priority:  o.Priority,
		Line:      o.Line,
		Origin:    o.Origin,
		Deadline:  o.Deadline,
		Arrival:   arrival,
		Source:    o.Source,
		Bytes:     o.Bytes,
		Following: o.Following,
		Continues: o.Continues,
		SavesCPU:  o.SavesCPU,
		Standing:  o.Standing,
	}
}
