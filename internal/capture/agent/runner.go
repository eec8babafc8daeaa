package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

const (
	// retryOffline and retryInvalid are the delays before reopening a source that was offline or refused its settings,
	// respectively. Refused settings may work later, for example once the camera is replaced or a network share is
	// mounted.
	retryOffline = time.Second
	retryInvalid = 10 * time.Second
	// retireWait is how long a live camera may keep sending its buffered frames after a configuration reload has
	// stopped it.
	retireWait = 5 * time.Minute
	// drainWait is the longest time spent reading a camera's remaining frames when it is stopped. A limit is needed
	// because the device may keep producing more.
	drainWait = time.Second
)

// runner runs one camera with one configuration. It acts as the stream's camera.Source and reopens the underlying
// device when necessary, so the stream and its buffered frames survive a reconnection.
type runner struct {
	cam       Camera
	traits    traits
	simulated bool
	claims    *claims
	base, log *slog.Logger // The two loggers differ only in that `log` adds the camera's name.
	retired   context.Context
	retire    context.CancelFunc
	stream    atomic.Pointer[camera.Stream]
	input     atomic.Pointer[input] // the most recently opened input
	tap       tap
	trial     atomic.Pointer[settingsTrial]

	// The following fields are used only by Next and Close.
	open     bool
	drainEnd time.Time

	mu sync.Mutex
	// state is the camera's state while its image source is closed. While the source is open, this field is empty and
	// the source reports the state.
	state         camera.State
	problem       error
	previousStats camera.LiveStats // previousStats adds up the counters from before the source was last reopened.
	history       history
}

func newRunner(c Camera, claims *claims, log *slog.Logger) *runner {
	r := &runner{
		cam:       c,
		traits:    c.traits(),
		simulated: c.simulated(),
		claims:    claims,
		state:     camera.Connecting,
		base:      log,
		log:       log.With("camera", c.Name),
	}
	r.retired, r.retire = context.WithCancel(context.Background())
	return r
}

// run streams the camera's frames until a reload stops the camera or ctx ends. The only error it returns is
// ErrUnrecorded.
func (r *runner) run(ctx context.Context, client Client) error {
	defer r.tap.close()
	s, err := r.connect(client) //nolint:contextcheck // a stream lives until it is closed
	if err != nil {
		r.setState(Failed, err)
		return nil
	}
	r.stream.Store(s)
	r.awaitRecipe(ctx)
	ctx, cancel := context.WithCancel(ctx)
	var background sync.WaitGroup
	background.Go(func() { r.supervise(ctx, cancel) })
	// Ignore the errors from Run and Close. Camera errors are already logged by r.Next, and dropped frames are counted
	// below.
	parts := r.partsOf(s)
	_ = s.Run(ctx, parts, r.recordOutcome)
	_ = parts.Close()
	r.claims.release(r)
	_ = s.Close(ctx)
	if r.retired.Err() == nil {
		// The source has ended by itself, as a video file does. Wait here, so that its last image stays available for
		// previews.
		<-ctx.Done()
	}
	cancel()
	background.Wait()
	r.logLosses()
	stats := s.Stats()
	r.log.Info("camera stopped", "frames", stats.Frames, "recorded", stats.Recorded, "lost", stats.Dropped)
	if stats.DiscardedReports > 0 {
		err = fmt.Errorf("camera %s: %w: no node took its last frames or gaps", r.cam.Name, ErrUnrecorded)
		r.log.Error("frames are missing from the record", "error", err, "at_most", stats.Frames-stats.Recorded)
	}
	return err
}

func (r *runner) connect(client Client) (*camera.Stream, error) {
	if r.cam.Err != nil {
		return nil, r.cam.Err
	}
	cfg, err := r.cam.streamConfig(client)
	if err != nil {
		return nil, err
	}
	cfg.OnVerdict = r.recordVerdict
	cfg.Fault = r.fault
	if r.cam.GenICam != nil {
		cfg.Settings = r.appliedSettings
		cfg.AutoBrightness = func() bool {
			in := r.input.Load()
			return in != nil && in.controls().Automatic
		}
	}
	cfg.Simulated = r.simulated
	cfg.Files = !r.traits.live
	cfg.FreeRunning = r.traits.freeRunning
	if !r.traits.ownViews {
		cfg.View = r.cam.View
	}
	return camera.NewStream(cfg, r.base)
}

// supervise logs a camera's lost frames, and warns if the node lacks the camera's recipe. It calls cancel when a
// configuration reload retires the camera. A live camera first gets a grace period of retireWait to send its remaining
// frames.
func (r *runner) supervise(ctx context.Context, cancel context.CancelFunc) {
	defer cancel()
	for warned := false; r.retired.Err() == nil && ctx.Err() == nil; {
		select {
		case <-time.After(time.Second):
			r.logLosses()
			if err := r.stream.Load().Connected(); err == nil && !warned {
				if err = checkRecipe(r.stream.Load(), r.cam.Recipe); err != nil {
					r.log.Warn("frames are recorded as UNDETERMINED", "error", err)
					warned = true
				}
			}
		case <-r.retired.Done():
		case <-ctx.Done():
		}
	}
	// Give a live camera time to send its buffered frames. Files need no such wait, because the next runner reads them
	// again.
	if r.traits.live {
		syncutil.Sleep(ctx, retireWait)
	}
}

// Next implements camera.Source. When the camera stops for any reason, Next returns io.EOF, so that the stream still
// sends its buffered frames.
func (r *runner) Next(ctx context.Context) (acq camera.Acquisition, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stopAfter := context.AfterFunc(r.retired, cancel) //nolint:contextcheck // either context ends the wait
	defer stopAfter()
	for r.waitUntilOpen(ctx) {
		err = inspection.CatchPanic(func() (err error) {
			acq, err = r.input.Load().Next(ctx)
			return err
		})
		if err == nil || errors.Is(err, camera.ErrAcquisition) {
			acq.Frame.Simulated = r.simulated
			if err == nil {
				r.tap.publish(acq.Frame)
			}
			return acq, err
		}
		if ctx.Err() != nil || !r.recoverFrom(ctx, err) {
			break
		}
	}
	_ = r.Close()
	// Release a live camera now, so that another runner can open it. A watched folder stays claimed, because this
	// runner has yet to move the files that it has read.
	if r.traits.live {
		r.claims.release(r)
	}
	return camera.Acquisition{}, io.EOF
}

// recoverFrom handles a source that has failed or ended, and reports whether to reopen it. Only live sources are
// reopened, because a file would be sent again from the beginning.
func (r *runner) recoverFrom(ctx context.Context, err error) bool {
	_ = r.Close()
	switch {
	case r.traits.live && isPermanent(err):
		r.setState(Failed, err)
		syncutil.Sleep(ctx, retryInvalid)
	case r.traits.live:
		r.setState(camera.Away, err)
		syncutil.Sleep(ctx, retryOffline)
	case errors.Is(err, io.EOF):
		r.setState(Ended, nil)
	default:
		r.setState(Failed, err)
	}
	return r.traits.live
}

// waitUntilOpen waits until the source is open, and reports whether to read from it.
func (r *runner) waitUntilOpen(ctx context.Context) bool {
	stopped := func() bool { return ctx.Err() != nil || r.retired.Err() != nil }
	for !r.open && !stopped() {
		if other := r.claims.acquire(r); other != nil {
			if other.retired.Err() == nil {
				r.setState(Failed, fmt.Errorf("camera %s still reads this source: correct its entry", other.cam.Name))
			}
			syncutil.Sleep(ctx, 20*time.Millisecond)
		} else if err := inspection.CatchPanic(r.openSource); isPermanent(err) {
			r.setState(Failed, err)
			syncutil.Sleep(ctx, retryInvalid)
		} else if err != nil {
			r.setState(camera.Away, err)
			syncutil.Sleep(ctx, retryOffline)
		}
	}
	if !stopped() {
		return true
	}
	if r.drainEnd.IsZero() {
		r.drainEnd = time.Now().Add(drainWait)
	}
	return r.open && r.traits.live && time.Now().Before(r.drainEnd)
}

func (r *runner) openSource() error {
	key, k := r.cam.kind()
	cam := r.cam
	cam.wanted = r.wantedSettings
	cam.preview = r.tap.publish
	in, err := cam.openLabelled(k, r.log)
	if err != nil {
		return err
	}
	r.mu.Lock()
	if old := r.input.Swap(in); old != nil && old.stats != nil {
		r.previousStats = r.previousStats.Plus(old.stats()).Plus(camera.LiveStats{Reconnects: 1})
	}
	r.open = true
	r.state = ""
	r.problem = nil
	r.mu.Unlock()
	r.log.Info("source opened", "kind", key, "address", r.traits.address)
	return nil
}

// Settle implements camera.Settler.
func (r *runner) Settle(acq camera.Acquisition, recorded bool) error {
	if s, ok := r.input.Load().Source.(camera.Settler); ok {
		settle := func() error { return s.Settle(acq, recorded) }
		if err := inspection.CatchPanic(settle); err != nil {
			r.log.Warn("an image could not be marked as sent", "name", acq.Name, "error", err)
		}
	}
	return nil
}

// Close closes the source and logs a failure to do so.
func (r *runner) Close() error {
	if r.open {
		r.open = false
		if err := inspection.CatchPanic(r.input.Load().Close); err != nil {
			r.log.Warn("the source did not close cleanly", "error", err)
		}
	}
	return nil
}

// setState sets the camera's state, and logs it if it has changed.
func (r *runner) setState(state camera.State, problem error) {
	r.mu.Lock()
	changed := state != r.state
	r.state = state
	r.problem = problem
	r.mu.Unlock()
	switch stack := inspection.PanicStack(problem); {
	case !changed:
	case problem == nil:
		r.log.Info("source has ended")
	case stack != "":
		r.log.Error("camera does not stream", "state", state, "error", problem, "stack", stack)
	default:
		r.log.Error("camera does not stream", "state", state, "error", problem)
	}
}
