package genicam

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
	"github.com/assay-vision/assay/internal/capture/formats"
)

const retryInterval = 250 * time.Millisecond

// responseTimeout is how long a request may go unanswered before the camera is reported as unreachable. Aravis' own
// timeout is 2.5 s, but grows to 5 s if the request waits behind a heartbeat.
const responseTimeout = 3 * time.Second

// Source is a streaming camera. It receives frames whether or not Next is called, and reconnects by itself.
type Source struct {
	// warn logs, only once, that an image uses too little of the configured brightness range.
	warn     func(string)
	cfg      Config
	log      *slog.Logger
	queue    *camera.Queue
	triggers chan struct{}
	latest   atomic.Pointer[connectionInfo]
	// pendingSince is when an unanswered health check was sent to the camera, or nil if none is pending.
	pendingSince atomic.Pointer[time.Time]
	changing     atomic.Bool // changing is true while streaming is interrupted to apply new camera settings.
	// exposureFault is set if the last frame had another exposure time than the recipe states.
	exposureFault atomic.Pointer[string]
	stop          context.CancelFunc
	done          chan struct{}
}

var _ camera.Live = (*Source)(nil)

// connectionInfo describes the latest connection.
type connectionInfo struct {
	device   Device
	summary  string
	notes    []string
	controls Controls
	settings inspection.CameraSettings
}

// Open configures a camera and starts its acquisition. log may be nil. ErrAway and ErrBusy are transient; ErrNoAravis
// and inspection.ErrInvalid are permanent.
func Open(cfg Config, log *slog.Logger) (*Source, error) {
	if err := cfg.Validate(); err != nil {
		return nil, cameraError(cfg.Device, err)
	}
	wanted := cfg.wanted()
	first, err := connect(cfg, wanted)
	if wanted != "" && errors.Is(err, inspection.ErrInvalid) {
		// The camera may have refused the recipe's settings. Open it without them, so that the source can still start,
		// report the problem, and recover when the recipe changes.
		first, err = connect(cfg, "")
	}
	if err != nil {
		return nil, cameraError(cfg.Device, err)
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	log = log.With("device", cfg.Device)
	ctx, stop := context.WithCancel(context.Background())
	s := &Source{
		cfg:      cfg,
		log:      log,
		warn:     formats.WarnOnce(log.Warn),
		queue:    camera.NewQueue(cfg.Device, first.buffers, log),
		triggers: make(chan struct{}),
		stop:     stop,
		done:     make(chan struct{}),
	}
	s.publishConnection(first)
	go func() {
		defer close(s.done)
		acquire := func() error {
			s.run(ctx, first)
			return nil
		}
		if err := inspection.CatchPanic(acquire); err != nil {
			s.queue.Down(err)
			_ = s.queue.Close() // make Next fail instead of blocking for ever
		}
	}()
	return s, nil
}

// Next implements camera.Source. Acquisition.Name contains the camera's frame ID.
func (s *Source) Next(ctx context.Context) (camera.Acquisition, error) {
	return s.queue.Next(ctx)
}

// LiveStats implements camera.Live. Each outage counts as one missing frame.
func (s *Source) LiveStats() camera.LiveStats {
	stats := s.queue.LiveStats()
	pendingSince := s.pendingSince.Load()
	overdue := pendingSince != nil && time.Since(*pendingSince) > responseTimeout
	if stats.State == camera.Streaming && overdue {
		stats.State = camera.Away
		stats.Detail = awayError("silent for " + responseTimeout.String()).Error()
	}
	if fault := s.exposureFault.Load(); stats.State == camera.Streaming && fault != nil {
		stats.State = camera.Away
		stats.Detail = *fault
	}
	return stats
}

// Device returns the identity of the camera that was most recently connected.
func (s *Source) Device() Device { return s.latest.Load().device }

// Notes returns the warnings from the last time that the camera was configured, for example about a rounded value. The
// warnings are also logged.
func (s *Source) Notes() []string { return slices.Clone(s.latest.Load().notes) }

// addNote adds a warning to the Notes of the current connection, and logs it.
func (s *Source) addNote(note string) {
	s.log.Warn("camera setup", "note", note)
	before := s.latest.Load()
	now := *before
	now.notes = append(slices.Clone(now.notes), note)
	s.latest.CompareAndSwap(before, &now)
}

// String describes the camera, its region and the socket in use.
func (s *Source) String() string { return s.latest.Load().summary }

// Trigger requests one frame from a camera that uses TriggerSoftware. It first waits for the previous trigger's frame.
// The Next method then returns the new frame, or reports it as lost.
//
// If the camera is unreachable, Trigger fails with ErrAway instead of waiting, because a later image would show a
// different part. It is safe for concurrent use.
func (s *Source) Trigger(ctx context.Context) error {
	if !s.cfg.software() {
		return cameraError(s.cfg.Device,
			invalid("the camera does not wait for software triggers: set trigger to software"))
	}
	for s.LiveStats().State == camera.Streaming {
		if s.changing.Load() {
			return cameraError(s.cfg.Device, errChangeover)
		}
		select {
		case s.triggers <- struct{}{}:
			return nil
		case <-time.After(retryInterval / 5):
		case <-s.done:
			return cameraError(s.cfg.Device, inspection.ErrClosed)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return cameraError(s.cfg.Device, awayError("trigger not sent"))
}

// Close stops the acquisition and releases the camera. If the camera is unreachable, Close can take about 10 s because
// of Aravis' timeouts.
func (s *Source) Close() error {
	s.stop()
	<-s.done
	return s.queue.Close()
}

func (s *Source) run(ctx context.Context, current *session) {
	for connection := 1; current != nil; connection++ {
		current = s.acquire(ctx, &receiver{
			session:    current,
			source:     s,
			connection: connection,
			answered:   make(chan struct{}, 1),
		})
		if current == nil {
			current = s.reconnect(ctx)
		}
	}
}

// acquire receives frames until the current session ends. If the session ended to apply new camera settings, acquire
// returns the new session. After a failure or a shutdown, it returns nil.
func (s *Source) acquire(ctx context.Context, r *receiver) *session {
	group, ctx := errgroup.WithContext(ctx)
	watch := func(ctx context.Context) error { return r.watch(ctx, &s.pendingSince) }
	for _, task := range []func(context.Context) error{r.receive, watch, r.serveTriggers, r.followRecipe} {
		group.Go(func() error {
			return inspection.CatchPanic(func() error { return task(ctx) })
		})
	}
	err := group.Wait()
	if errors.Is(err, errChangeover) {
		return s.changeOver(r)
	}
	if err != nil {
		r.drain(0)
		s.queue.Down(err)
		s.queue.PutMissing(camera.Acquisition{Name: "outage"}, 1,
			fmt.Errorf("an unknown number of frames is lost: %w", err))
	}
	r.close(!isAway(err))
	return nil
}

// reconnect retries until it has connected to the camera. It returns nil if ctx ends first.
func (s *Source) reconnect(ctx context.Context) *session {
	var lastLogged string
	for wait := retryInterval; syncutil.Sleep(ctx, wait); {
		next, err := connect(s.cfg, s.cfg.wanted())
		if err == nil {
			s.publishConnection(next)
			return next
		}
		s.queue.Down(err)
		if !isAway(err) && err.Error() != lastLogged {
			lastLogged = err.Error()
			s.log.Warn("the camera answers but cannot be used", "error", err)
		}
		if wait = retryInterval; errors.Is(err, inspection.ErrInvalid) {
			wait *= 8 // back off, because each attempt rewrites the camera's settings
		}
	}
	return nil
}

// publishConnection stores the details of a new camera connection and marks the source as streaming. It logs the
// connection and any new warnings.
func (s *Source) publishConnection(c *session) {
	now := &connectionInfo{
		device:   c.device,
		controls: c.controls,
		settings: c.settings,
		notes:    slices.Clone(c.notes),
		summary:  fmt.Sprintf("%s at %s, region %v, %s", c.device.ID, c.device.Address, c.layout.region, c.transport),
	}
	before := s.latest.Swap(now)
	s.log.Info("camera connected", "connection", now.summary, "settings", c.settings.Describe())
	if before != nil && before.device.Serial != c.device.Serial {
		s.log.Warn("another camera answers under this name: check that it shows the same view",
			"before", before.device.ID, "now", c.device.ID)
	}
	for _, note := range now.notes {
		if before == nil || !slices.Contains(before.notes, note) {
			s.log.Warn("camera setup", "note", note)
		}
	}
	s.pendingSince.Store(nil)
	s.exposureFault.Store(nil)
	s.changing.Store(false)
	s.queue.Up()
}
