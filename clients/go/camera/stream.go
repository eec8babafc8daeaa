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

// Stream sends a camera's frames to a node, with at-least-once delivery. Each frame stays buffered until a node has
// recorded it. If necessary, the frame is resent with the same key, possibly to another node.
//
// Every frame gets a verdict by its deadline. If no node answers in time, the Stream applies a fallback verdict itself.
// A Stream is safe for concurrent use.
type Stream struct {
	cfg StreamConfig
	log *slog.Logger
	// key is the part of the frame key that is the same for all frames. Its Seq field is not set.
	key inspection.FrameKey
	// lastTaken is the most recent capture time seen. Lost frames are reported with this time as an estimate. It is
	// guarded by mu.
	lastTaken time.Time
	// startedAt is when the stream was created. Monotonic timestamps in messages are measured from this time.
	startedAt time.Time
	ctx       context.Context // cancels the connection loop
	cancel    context.CancelFunc
	done      chan struct{} // closed when the connection loop has ended
	// retiringLinks counts the old connections that still wait for answers after the stream has switched to another
	// node.
	retiringLinks sync.WaitGroup

	mu      sync.Mutex
	changed syncutil.Broadcast
	closed  bool            // the stream accepts no more frames
	seq     uint64          // sequence number of the latest frame
	frames  []*pendingFrame // the send buffer: unrecorded frames in sequence order
	bytes   int64           // total size of the buffered images
	reports reportQueue
	link    *link // nil while there is no connection
	// limits maps each recipe name to its time limit and fallback verdict. Frames that name no recipe use the entry "",
	// which describes the station's current recipe.
	limits map[string]recipeLimits
	peers  []string
	// refused is true if every node refused the last connection attempt with an error that a retry cannot fix.
	refused bool
	lastErr error // why the last connection failed
	// unresponsiveAddr is the address of a node that stopped responding, and is dialled last. Any successful connection
	// clears the field.
	unresponsiveAddr string
	// notReadySince is when the stream began skipping nodes that are still loading the recipe. It bounds the wait for a
	// ready node, and is reset once the stream connects.
	notReadySince time.Time
	warnedAt      time.Time // warnedAt is when a warning in an answer was last logged.
	stats         Stats
	alarms        liveAlarms
	belt          beltState
}

// Stats contains a stream's counters and the current size of its buffers.
type Stats struct {
	Frames           uint64 // frames passed to the stream
	Sends            uint64 // frames sent, repeats included
	Answers          uint64
	FellBack         uint64 // fallback verdicts that the stream applied itself
	Recorded         uint64
	Dropped          uint64
	DiscardedReports uint64 // reports discarded because the queue was full or the stream was closed
	Connects         uint64 // connections that completed the handshake
	Buffered         int    // frames in the send buffer
	BufferedBytes    int64  // total size of the buffered images
	// PendingReports counts the reports of verdicts and dropped frames that no node has acknowledged yet.
	PendingReports int
}

// recipeLimits contains the parts of a recipe that the camera needs: the fallback verdict, the time limit, the
// camera settings and the belt.
type recipeLimits struct {
	name     string
	belt     *inspection.Belt
	fallback inspection.Verdict
	budget   time.Duration
	camera   inspection.CameraSettings
}

// pendingFrame is a frame that has not been recorded yet. It owns one reference to the image, and is guarded by
// Stream.mu.
type pendingFrame struct {
	*Ticket
	frame      inspection.Frame
	capturedAt time.Time // capture time, on the monotonic clock
	size       int64
	deadline   time.Time   // zero if there is no deadline
	timer      *time.Timer // fires at the deadline, if there is one
	// link is the connection on which the frame was sent. It is nil while the frame is waiting to be sent.
	link     *link
	resendAt time.Time // earliest time of the next send
	refusals int       // refusals counts how often a node answered the frame without recording it.
	removed  bool      // the frame has left the send buffer
}

// NewStream validates cfg and starts connecting in the background. The caller must Close the stream. log may be nil to
// disable logging.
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
		lastTaken: time.Now(),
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

// Session returns the stream's session ID, a ULID that is part of every frame's key.
func (s *Stream) Session() string { return s.key.Session }

// Stats returns a snapshot of the counters.
func (s *Stream) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	st := s.stats
	st.Buffered = len(s.frames)
	st.BufferedBytes = s.bytes
	st.PendingReports = s.reports.len()
	return st
}

// Recipes returns the recipe names that the stream has learned from nodes. The list is empty until the first
// connection.
func (s *Stream) Recipes() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.limits)), func(name string) bool {
		return name == ""
	})
}

// Connect waits until the stream has connected for the first time. It returns the last connection error if ctx is done
// first, or as soon as every node has permanently refused the camera. The stream keeps reconnecting in either case.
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

// Send adds a frame to the send buffer and returns its ticket. The stream sets Frame.Key and Frame.Attempt, and fills
// in an empty recipe. Budget and Age are relative to the time of the call. The stream takes its own reference to the
// image.
//
// With the Block policy, Send waits while the send buffer is full. It returns ErrInvalid without accepting the frame if
// the metadata is invalid, ErrClosed if the stream is closed, or the context's error.
func (s *Stream) Send(ctx context.Context, frame inspection.Frame) (*Ticket, error) {
	return s.send(ctx, frame, time.Now().Add(-frame.Age), time.Time{}, s.cfg.Policy)
}

// send implements Send. The frame's latency and deadline are measured from the argument `since`. If `since` is zero,
// they are measured from when the stream accepts the frame.
func (s *Stream) send(
	ctx context.Context,
	frame inspection.Frame,
	capturedAt, since time.Time,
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
		s.lastTaken = capturedAt
		full := len(s.frames) >= s.cfg.MaxFrames || s.bytes+size > s.cfg.MaxBytes
		switch {
		case s.closed:
			return nil, fmt.Errorf("send frame: %w", inspection.ErrClosed)
		case size > s.cfg.MaxBytes:
			return s.reject(
				frame,
				since,
				reasonTooLarge,
				fmt.Errorf("%w: %d bytes, the stream keeps at most %d: raise that limit (keep_bytes)",
					inspection.ErrImageTooLarge, size, s.cfg.MaxBytes),
			), nil
		case !full:
			return s.enqueue(frame, size, capturedAt, since), nil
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

// Skip tells the node about a frame whose image could not be captured, so that the failure is recorded. The frame gets
// a sequence number and is reported as dropped. The reason is one word in capitals, such as NO_IMAGE, and err gives the
// details.
func (s *Stream) Skip(frame inspection.Frame, reason string, err error) Outcome {
	if prepared, invalid := s.prepareFrame(frame); invalid == nil {
		frame = prepared
	} else {
		frame = inspection.Frame{Recipe: s.cfg.Recipe, Simulated: frame.Simulated}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	// Update lastTaken only if the lost frame's capture time is known. The current time is no substitute, because the
	// loss may have been noticed late.
	if at := frame.CapturedAt; !at.IsZero() {
		s.lastTaken = time.Now().Add(-max(frame.Age, time.Since(at)))
	}
	t := s.newTicket(&frame, time.Time{})
	t.seenAt = time.Now().Add(-frame.Age)
	s.recordDrop(t, reason, err)
	return t.outcome
}

// prepareFrame applies the stream's key and defaults to a frame, and validates it.
func (s *Stream) prepareFrame(frame inspection.Frame) (inspection.Frame, error) {
	frame.Key = s.key
	frame.Attempt = 1
	// This sequence number is only a placeholder for validation. newTicket assigns the real number.
	frame.Key.Seq = 1
	frame.CleanNames()
	if frame.Recipe == "" {
		frame.Recipe = s.cfg.Recipe
	}
	check := frame
	if check.Recipe == "" {
		// Validate requires a recipe name, so give it a placeholder. The frame itself is sent without one, and the node
		// uses the station's current recipe.
		check.Recipe = "as ordered"
	}
	if err := check.Validate(); err != nil && !errors.Is(err, inspection.ErrImage) {
		return frame, fmt.Errorf("send frame: %w", err)
	}
	return frame, nil // a bad image is still sent, so that the node records the error
}

// newTicket assigns the frame's sequence number and returns its ticket.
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
		takenAt: s.lastTaken,
		seenAt:  s.lastTaken,
		decided: make(chan struct{}),
		settled: make(chan struct{}),
	}
	t.outcome.Frame = *frame
	t.outcome.Frame.Image.Data = nil
	return t
}

// enqueue adds a frame to the send buffer and starts its deadline timer.
func (s *Stream) enqueue(frame inspection.Frame, size int64, capturedAt, since time.Time) *Ticket {
	pending := &pendingFrame{
		Ticket:     s.newTicket(&frame, since),
		frame:      frame,
		capturedAt: capturedAt,
		size:       size,
	}
	pending.frame.Image.Data.Ref()
	budget := frame.Budget
	if budget == 0 {
		budget = s.limitsFor(frame.Recipe).budget
	}
	if budget > 0 {
		pending.deadline = pending.since.Add(budget)
		pending.timer = time.AfterFunc(time.Until(pending.deadline), func() {
			s.expire(pending)
		})
	}
	s.frames = append(s.frames, pending)
	s.bytes += size
	s.broadcast()
	return pending.Ticket
}

// reject reports a frame as dropped without adding it to the send buffer.
func (s *Stream) reject(frame inspection.Frame, since time.Time, reason string, err error) *Ticket {
	t := s.newTicket(&frame, since)
	s.recordDrop(t, reason, err)
	return t
}

// limitsFor returns a recipe's time limit and fallback verdict. Until a node has described the recipe, it returns the
// defaults from StreamConfig.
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

// wait unlocks s.mu, waits for the next call of broadcast, and locks s.mu again. If atMost is positive, it is the
// longest time to wait.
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

// Close stops accepting frames, waits until all frames and reports are recorded, and disconnects. If ctx ends first,
// Close drops the remaining frames and returns an error that says how many there were. Close may be called more than
// once.
func (s *Stream) Close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	s.broadcast()
	var err error
	for err == nil && !s.drained() {
		err = s.wait(ctx, 0)
	}
	frames := len(s.frames)
	reportCount := s.reports.len()
	for len(s.frames) > 0 {
		s.dropPending(s.frames[0], reasonClosed, inspection.ErrClosed)
	}
	s.abandonReports()
	wasConnected := s.link != nil
	s.broadcast()
	s.mu.Unlock()
	if err == nil && wasConnected {
		// Wait for a clean shutdown: the send loop half-closes the gRPC stream, and the node then closes its side.
		select {
		case <-s.done:
		case <-time.After(s.cfg.ConnectTimeout):
		case <-ctx.Done():
		}
	}
	s.cancel()
	<-s.done
	if err != nil {
		return fmt.Errorf("close camera stream: %d frames and %d announcements or drops are not recorded: %w",
			frames, reportCount, err)
	}
	return nil
}

// drained reports whether no frame or report is still waiting to be recorded.
func (s *Stream) drained() bool { return len(s.frames) == 0 && s.reports.len() == 0 }
