package belt

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/frozen"
)

const (
	// connectWait is how long a source that cannot pause waits at its start to learn whether the product has a belt.
	connectWait = time.Second
	// silenceLimit is how long a live camera may send nothing before the tracker is told. A shorter gap is noticed at
	// the next frame.
	silenceLimit = 2 * time.Second
)

// Stream is the part of a camera.Stream that a Source uses.
type Stream interface {
	Connect(ctx context.Context) error
	Connected() error
	Belt(recipe string) (name string, b *inspection.Belt)
	Budget(recipe string) time.Duration
	FindParts(ctx context.Context, small inspection.Frame) (inspection.BeltSighting, error)
	ReportUnobserved(p inspection.UnobservedPeriod) (number uint64)
}

// Config describes the frames of a Source.
type Config struct {
	// Live is true for a camera, and false for a file. A belt runs on while its camera is silent or stopped.
	Live bool
	// OnPeriod, if set, is called by Next for each report of an unobserved period, whose number is in Key.Seq.
	OnPeriod func(inspection.UnobservedPeriod)
}

// Source is a camera.Source that yields one window for each part on a belt. It follows the product that its stream
// names, and passes the frames on unchanged while that product has no belt.
//
// A part that was lost before its window could be cut is returned as camera.ErrAcquisition, and so becomes an
// UNDETERMINED part. When the context of Next ends, each track gets such a result too.
type Source struct {
	frames camera.Source
	stream Stream
	config Config

	startedAt time.Time // startedAt is zero until the first call of Next, and then the origin of a camera's times.
	// reading delivers the result of the call of frames.Next that is under way, if there is one.
	reading     chan result
	stopReading context.CancelFunc
	end         error // end is the error with which the frames have ended, or nil.

	// last has the metadata of the last frame, which arrived at arrivedAt. `latest` is the highest time so far.
	last      camera.Acquisition
	arrivedAt time.Time
	latest    time.Duration

	sampler     sampler
	fingerprint frozen.Fingerprint // of the last frame that the sampler has picked
	searches    []*search          // in the order of their frames
	tracker     *Tracker           // tracker is nil while there is no belt.
	// recipe names the product of the new tracks, which it has been since changeover. Older tracks are of `previous`.
	recipe, previous string
	changeover       time.Duration
	// hasBegun is true once the source has searched a frame, or a node has said that there is no belt.
	hasBegun bool
	period   reportedPeriod
	ready    []result // ready has what Next returns next.
}

type result struct {
	acq camera.Acquisition
	err error
}

// reportedPeriod is the last period that was passed to the stream.
type reportedPeriod struct {
	inspection.UnobservedPeriod
	trackerNumber int
}

// NewSource wraps a source that runs freely, and takes ownership of it. Its frames must have a VideoTime, or else their
// time of capture in Due.
func NewSource(frames camera.Source, stream Stream, config Config) *Source {
	return &Source{frames: frames, stream: stream, config: config}
}

// Next implements camera.Source.
func (s *Source) Next(ctx context.Context) (camera.Acquisition, error) {
	if s.startedAt.IsZero() {
		s.startedAt = time.Now()
		s.arrivedAt = s.startedAt
		connecting, cancel := context.WithTimeout(ctx, connectWait)
		_ = s.stream.Connect(connecting) // Without a node, the frames count as parts until one says otherwise.
		cancel()
	}
	for len(s.ready) == 0 {
		if err := s.advance(ctx); err != nil && len(s.ready) == 0 {
			return camera.Acquisition{}, err
		}
	}
	next := s.ready[0]
	s.ready = s.ready[1:]
	return next.acq, next.err
}

// advance waits for the next frame or the next boxes, and handles them. It returns an error if there will be neither.
func (s *Source) advance(ctx context.Context) error {
	_, b := s.stream.Belt(s.last.Frame.Recipe)
	switch {
	case s.end != nil && len(s.searches) == 0:
		s.stopTracking()
		return s.end
	case b == nil && s.tracker == nil && len(s.searches) == 0 && s.reading == nil:
		acq, err := s.frames.Next(ctx)
		return s.accept(ctx, result{acq, err})
	case ctx.Err() != nil:
		s.stopTracking()
		return ctx.Err()
	}
	var searched <-chan struct{}
	var silent <-chan time.Time
	if len(s.searches) > 0 {
		searched = s.searches[0].done
	} else if s.config.Live {
		silent = time.After(silenceLimit / 2)
	}
	s.startReading(ctx)
	select {
	case r := <-s.reading:
		s.reading = nil
		s.stopReading()
		if errors.Is(r.err, context.Canceled) || errors.Is(r.err, context.DeadlineExceeded) {
			return nil // The context of an earlier call may have ended.
		}
		return s.accept(ctx, r)
	case <-searched:
		s.finishSearch()
	case <-silent:
		s.noteSilence()
	case <-ctx.Done():
	}
	return nil
}

// startReading asks for the next frame in the background, unless the frames can pause and the node is behind.
func (s *Source) startReading(ctx context.Context) {
	if s.reading != nil || s.end != nil || s.last.Due.IsZero() && len(s.searches) >= pausingSearches {
		return
	}
	ctx, s.stopReading = context.WithCancel(ctx)
	reading := make(chan result, 1)
	s.reading = reading
	go func() {
		var r result
		r.err = inspection.CatchPanic(func() (err error) {
			r.acq, err = s.frames.Next(ctx)
			return err
		})
		reading <- r
	}()
}

// accept takes what the wrapped source has returned.
func (s *Source) accept(ctx context.Context, r result) error {
	if r.err != nil && !errors.Is(r.err, camera.ErrAcquisition) {
		if ctx.Err() != nil {
			s.stopTracking()
			return r.err
		}
		s.end = r.err
		return nil
	}
	if r.acq.Due.IsZero() {
		_ = s.stream.Connect(ctx) // A file can wait until it is known whether its product has a belt.
	}
	s.last = r.acq
	s.last.Frame.Image.Data = nil
	isKnown := s.hasBegun || s.stream.Connected() == nil
	recipe, b := s.stream.Belt(r.acq.Frame.Recipe)
	if b == nil {
		for len(s.searches) > 0 && ctx.Err() == nil {
			<-s.searches[0].done
			s.finishSearch()
		}
		s.stopTracking()
		s.hasBegun = isKnown
		s.arrivedAt = time.Now()
		s.latest = time.Since(s.startedAt)
		s.ready = append(s.ready, r)
		return nil
	}
	defer r.acq.Frame.Image.Data.Release()
	s.setTime(r)
	r.acq.Frame.Recipe = recipe
	switch {
	case r.err != nil:
		s.queueMiss(r.acq, b, cause{inspection.UnobservedLostFrames, r.err.Error()})
	case s.sampler.picks(b, s.latest):
		s.startSearch(ctx, r.acq, b)
	}
	return nil
}

// setTime moves s.latest to the time of a frame.
func (s *Source) setTime(r result) {
	switch {
	case r.acq.VideoTime != nil:
		s.latest = *r.acq.VideoTime
	case r.err != nil:
		return // A camera knows only when it has noticed the loss.
	default:
		s.latest = max(s.latest, r.acq.Due.Sub(s.startedAt))
	}
	s.arrivedAt = time.Now()
}

// noteSilence tells the tracker if the camera has sent nothing for a while, so that the period is reported before it ends.
func (s *Source) noteSilence() {
	recipe, b := s.stream.Belt(s.last.Frame.Recipe)
	silence := time.Since(s.arrivedAt)
	if b == nil || silence < silenceLimit {
		return
	}
	// Stay behind the present, because the next frame will have been taken some time before it arrives.
	passed := silence - silenceLimit/2
	s.latest += passed
	s.arrivedAt = s.arrivedAt.Add(passed)
	acq := s.last
	acq.Frame.Recipe = recipe
	s.queueMiss(acq, b, cause{inspection.UnobservedLostFrames, "the camera sends no frames: check it and its cable"})
}

// finishSearch passes the oldest search, which must be done, to the tracker.
func (s *Source) finishSearch() {
	done := s.searches[0]
	s.searches[0] = nil
	s.searches = s.searches[1:]
	defer done.acq.Frame.Image.Data.Release()
	s.reportStart(done)
	if recipe := done.acq.Frame.Recipe; recipe != s.recipe {
		s.previous = s.recipe
		s.recipe = recipe
		s.changeover = done.at
	}
	switch {
	case s.tracker == nil:
		s.changeover = math.MinInt64
		s.tracker = NewTracker(done.belt)
		s.period = reportedPeriod{}
	case s.tracker.belt != done.belt && !reflect.DeepEqual(s.tracker.belt, done.belt):
		s.record(done, s.tracker.SetBelt(done.belt))
	}
	if done.miss != (cause{}) {
		s.record(done, s.tracker.Miss(done.at, done.miss.reason, done.miss.detail))
	} else {
		s.record(done, s.tracker.observe(done.at, done.found, done.isRepeated))
	}
}

// reportStart tells the node when a live camera has begun to watch its belt. Only the node knows whether an earlier
// session of the camera has watched it, and until when.
func (s *Source) reportStart(first *search) {
	if s.config.Live && !s.hasBegun {
		s.stream.ReportUnobserved(inspection.UnobservedPeriod{
			From:   s.startedAt.Add(first.at),
			Reason: inspection.UnobservedRestart,
			Detail: "the camera's client did not run, or was restarted",
			Lot:    first.acq.Frame.Lot,
		})
	}
	s.hasBegun = true
}

// stopTracking abandons the searches, and ends the tracks.
func (s *Source) stopTracking() {
	s.dropSearches()
	if s.tracker == nil {
		return
	}
	last := &search{acq: s.last, at: s.latest}
	last.acq.Frame.Recipe = s.recipe
	if s.config.Live {
		_, b := s.stream.Belt(s.last.Frame.Recipe)
		last.mayResume = b != nil
		s.record(last, s.tracker.Interrupt())
	} else {
		s.record(last, s.tracker.End())
	}
	s.tracker = nil
	s.sampler = sampler{}
}

// record acts on the tracker's events for a frame.
func (s *Source) record(frame *search, events Events) {
	for _, part := range events.Parts {
		if part.SeenAt < s.changeover {
			s.recordLost(frame, part, "the product was changed before it reached the belt's line")
			continue
		}
		acq := s.acquisitionOf(frame, part)
		var videoTime time.Duration
		if acq.VideoTime != nil {
			videoTime = *acq.VideoTime
		}
		var err error
		if acq.Frame.Image, err = frame.picture.Window(frame.belt, part, videoTime); err != nil {
			err = &camera.AcquisitionError{Location: acq.Name, Err: err, IsPart: true}
		}
		s.ready = append(s.ready, result{acq, err})
	}
	for _, part := range events.Unjudged {
		s.recordLost(
			frame,
			part,
			fmt.Sprintf("was not seen again at the belt's line: its track ended at x %.0f, y %.0f",
				(part.Box.X1+part.Box.X2)/2, (part.Box.Y1+part.Box.Y2)/2),
		)
	}
	for _, p := range events.Periods {
		s.report(frame.acq, p)
	}
}

// acquisitionOf returns the metadata of a part, which keeps the product and the job order under which it came into view.
func (s *Source) acquisitionOf(frame *search, part Part) camera.Acquisition {
	acq := frame.acquisitionOf(part)
	if part.SeenAt < s.changeover {
		acq.Frame.Recipe = s.previous
	}
	if s.config.Live {
		acq.Frame.InView = frame.at - part.SeenAt
	}
	return acq
}

// recordLost makes a part UNDETERMINED.
func (s *Source) recordLost(frame *search, part Part, why string) {
	acq := s.acquisitionOf(frame, part)
	// A live camera's lost frame would get the recipe's fallback verdict, which is meant for an ejector.
	acq.Live = false
	lost := fmt.Errorf("part %d came into view, but %s", part.ID, why)
	err := &camera.AcquisitionError{Location: acq.Name, Err: lost, IsPart: !frame.mayResume}
	s.ready = append(s.ready, result{acq, err})
}

func (s *Source) report(acq camera.Acquisition, p Period) {
	if p.Number != s.period.trackerNumber {
		s.period = reportedPeriod{trackerNumber: p.Number, UnobservedPeriod: inspection.UnobservedPeriod{
			From:   s.startedAt.Add(p.From),
			Reason: p.Reason,
			Detail: p.Detail,
			Recipe: acq.Frame.Recipe,
			Lot:    acq.Frame.Lot,
		}}
		if acq.VideoTime != nil {
			s.period.VideoTime = &p.From
			s.period.From = time.Now().Add(-max(s.latest-p.From, 0))
		}
	}
	s.period.Duration = p.To - p.From
	s.period.Key.Seq = s.stream.ReportUnobserved(s.period.UnobservedPeriod)
	if s.config.OnPeriod != nil {
		s.config.OnPeriod(s.period.UnobservedPeriod)
	}
}

// Len implements camera.Sized. The number of parts on a belt is unknown.
func (s *Source) Len() int {
	sized, ok := s.frames.(camera.Sized)
	if _, b := s.stream.Belt(""); b != nil || !ok {
		return -1
	}
	return sized.Len()
}

// Close implements camera.Source.
func (s *Source) Close() error {
	s.dropSearches()
	if s.reading != nil {
		s.stopReading()
		s.ready = append(s.ready, <-s.reading)
		s.reading = nil
	}
	for _, r := range s.ready {
		r.acq.Frame.Image.Data.Release()
	}
	s.ready = nil
	s.tracker = nil
	s.end = fmt.Errorf("belt: %w", inspection.ErrClosed)
	return s.frames.Close()
}

var (
	_ camera.Source = (*Source)(nil)
	_ camera.Sized  = (*Source)(nil)
	_ Stream        = (*camera.Stream)(nil)
)
