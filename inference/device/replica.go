package device

import (
	"context"
	"fmt"
	"sync"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/imaging"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
)

// replica is a running copy of a model: one variant on one device. It is a *cpuReplica or a *laneReplica.
type replica interface {
	state() *replicaState
	// queued returns the key under which the device's batcher queues the replica's samples.
	queued() batch.Model
	// forecast estimates when the replica would finish a frame, and reports whether its device could start at once.
	forecast(opts batch.Options, following batch.Reservation) (f inspection.Forecast, idle bool)
	// decodeBytes returns how many of an image's bytes the device's own executor has to decode.
	decodeBytes(image int) int
	// samplesInFlight returns how many samples of one frame it takes to keep the device busy.
	samplesInFlight() int
	// do and doAll are like those of a batch.Batcher.
	do(ctx context.Context, t *Dispatcher, opts batch.Options, task batch.Task) error
	doAll(ctx context.Context, t *Dispatcher, tasks []batch.Queued)
}

// replicaState is what all replicas have in common.
type replicaState struct {
	device       *device
	graph        string                 // graph is the name of the model variant, such as "int8".
	specs        []imaging.Spec         // specs describes the inputs that the replica takes.
	rejected     []plan.RejectedVariant // variants that must not run on this device
	fallbacks    []string               // fallbacks says why batch sizes of the manifest are not used.
	cpuOperators []string
	profile      *profile // profile is nil if the replica runs without profiled settings.
	failures     sampleFailures

	// live is cancelled when the device or OpenVINO fails, or the replica is closed.
	live      context.Context
	cancel    context.CancelCauseFunc
	closeOnce sync.Once
}

func (r *replicaState) state() *replicaState { return r }

// markClosed makes the replica's frames go elsewhere.
func (r *replicaState) markClosed() {
	r.cancel(fmt.Errorf("session on %s: %w", r.device.ID, inspection.ErrClosed))
}

// run calls Batcher.Do on the replica's device, and counts the sample, unless it only repeats a frame for an Audit.
func (t *Dispatcher) run(ctx context.Context, r replica, opts batch.Options, task batch.Task) error {
	d := r.state().device
	err := d.batcher.Do(ctx, r.queued(), opts, task)
	if err == nil && !t.isAudit {
		d.samples.Inc()
	}
	return err
}
