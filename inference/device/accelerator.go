package device

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/batch"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	defaultRunTimeout = 5 * time.Second
	// runTimeoutFactor extends the timeout for slow models: a run may take this many times as long as the previous run.
	runTimeoutFactor = 5
	// compileTimeout is the time limit for a model's first run on a device. It is long because the driver may have to
	// compile shaders or tune kernels.
	compileTimeout = 2 * time.Minute
	// openTimeout is the time limit for opening a session, including its warm-up runs.
	openTimeout = 15 * time.Minute
	// maxFailedRuns is the number of consecutive failed runs after which a device is considered lost, whatever the
	// errors were.
	maxFailedRuns = 8
)

// accelerator is a GPU or an NPU, with the batcher that feeds it and the watchdog that notices when it fails.
type accelerator struct {
	device
	queue      *batch.Accelerator // queue is nil if the device is unusable.
	runTimeout time.Duration
	faults     *prometheus.CounterVec // labelled with the kind of fault
	memory     atomic.Int64           // memory is how many bytes of the device's memory its lanes use.

	mu      sync.Mutex
	state   inspection.DeviceState
	since   time.Time
	message string
	// usable is a context that is cancelled when the device fails, which invalidates all sessions on the device. Each
	// recovery attempt creates a new context.
	usable     context.Context
	cancel     context.CancelCauseFunc
	calls      int // calls into the driver that have not returned
	failedRuns int // number of consecutive failed runs
	changed    syncutil.Broadcast
}

func (p *Pool) newAccelerator(info inspection.Device) (_ *accelerator, err error) {
	d := &accelerator{
		device:     p.newDevice(info),
		runTimeout: cmp.Or(p.config.Devices.RunTimeout, defaultRunTimeout),
		faults:     p.metrics.faults.MustCurryWith(prometheus.Labels{"device": info.ID}),
	}
	// Create the counters at zero, because otherwise an alert on their increase would miss the first fault.
	d.faults.WithLabelValues(inspection.DeviceLost.String())
	d.faults.WithLabelValues(inspection.DeviceHung.String())
	d.setState(inspection.DeviceReady, "")
	d.beginAttempt()
	if d.Problem != "" {
		d.log.Warn("device cannot be used; the node goes on without it", "reason", d.Problem)
		d.setState(inspection.DeviceUnusable, d.Problem)
		d.cancel(fmt.Errorf("%w: %s", inspection.ErrUnavailable, d.Problem))
		return d, nil
	}
	if d.queue, err = batch.NewAccelerator(p.config.Batching, d.log, p.config.Metrics); err != nil {
		return nil, err
	}
	d.batcher = d.queue.Batcher
	return d, nil
}

func (d *accelerator) status() inspection.DeviceStatus {
	d.mu.Lock()
	defer d.mu.Unlock()
	return inspection.DeviceStatus{
		Device:  d.Device,
		State:   d.state,
		Since:   d.since,
		Message: d.message,
	}
}

// setState changes the device's state and wakes any waiters. The caller must hold d.mu, except while the device is
// being constructed.
func (d *accelerator) setState(state inspection.DeviceState, message string) {
	if d.state != state {
		d.since = time.Now()
	}
	d.state = state
	d.message = message
	d.changed.Notify()
}

// context returns a context that is cancelled when the device fails. If the device is down, the context is already
// cancelled.
func (d *accelerator) context() context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.usable
}

// beginAttempt lets sessions be opened on a failed device again, to try to recover it. The device's reported state
// stays the same until markReady is called.
func (d *accelerator) beginAttempt() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usable, d.cancel = context.WithCancelCause(context.Background())
	d.failedRuns = 0
}

// markReady marks the device as ready, unless it has failed again since beginAttempt. It reports whether the device is
// ready.
func (d *accelerator) markReady() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.usable.Err() != nil {
		return false
	}
	if d.state != inspection.DeviceReady {
		d.log.Info("device has passed its check and judges frames again")
		d.setState(inspection.DeviceReady, "")
	}
	return true
}

// fail takes the device out of use. All frames that are queued for the device move to the CPU immediately.
func (d *accelerator) fail(state inspection.DeviceState, reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.usable.Err() != nil && state != inspection.DeviceHung {
		return // the device is already down, so this is a follow-up error
	}
	remedy := "its models run on the CPU, and the node keeps trying to recover the device; " +
		"look for the driver's messages in the system log, and restart the node if the device stays down"
	if state == inspection.DeviceHung {
		remedy = "its models run on the CPU until the call returns; " +
			"look for the driver's messages in the system log, and restart the machine if it does not"
	}
	if d.state == inspection.DeviceReady {
		d.faults.WithLabelValues(state.String()).Inc()
		d.log.Warn("device has failed; its models fail over to the CPU", "state", state.String(), "reason", reason)
	}
	d.setState(state, reason+": "+remedy)
	d.cancel(fmt.Errorf("%w: %s: %s", inspection.ErrDeviceLost, d.ID, reason))
}

// watch runs the driver call f under a watchdog. If f exceeds the time limit, the device is marked as hung, so that
// other goroutines stop waiting for the device. watch itself blocks until f returns, because driver calls cannot be
// interrupted.
func (d *accelerator) watch(limit time.Duration, f func() error) error {
	d.addCalls(1)
	defer d.addCalls(-1)
	limit = max(limit, d.runTimeout)
	watchdog := time.AfterFunc(limit, func() {
		d.fail(inspection.DeviceHung,
			fmt.Sprintf("a call has not returned after %v", limit.Round(100*time.Millisecond)))
	})
	defer watchdog.Stop()
	err := f()
	if errors.Is(err, inspection.ErrDeviceLost) {
		d.fail(inspection.DeviceLost, err.Error())
	}
	return err
}

func (d *accelerator) addCalls(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls += n
	if d.calls == 0 {
		d.changed.Notify()
	}
}

// countRun records the outcome of a run, and marks the device as lost after maxFailedRuns consecutive failures. This is
// needed because a dead device cannot always be recognised from the driver's error message.
func (d *accelerator) countRun(err error) {
	d.mu.Lock()
	d.failedRuns++
	if err == nil {
		d.failedRuns = 0
	}
	dead := d.failedRuns >= maxFailedRuns
	d.mu.Unlock()
	if dead {
		d.fail(inspection.DeviceLost,
			fmt.Sprintf("%d runs in a row have failed, the last with: %v", maxFailedRuns, err))
	}
}

// goCall runs f in a new goroutine, and tracks it as an outstanding driver call.
func (d *accelerator) goCall(f func()) {
	d.addCalls(1)
	go func() {
		defer d.addCalls(-1)
		f()
	}()
}

// await blocks until done() returns true, and calls done with d.mu held. If the stop channel is closed first, await
// returns false.
func (d *accelerator) await(stop <-chan struct{}, done func() bool) bool {
	for {
		d.mu.Lock()
		changed := d.changed.Next()
		ok := done()
		d.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-stop:
			return false
		}
	}
}

// awaitIdleOrHung waits until all driver calls have returned or the device is marked as hung.
func (d *accelerator) awaitIdleOrHung() {
	d.await(nil, func() bool {
		return d.calls == 0 || d.state == inspection.DeviceHung
	})
}

// detach calls f in a new goroutine, so that a hung GPU driver cannot block the caller. If the device fails while f is
// running, detach cancels f's context and returns an error at once. Any late result from f goes to `discard`.
func detach[T any](
	ctx context.Context,
	d *accelerator,
	f func(context.Context) (T, error),
	discard func(T),
) (result T, err error) {
	ctx, cancel := cancelledWith(ctx, d.context())
	defer cancel()
	type outcome struct {
		value T
		err   error
	}
	done := make(chan outcome)
	d.goCall(func() {
		var o outcome
		o.err = inspection.CatchPanic(func() (err error) {
			o.value, err = f(ctx)
			return err
		})
		select {
		case done <- o:
		case <-ctx.Done():
			if o.err == nil {
				discard(o.value)
			}
		}
	})
	select {
	case o := <-done:
		return o.value, o.err
	case <-ctx.Done():
		return result, context.Cause(ctx)
	}
}

// cancelledWith returns a child of ctx that is also cancelled when `other` is cancelled. The cancellation cause is
// passed on.
func cancelledWith(ctx, other context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if other.Err() != nil {
		cancel(context.Cause(other))
	}
	stop := context.AfterFunc(other, func() { cancel(context.Cause(other)) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}
