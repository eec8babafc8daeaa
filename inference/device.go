package inference

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assay-vision/assay/inference/backend"
	"github.com/assay-vision/assay/inference/plan"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// DeviceConfig says which devices an engine may use. The CPU always takes over from a device that fails.
type DeviceConfig struct {
	// List contains the devices in order of preference. A device whose Problem is set is reported as unusable. If the
	// CPU is not listed, it is used only as a fallback when no listed device can run a model.
	List []inspection.Device
	// CPU describes the processor, whether or not List contains it. The default is a processor without OpenVINO.
	CPU inspection.Device
	// Auto benchmarks each model on each device and prefers the fastest device, regardless of the order of List.
	Auto bool
	// RunTimeout is how long a model may run on a GPU before the GPU counts as hung. Slow models get longer; see
	// runTimeoutFactor. The default is 5 s.
	RunTimeout time.Duration
}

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

// device is the CPU or an accelerator, together with the batcher that feeds it. The CPU's batcher has one worker for
// each engine thread. An accelerator's batcher has a single worker, because the device runs one batch at a time. See
// docs/adr/0057.
type device struct {
	inspection.Device
	// prefersOpenVINO is true for the CPU if the settings list openVINOCPU.
	prefersOpenVINO bool
	batcher         *Batcher // nil if the device is unusable
	runTimeout      time.Duration
	log             *slog.Logger
	samples         prometheus.Counter
	faults          *prometheus.CounterVec // labelled with the kind of fault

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

// startDevices creates the CPU and the listed devices, and starts their batchers.
func (e *Engine) startDevices(config Config) error {
	cpu := cmp.Or(config.Devices.CPU, inspection.Device{ID: backend.CPU, Provider: backend.CPU, Name: plan.CPUName()})
	var list []inspection.Device
	prefersOpenVINO := false
	for _, d := range config.Devices.List {
		if d.ID == openVINOCPU && d.Problem == "" { // These are the same cores, and no further device.
			prefersOpenVINO = true
			d = cpu
		}
		if d.ID != backend.CPU || !e.shareCPU {
			list = append(list, d)
		}
		e.shareCPU = e.shareCPU || d.ID == backend.CPU
	}
	if !e.shareCPU {
		list = append(list, cpu)
	}
	for _, info := range list {
		d := e.newDevice(info, config.Devices.RunTimeout)
		e.devices = append(e.devices, d)
		batching := BatcherConfig{
			Workers:   1,
			Queue:     config.Queue,
			MaxDelay:  config.MaxBatchDelay,
			ReadAsync: true,
			Prefill:   true,
		}
		switch {
		case d.isCPU():
			batching = BatcherConfig{
				Workers:  config.Threads,
				Queue:    config.Queue,
				MaxDelay: config.MaxBatchDelay,
				Yield:    true,
			}
			d.prefersOpenVINO = prefersOpenVINO
			e.cpu = d
		case d.Problem != "":
			d.log.Warn("device cannot be used; the node goes on without it", "reason", d.Problem)
			d.setState(inspection.DeviceUnusable, d.Problem)
			d.cancel(fmt.Errorf("%w: %s", inspection.ErrUnavailable, d.Problem))
			continue
		}
		var err error
		if d.batcher, err = newBatcher(batching, d.log, e.metrics); err != nil {
			return err
		}
	}
	e.batcher = e.cpu.batcher
	for _, d := range e.accelerators() {
		e.supervisors.Go(func() { e.supervise(d) })
	}
	return e.batcher.SetCurve(stagingSession{}, stagingCurve)
}

func (e *Engine) newDevice(info inspection.Device, runTimeout time.Duration) *device {
	if runTimeout == 0 {
		runTimeout = defaultRunTimeout
	}
	d := &device{
		Device:     info,
		runTimeout: runTimeout,
		log:        e.log.With("device", info.ID),
		samples:    e.metrics.deviceSamples.WithLabelValues(info.ID),
		faults:     e.metrics.deviceFaults.MustCurryWith(prometheus.Labels{"device": info.ID}),
	}
	if !d.isCPU() {
		// Create the counters at zero, because otherwise an alert on their increase would miss the first fault.
		d.faults.WithLabelValues(inspection.DeviceLost.String())
		d.faults.WithLabelValues(inspection.DeviceHung.String())
	}
	d.setState(inspection.DeviceReady, "")
	d.beginAttempt()
	return d
}

// accelerators returns all devices except the CPU, leaving out any that were already unusable when the engine started.
func (e *Engine) accelerators() []*device {
	return slices.DeleteFunc(slices.Clone(e.devices), func(d *device) bool {
		return d.isCPU() || d.batcher == nil
	})
}

// Devices returns the state of each configured device and of the CPU.
func (e *Engine) Devices() []inspection.DeviceStatus {
	out := make([]inspection.DeviceStatus, len(e.devices))
	for i, d := range e.devices {
		out[i] = d.status()
	}
	return out
}

func (d *device) isCPU() bool { return d.ID == backend.CPU }

func (d *device) status() inspection.DeviceStatus {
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
func (d *device) setState(state inspection.DeviceState, message string) {
	if d.state != state {
		d.since = time.Now()
	}
	d.state = state
	d.message = message
	d.changed.Notify()
}

// context returns a context that is cancelled when the device fails. If the device is down, the context is already
// cancelled.
func (d *device) context() context.Context {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.usable
}

// beginAttempt lets sessions be opened on a failed device again, to try to recover it. The device's reported state
// stays the same until markReady is called.
func (d *device) beginAttempt() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.usable, d.cancel = context.WithCancelCause(context.Background())
	d.failedRuns = 0
}

// markReady marks the device as ready, unless it has failed again since beginAttempt. It reports whether the device is
// ready.
func (d *device) markReady() bool {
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
func (d *device) fail(state inspection.DeviceState, reason string) {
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
func (d *device) watch(limit time.Duration, f func() error) error {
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

func (d *device) addCalls(n int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.calls += n
	if d.calls == 0 {
		d.changed.Notify()
	}
}

// countRun records the outcome of a run, and marks the device as lost after maxFailedRuns consecutive failures. This is
// needed because a dead device cannot always be recognised from the driver's error message.
func (d *device) countRun(err error) {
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
func (d *device) goCall(f func()) {
	d.addCalls(1)
	go func() {
		defer d.addCalls(-1)
		f()
	}()
}

// await blocks until done() returns true, and calls done with d.mu held. If the stop channel is closed first, await
// returns false.
func (d *device) await(stop <-chan struct{}, done func() bool) bool {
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
func (d *device) awaitIdleOrHung() {
	d.await(nil, func() bool {
		return d.calls == 0 || d.state == inspection.DeviceHung
	})
}

// detach calls f in a new goroutine, so that a hung GPU driver cannot block the caller. If the device fails while f is
// running, detach cancels f's context and returns an error at once. Any late result from f goes to `discard`. For the
// CPU, f is called directly.
func detach[T any](
	ctx context.Context,
	d *device,
	f func(context.Context) (T, error),
	discard func(T),
) (result T, err error) {
	if d.isCPU() {
		return f(ctx)
	}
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
