// Package trigger gives a software trigger to a camera that can only run freely, such as a webcam or an IP camera. The
// camera keeps running, and the package picks one of its frames for each request. See ADR 0131.
//
// The package must not depend on a kind of camera, on nodes or on how a frame is judged.
package trigger

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
)

// Mode says which of a free-running camera's frames are sent to the node. The zero value means Free.
type Mode string

// The modes.
const (
	Free     Mode = "free"     // every frame is sent, and counts as a part
	Software Mode = "software" // one frame is sent for each request
)

// IsSoftware reports whether m is Software, in upper or lower case.
func (m Mode) IsSoftware() bool { return strings.EqualFold(string(m), string(Software)) }

// Validate returns ErrInvalid for an unknown mode.
func (m Mode) Validate() error {
	if m != "" && !m.IsSoftware() && !strings.EqualFold(string(m), string(Free)) {
		return fmt.Errorf("%w: trigger is %q: use software or free", inspection.ErrInvalid, m)
	}
	return nil
}

const (
	// A request's frame must be exposed within spareFrames frame intervals after the first one that could have answered
	// it, or within minWindow. A later frame follows a gap in the stream, and may already show the next part.
	spareFrames = 2
	minWindow   = 200 * time.Millisecond
	// arrivalGrace is how much later than usual a request's frame may arrive.
	arrivalGrace = time.Second
	// intervalCount is the number of recent frame intervals whose median counts as the camera's frame interval.
	intervalCount = 15
)

// ErrNoFreshFrame means that a request has expired, because the camera has sent no frame that was exposed just after it.
var ErrNoFreshFrame = errors.New("the camera sent no picture that was exposed just after the request")

// Config describes how far a camera's capture times can be trusted.
type Config struct {
	Name string // Name identifies the camera in errors.
	// Delay is the usual time from a frame's exposure until the camera's source returns the frame.
	Delay time.Duration
	// Margin is the most by which a frame may have been exposed before its Acquisition.Due.
	Margin time.Duration
	// Skip is the number of further frames to pass over after a request. Use it if Acquisition.Due is when a frame was
	// read out, and not when its exposure began.
	Skip int
	// Preview, if set, is called with each of the camera's frames. It must not block, and must take its own reference
	// if it keeps the image.
	Preview func(inspection.Frame)
}

// Source is a live source that yields one frame for each successful call of Trigger, and nothing else. In particular, it
// reports no lost frames, because a frame that nobody has asked for shows no part. It is safe for concurrent use.
type Source struct {
	config  Config
	camera  camera.Live
	answers *camera.Queue
	stop    context.CancelFunc
	done    chan struct{}

	mu        sync.Mutex
	waiting   []*request // oldest first
	lastDue   time.Time
	intervals []time.Duration
}

type request struct {
	// after is the time after which a frame's Acquisition.Due must lie, and `until` is the latest that it may be.
	after, until time.Time
	skip         int
	outcome      chan error
}

// New starts reading from a free-running camera, whose acquisitions must have their time of exposure in Due. The Source
// takes over the camera, and closes it in Close.
func New(cam camera.Live, config Config) *Source {
	ctx, stop := context.WithCancel(context.Background())
	s := &Source{
		config:  config,
		camera:  cam,
		answers: camera.NewQueue(config.Name, 16, nil),
		stop:    stop,
		done:    make(chan struct{}),
	}
	go s.read(ctx)
	return s
}

// Trigger picks the first frame that is exposed after the call, and blocks until that frame has arrived. Next then
// returns the frame. After an error, no frame will be returned for this call. The error wraps ErrNoFreshFrame if the
// camera is away, or if its stream stalls or has a gap.
func (s *Source) Trigger(ctx context.Context) error {
	if fault := s.LiveStats().Fault(); fault != "" {
		return fmt.Errorf("%w: it is %s", ErrNoFreshFrame, fault)
	}
	r := s.addRequest()
	expiry := time.NewTimer(time.Until(r.until) + s.config.Delay + arrivalGrace)
	defer expiry.Stop()
	var err error
	select {
	case err := <-r.outcome:
		return err
	case <-expiry.C:
		err = fmt.Errorf("%w, because its stream has stalled: check the camera and its network", ErrNoFreshFrame)
	case <-s.done:
		err = inspection.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.finish(r, err)
	return <-r.outcome // The frame may have arrived just now.
}

func (s *Source) addRequest() *request {
	s.mu.Lock()
	defer s.mu.Unlock()
	var interval time.Duration
	if len(s.intervals) > 0 {
		interval = slices.Sorted(slices.Values(s.intervals))[(len(s.intervals)-1)/2]
	}
	r := &request{after: time.Now().Add(s.config.Margin), skip: s.config.Skip, outcome: make(chan error, 1)}
	r.until = r.after.Add(max(minWindow, time.Duration(1+r.skip+spareFrames)*interval))
	s.waiting = append(s.waiting, r)
	return r
}

// finish ends r with the given outcome, unless r has ended already. The caller must hold s.mu.
func (s *Source) finish(r *request, outcome error) {
	if i := slices.Index(s.waiting, r); i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
		r.outcome <- outcome
	}
}

func (s *Source) read(ctx context.Context) {
	defer close(s.done)
	for ctx.Err() == nil {
		acq, err := s.camera.Next(ctx)
		switch {
		case errors.Is(err, camera.ErrAcquisition):
			continue
		case err != nil:
			return
		case s.config.Preview != nil:
			s.config.Preview(acq.Frame)
		}
		if !s.offer(acq) {
			acq.Frame.Image.Data.Release()
		}
	}
}

// offer hands a frame to the oldest request that it can answer, and reports whether there was one. It also ends the
// requests for which the frame is too late.
func (s *Source) offer(acq camera.Acquisition) (isTaken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.lastDue.IsZero() && acq.Due.After(s.lastDue) {
		s.intervals = append(s.intervals[max(0, len(s.intervals)+1-intervalCount):], acq.Due.Sub(s.lastDue))
	}
	s.lastDue = acq.Due
	for _, r := range slices.Clone(s.waiting) {
		switch {
		case !acq.Due.After(r.after):
		case acq.Due.After(r.until):
			s.finish(r, fmt.Errorf("%w, because its stream has a gap there: check the camera and its network",
				ErrNoFreshFrame))
		case r.skip > 0:
			r.skip--
		case !isTaken:
			isTaken = true
			s.answers.Put(acq)
			s.finish(r, nil)
		}
	}
	return isTaken
}

// Next implements camera.Source.
func (s *Source) Next(ctx context.Context) (camera.Acquisition, error) { return s.answers.Next(ctx) }

// LiveStats implements camera.Live. The counts include the frames that nobody has asked for.
func (s *Source) LiveStats() camera.LiveStats { return s.camera.LiveStats() }

// Close ends the waiting requests, and closes the camera.
func (s *Source) Close() error {
	s.stop()
	<-s.done
	return errors.Join(s.camera.Close(), s.answers.Close())
}

var _ camera.Live = (*Source)(nil)
