package camera

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/syncutil"
)

// Stream brings frames to a node and loses none: each is kept until a node has it on disk, and is sent again under the
// same key, to any node, until then. Every frame has a verdict by its deadline, the node's or the camera's own
// fallback. It is safe for concurrent use.
type Stream struct {
	cfg           StreamConfig
	log           *slog.Logger
	key           inspection.FrameKey // of every frame, without Seq
	startedAt     time.Time           // origin of the monotonic clock that nodes are shown
	ctx           context.Context     // ends with the connection's work
	cancel        context.CancelFunc
	done          chan struct{}  // closed when the connection's work has ended
	retiringLinks sync.WaitGroup // links that bring their last answers

	mu      sync.Mutex
	changed syncutil.Broadcast
	closed  bool            // takes no more frames
	seq     uint64          // of the last frame
	frames  []*pendingFrame // by seq: not recorded yet
	bytes   int64           // of their images
	reports reportQueue
	link    *link // nil while there is no connection
	// by recipe; "": the one of the station's job order, which holds where nobody names any
	limits  map[string]recipeLimits
	peers   []string
	refused bool  // every address of the last round said no in a way that waiting does not mend
	lastErr error // of the last connection
	// address of the node that was left because it said nothing; empty: none was, or it has been connected since
	unresponsiveAddr string
	notReadySince    time.Time // since when nodes were passed over because their model is not warm; zero: none was
	stats            Stats
	alarms           liveAlarms
}

// Stats counts since the start.
type Stats struct {
	Frames     uint64 // given to the stream
	Sends      uint64 // frames sent, repeats included
	Answers    uint64
	FellBack   uint64 // verdicts that were the camera's own
	Recorded   uint64
	Dropped    uint64
	Forgotten  uint64 // announcements and drops discarded because too many waited, or the stream was closed
	Connects   uint64 // connections that got their Welcome
	Kept       int    // frames kept now
	KeptBytes  int64  // and the bytes of their images
	Unrecorded int    // announcements and drops that wait now
}

// recipeLimits is what a camera must know of a recipe to keep time by itself.
type recipeLimits struct {
	fallback inspection.Verdict
	budget   time.Duration
}

// pendingFrame is a frame that is not recorded yet. The stream's mu guards it; frame's image is held by one reference.
type pendingFrame struct {
	*Ticket
	frame      inspection.Frame
	capturedAt time.Time // when the image was, by the monotonic clock
	size       int64
	deadline   time.Time   // zero: never
	timer      *time.Timer // rings at the deadline; nil where there is none
	link       *link       // on which it is without an answer; nil: to be sent
	resendAt   time.Time   // not before
	refusals   int         // answers with recorded=false
	removed    bool        // no longer in frames
}

// NewStream validates cfg and begins to connect. Close ends it. A nil log discards.
func NewStream(cfg StreamConfig, log *slog.Logger) (*Stream, error) {
	for _, name := range [...]*string{&cfg.Line, &cfg.Station, &cfg.Camera, &cfg.Recipe, &cfg.View} {
		*name = inspection.CleanName(*name)
	}
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("camera stream: %w", err)
	}
	if cfg.Session == "" {
		cfg.Session = ulid.Make().String()
	}
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	s := &Stream{
		cfg:       cfg,
		startedAt: time.Now(),
		log:       log.With("line", cfg.Line, "station", cfg.Station, "camera", cfg.Camera),
		key: inspection.FrameKey{
			Line:    cfg.Line,
			Station: cfg.Station,
			Camera:  cfg.Camera,
			Session: cfg.Session,
		},
		done:    make(chan struct{}),
		reports: newReportQueue(),
		limits:  map[string]recipeLimits{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	go s.run()
	return s, nil
}

// Session returns the ULID of this start.
func (s *Stream) Session() string { return s.key.Session }

// Stats returns the counts of now.
func (s *Stream) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.Kept = len(s.frames)
	st.KeptBytes = s.bytes
	st.Unrecorded = s.reports.len()
	return st
}

// Recipes returns the names of the recipes of the nodes that the stream was connected to. None before Connect.
func (s *Stream) Recipes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.limits)), func(name string) bool {
		return name == ""
	})
}

// Connect waits for the first Welcome. It fails with the last connection's error when ctx ends before, and at once when
// every node refuses the camera in a way that waiting does not fix. The stream goes on trying all the same.
func (s *Stream) Connect(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.stats.Connects == 0 {
		switch {
		case s.closed:
			return inspection.ErrClosed
		case s.refused:
			return fmt.Errorf("connect to %v: %w", s.cfg.Addrs, s.lastErr)
		}
		if err := s.wait(ctx, 0); err != nil {
			return fmt.Errorf("connect to %v: %w", s.cfg.Addrs, errors.Join(err, s.lastErr))
		}
	}
	return nil
}

// Send takes a frame into the send buffer and returns its ticket. Frame.Key and Frame.Attempt are the stream's to set;
// the recipe is the stream's where the frame names none; Budget counts from now on, and Age is how old the image is
// now. The stream takes its own reference to the image.
//
// Under Block, Send waits while as many frames are kept as may be. ErrInvalid: the frame's metadata is invalid, and it
// was not taken. ErrClosed: the stream was closed. Else the error is ctx's.
func (s *Stream) Send(ctx context.Context, frame inspection.Frame) (*Ticket, error) {
	return s.send(ctx, frame, time.Now().Add(-frame.Age), time.Time{}, s.cfg.Policy)
}

// send counts latency and deadline from since; zero means from when the stream accepts the frame.
func (s *Stream) send(
	ctx context.Context,
	frame inspection.Frame,
	taken, since time.Time,
	policy Policy,
) (*Ticket, error) {
	frame, err := s.prepareFrame(frame)
	if err != nil {
		return nil, err
	}
	size := int64(frame.Image.Data.Len())
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		full := len(s.frames) >= s.cfg.MaxFrames || s.bytes+size > s.cfg.MaxBytes
		switch {
		case s.closed:
			return nil, fmt.Errorf("send frame: %w", inspection.ErrClosed)
		case size > s.cfg.MaxBytes:
			return s.reject(
				frame,
				since,
				reasonTooLarge,
				fmt.Errorf(
					"%w: %d bytes, the stream keeps at most %d: raise MaxBytes",
					inspection.ErrImageTooLarge,
					size,
					s.cfg.MaxBytes,
				),
			), nil
		case !full:
			return s.enqueue(frame, size, taken, since), nil
		case policy == DropNewest:
			return s.reject(frame, since, reasonNewest, errFull), nil
		case policy == DropOldest:
			s.dropPending(s.oldest(), reasonOldest, errFull)
		default:
			if err := s.wait(ctx, 0); err != nil {
				return nil, fmt.Errorf("send frame: %w", err)
			}
		}
	}
}

// Skip gives a number to a frame that there is no image of and reports it as dropped, so that an image that could
// not be had becomes a row and not a silence. reason is one word in capitals, err why.
func (s *Stream) Skip(frame inspection.Frame, reason string, err error) Outcome {
	if named, invalid := s.prepareFrame(frame); invalid == nil {
		frame = named
	} else {
		frame = inspection.Frame{Recipe: s.cfg.Recipe, Simulated: frame.Simulated}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reject(frame, time.Time{}, reason, err).outcome
}

// prepareFrame fills in what is the stream's to say of a frame and checks the rest.
func (s *Stream) prepareFrame(frame inspection.Frame) (inspection.Frame, error) {
	frame.Key = s.key
	frame.Attempt = 1
	frame.Key.Seq = 1 // for the check; its own comes when it is taken
	frame.CleanNames()
	if frame.Recipe == "" {
		frame.Recipe = s.cfg.Recipe
	}
	check := frame
	if check.Recipe == "" {
		check.Recipe = "as ordered" // the node knows it
	}
	if err := check.Validate(); err != nil && !errors.Is(err, inspection.ErrImage) {
		return frame, fmt.Errorf("send frame: %w", err)
	}
	return frame, nil // a bad image has an identity: the node records it as such
}

// newTicket numbers a frame.
func (s *Stream) newTicket(frame *inspection.Frame, since time.Time) *Ticket {
	if since.IsZero() {
		since = time.Now()
	}
	s.seq++
	s.stats.Frames++
	frame.Key.Seq = s.seq
	t := &Ticket{
		s:       s,
		since:   since,
		decided: make(chan struct{}),
		settled: make(chan struct{}),
	}
	t.outcome.Frame = *frame
	t.outcome.Frame.Image.Data = nil
	return t
}

// enqueue takes a frame into the send buffer and starts its clock.
func (s *Stream) enqueue(frame inspection.Frame, size int64, taken, since time.Time) *Ticket {
	k := &pendingFrame{
		Ticket:     s.newTicket(&frame, since),
		frame:      frame,
		capturedAt: taken,
		size:       size,
	}
	k.frame.Image.Data.Ref()
	budget := frame.Budget
	if budget == 0 {
		budget = s.limitsFor(frame.Recipe).budget
	}
	if budget > 0 {
		k.deadline = k.since.Add(budget)
		k.timer = time.AfterFunc(time.Until(k.deadline), func() { s.expire(k) })
	}
	s.frames = append(s.frames, k)
	s.bytes += size
	s.broadcast()
	return k.Ticket
}

// reject settles a frame that is not buffered.
func (s *Stream) reject(frame inspection.Frame, since time.Time, reason string, err error) *Ticket {
	t := s.newTicket(&frame, since)
	s.recordDrop(t, reason, err)
	return t
}

// limitsFor returns a recipe's terms as far as they are known.
func (s *Stream) limitsFor(recipe string) recipeLimits {
	if t, ok := s.limits[recipe]; ok {
		return t
	}
	return recipeLimits{fallback: s.cfg.Fallback, budget: s.cfg.Budget}
}

// broadcast wakes all goroutines that wait for a change.
func (s *Stream) broadcast() {
	s.changed.Notify()
}

// wait gives mu up until something changes, or for the time being when that is not 0.
func (s *Stream) wait(ctx context.Context, atMost time.Duration) error {
	changed := s.changed.Next()
	s.mu.Unlock()
	defer s.mu.Lock()
	var timeout <-chan time.Time
	if atMost > 0 {
		timer := time.NewTimer(atMost)
		defer timer.Stop()
		timeout = timer.C
	}
	select {
	case <-changed:
	case <-timeout:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// Close takes no more frames, waits until all are recorded, with what was announced and dropped, and ends the
// connection. When ctx ends first it gives up what is left, whose tickets say so, and returns an error that counts it.
// It may be called again.
func (s *Stream) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	s.broadcast()
	var err error
	for err == nil && !s.drained() {
		err = s.wait(ctx, 0)
	}
	frames := len(s.frames)
	notes := s.reports.len()
	for len(s.frames) > 0 {
		s.dropPending(s.frames[0], reasonClosed, inspection.ErrClosed)
	}
	s.abandonReports()
	linked := s.link != nil
	s.broadcast()
	s.mu.Unlock()
	if err == nil && linked {
		// The writer says that nothing more comes, and the node ends the stream.
		select {
		case <-s.done:
		case <-time.After(s.cfg.ConnectTimeout):
		case <-ctx.Done():
		}
	}
	s.cancel()
	<-s.done
	if err != nil {
		return fmt.Errorf(
			"close camera stream: %d frames and %d announcements or drops are not recorded: %w",
			frames,
			notes,
			err,
		)
	}
	return nil
}

// drained reports whether nothing is left to do.
func (s *Stream) drained() bool { return len(s.frames) == 0 && s.reports.len() == 0 }
