package device

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inference/schedule"
	"github.com/assay-vision/assay/inspection"
)

// stagingBytes limits the memory of the staged samples that wait for an accelerator. The limit applies separately to
// each model and priority. Once it is reached, new frames wait without being decoded.
const stagingBytes = 256 << 20

// laneReplica is a model's variant on an accelerator. A laneBuilder opens its lanes.
type laneReplica struct {
	replicaState
	model       *Model
	accelerator *accelerator
	all         []*lane
	// proven is true once every slot of every lane has reproduced a defect.
	proven atomic.Bool

	// The method `start` sets the remaining fields.
	lanes        *batch.Lanes
	stagingSlots *batch.Semaphore
	buffers      sync.Pool // buffers has the slots of one sample each, as *[][]byte.
}

var _ replica = (*laneReplica)(nil)

// lane is a batch.Lane with the bytes that it takes of the device's memory.
type lane struct {
	*batch.Lane
	memory int64
}

// start makes the replica ready for frames. The plan is nil if the lanes were not measured.
func (r *laneReplica) start(measured *plan.Plan) {
	var onRun func(int, time.Duration)
	if measured != nil {
		r.profile = r.model.newProfile(r.device, *measured)
		onRun = func(size int, took time.Duration) { r.profile.monitor.Observe(false, size, took) }
	}
	var lanes []*batch.Lane
	for _, l := range r.all {
		lanes = append(lanes, l.Lane)
	}
	r.lanes = batch.NewLanes(r.device.ID, lanes, onRun)
	if measured != nil {
		// The curve is incomplete if frames disturbed the measurement. The scheduler then learns the run times from
		// frames.
		_ = r.device.batcher.SetCurve(r.lanes, r.curve(measured))
	}
	sampleBytes := 0
	for _, spec := range r.specs {
		sampleBytes += spec.SampleBytes()
	}
	queue := r.model.pool.config.Batching.Queue
	slots := max(r.samplesInFlight(), min(stagingBytes/sampleBytes, queue))
	r.stagingSlots = batch.NewSemaphore(slots, queue, "for "+r.device.ID)
	r.buffers.New = func() any { return new(newSlots(r.specs)) }
}

// curve returns the time that each batch size takes of the device. It is nil unless the plan has all of these times.
func (r *laneReplica) curve(measured *plan.Plan) (c schedule.Curve) {
	for _, size := range r.lanes.BatchSizes() {
		n := r.lanes.Count(size)
		alone, hasAlone := measured.WithLanes(size, 1)
		busy, hasBusy := measured.WithLanes(size, n)
		if !hasAlone || !hasBusy {
			return nil
		}
		c = append(c, schedule.Point{
			Size:     size,
			Expected: max(busy.Median/time.Duration(n), 1),
			P99:      max(max(busy.P99, busy.Median)/time.Duration(n), 1),
			Speedup:  min(busy.Rate()/alone.Rate(), float64(n)),
		})
	}
	return c
}

func (r *laneReplica) queued() batch.Model { return r.lanes }

// decodeBytes returns 0, because samples arrive staged. The time to copy them is part of a lane's run time.
func (*laneReplica) decodeBytes(int) int { return 0 }

// samplesOnDevice counts the samples on the lanes, those of the next batch, and those of the batch that is being read.
func (r *laneReplica) samplesOnDevice() int {
	return r.lanes.Slots() + 2*slices.Max(r.lanes.BatchSizes())
}

func (r *laneReplica) samplesInFlight() int { return r.samplesOnDevice() + r.model.pool.config.Threads }

func (r *laneReplica) forecast(opts batch.Options, following batch.Reservation) (_ inspection.Forecast, idle bool) {
	staged, stagedFollowing := opts, following
	staged.Bytes = 0
	stagedFollowing.Bytes = 0
	run := r.device.batcher.Forecast(r.lanes, staged, stagedFollowing)
	if !run.Known() {
		return run, run.Wait == 0
	}
	// The CPU decodes this frame while the device is still busy with earlier frames. Subtract that overlap from the
	// wait for the device.
	stage := r.model.pool.cpu.batcher.Forecast(batch.NoModel, opts, following)
	return inspection.Forecast{
		Wait:  stage.Wait + max(0, run.Wait-stage.Done()),
		Takes: stage.Takes + run.Takes,
		Each:  max(stage.Each, run.Each),
	}.WithGuestLimitOf(run).WithGuestLimitOf(stage), run.Wait == 0
}

// do has two steps. A CPU worker stages the sample, and a lane then copies it into a batch and runs that. This way
// decoding and inference do not block each other.
func (r *laneReplica) do(ctx context.Context, t *Dispatcher, opts batch.Options, task batch.Task) error {
	defer task.Release()
	// Clear Standing, so that the scheduler does not reorder frames under overload. On an accelerator, filling batches
	// matters more.
	opts.Standing = schedule.Standing{}
	if opts.Reservation == nil {
		var release func()
		one := opts.ReservationOf(1)
		one.Arrived = true
		opts.Reservation, release = t.Reserve(one)
		defer release()
	}
	latest := func() (time.Time, bool) { return t.LatestAdmission(opts) }
	if err := r.stagingSlots.Acquire(ctx, opts, latest); err != nil {
		r.model.pool.config.Metrics.CountRejection(opts.Priority, err)
		return err
	}
	defer r.stagingSlots.Release(opts)
	slots, _ := r.buffers.Get().(*[][]byte)
	defer r.buffers.Put(slots)
	if err := t.stage(ctx, opts, task, *slots); err != nil {
		return err
	}
	return r.runOrFailOver(ctx, t, opts, task, *slots)
}

func (*laneReplica) doAll(ctx context.Context, t *Dispatcher, tasks []batch.Queued) {
	t.doEach(ctx, tasks)
}

// runOrFailOver runs a staged sample on the accelerator. If the accelerator fails or hangs, the sample is run again on
// the CPU.
func (r *laneReplica) runOrFailOver(
	ctx context.Context,
	t *Dispatcher,
	opts batch.Options,
	task batch.Task,
	slots [][]byte,
) error {
	var deviceErr error
	if !t.failedOver.Load() {
		onDevice, cancel := cancelledWith(ctx, r.live)
		wasRead, err := t.runStaged(onDevice, r, opts, task, slots)
		cancel()
		if wasRead {
			t.accelerated.Store(true)
		}
		refused := errors.Is(err, inspection.ErrDeadline) || errors.Is(err, inspection.ErrOverloaded)
		if wasRead || refused || ctx.Err() != nil {
			return err
		}
		deviceErr = err
		t.failedOver.Store(true)
	}
	onCPU := opts.OfFrame()
	onCPU.ModelName = opts.ModelName
	_, err := t.runStaged(ctx, t.standby, onCPU, task, slots)
	onlyThisSample := deviceErr != nil && r.live.Err() == nil && !errors.Is(deviceErr, inspection.ErrClosed)
	if err == nil && onlyThisSample && r.failures.add(deviceErr) == 1 {
		r.model.logOn(r.device).Warn(
			"an image failed on the device and was judged on the CPU; the model's status counts further failures",
			"error", deviceErr,
		)
	}
	return err
}

// close frees the lanes, and is idempotent. It returns without waiting, because the driver may hang.
func (r *laneReplica) close() {
	r.closeOnce.Do(func() {
		r.markClosed()
		r.device.batcher.Unregister(r.lanes)
		r.accelerator.goCall(r.closeLanes)
	})
}

func (r *laneReplica) closeLanes() {
	for _, l := range r.all {
		r.closeLane(l)
	}
}

func (r *laneReplica) closeLane(l *lane) {
	if err := l.Close(); err != nil {
		r.device.log.Error("close a session", "graph", r.graph, "error", err)
	}
	r.accelerator.memory.Add(-l.memory)
}
