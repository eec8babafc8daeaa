package loadgen

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Options configure a load test.
type Options struct {
	// Frames are the images to send, in rotation. A camera never sends the same image twice in a row, unless there is
	// only one. The generator sets each frame's key, time limit and Simulated flag. The caller must keep the images
	// valid until the client is closed.
	Frames []inspection.Frame
	// Simulated marks the frames as simulated, so that the node records them separately from production.
	Simulated bool
	// Budget is the time limit for each verdict, counted from the frame's scheduled send time. Arrival.Budget overrides
	// it. If Budget is 0, the node uses the recipe's time limit, and the generator counts no answer as late.
	Budget time.Duration
	// Margin is subtracted from the budget sent with each frame, to leave time for the answer to travel back.
	Margin time.Duration
	// Check reports whether a model's answer is correct for an image. It is called concurrently. If it is nil, every
	// answer is accepted.
	Check func(frameIndex int, a *assayv1.Answer) bool
	// DrainTimeout is how long to wait for outstanding answers at the end of the test. 0 means ten seconds.
	DrainTimeout time.Duration
	// Window limits the total frames in flight during RunClosedLoop. If it is 0, only the node's flow control applies.
	Window int
}

// Outcome is the result of one frame. Times count from the start of the run.
type Outcome struct {
	Stream     int // copied from Arrival.Stream
	FrameIndex int
	Budget     time.Duration // Budget is the frame's time limit, or 0 if the recipe's limit applied.
	Due        time.Duration
	Lag        time.Duration // how late the generator dispatched the frame (open loop only)
	At         time.Duration // At is when the frame was answered or given up.
	Answered   bool
	Judged     bool // the verdict came from the model, not from a fallback
	Correct    bool // the frame was judged, and Options.Check accepted the answer
	Recorded   bool
	Unsent     bool // Unsent is true if the frame's time limit expired before flow control allowed it to be sent.
	Reason     string

	Node, Device string        // Node and Device say where the frame was judged.
	Inference    time.Duration // duration of the frame's inference batch
}

// Latency returns the time from the frame's scheduled send time to its answer.
func (o Outcome) Latency() time.Duration { return o.At - o.Due }

// Good reports whether the frame got the right verdict from the model within its budget.
func (o Outcome) Good() bool {
	return o.Correct && (o.Budget <= 0 || o.Latency() <= o.Budget)
}

// request tracks one frame of a load test, from its scheduled send time to its outcome.
type request struct {
	run      *run
	arrival  Arrival
	due      time.Time
	outcome  *Outcome
	finished bool
}

// remainingBudget returns how much of the frame's time limit is left, minus Options.Margin.
func (s *request) remainingBudget() time.Duration {
	return s.outcome.Budget - time.Since(s.due) - s.run.options.Margin
}

// recordAnswer stores the node's answer and finishes the request. The caller must hold Client.mu.
func (s *request) recordAnswer(o Outcome, now time.Time) {
	if s.finished { // Ignore an answer that arrives after the load test has ended.
		return
	}
	p := s.outcome
	p.Answered = o.Answered
	p.Judged = o.Judged
	p.Correct = o.Correct
	p.Recorded = o.Recorded
	p.Reason = o.Reason
	p.Node = o.Node
	p.Device = o.Device
	p.Inference = o.Inference
	s.finish(now)
}

// finish marks the request as complete and records the time. The caller must hold Client.mu.
func (s *request) finish(now time.Time) {
	if s.finished {
		return
	}
	s.finished = true
	s.outcome.At = now.Sub(s.run.start)
	s.run.onRequestFinished()
}

// run is the state of one load test. It is guarded by Client.mu.
type run struct {
	client       *Client
	options      Options
	start        time.Time
	requests     []*request
	pending      int // number of unfinished requests
	allScheduled bool
	until        time.Time // until is when RunClosedLoop stops sending. It is zero for RunOpenLoop.
	ended        bool
	done         chan struct{}
}

// onRequestFinished is called when a request completes. In a closed-loop test, it sends the next frame. It ends the
// test after the last request.
func (r *run) onRequestFinished() {
	r.pending--
	switch {
	case r.ended:
	case !r.until.IsZero() && time.Now().Before(r.until):
		r.addRequest(Arrival{
			At:         time.Since(r.start),
			Stream:     -1,
			FrameIndex: len(r.requests),
		}, 0)
	case r.pending == 0 && (r.allScheduled || !r.until.IsZero()):
		r.end()
	}
}

func (r *run) end() {
	if !r.ended {
		r.ended = true
		close(r.done)
	}
}

// addRequest dispatches one more frame.
func (r *run) addRequest(a Arrival, lag time.Duration) {
	budget := a.Budget
	if budget == 0 {
		budget = r.options.Budget
	}
	s := &request{
		run:     r,
		arrival: a,
		due:     r.start.Add(a.At),
		outcome: &Outcome{
			Stream:     a.Stream,
			FrameIndex: a.FrameIndex % len(r.options.Frames),
			Budget:     budget,
			Due:        a.At,
			Lag:        lag,
		},
	}
	r.requests = append(r.requests, s)
	r.pending++
	r.client.dispatch(s)
}

// RunOpenLoop sends each frame of a schedule when it is due, and returns the outcomes in schedule order.
func (c *Client) RunOpenLoop(ctx context.Context, s Schedule, o Options) ([]Outcome, error) {
	r, err := c.begin(o, time.Time{})
	if err != nil {
		return nil, err
	}
	fed := make(chan struct{})
	go func() {
		defer close(fed)
		r.feed(ctx, s, newThreadSleeper())
	}()
	<-fed
	return c.finish(ctx, r, s.Length())
}

// feed dispatches each frame of the schedule at its scheduled time.
func (r *run) feed(ctx context.Context, s Schedule, sleep sleeper) {
	sent := s.play(ctx, r.start, sleep, func(a Arrival, lag time.Duration) bool {
		r.client.mu.Lock()
		defer r.client.mu.Unlock()
		if r.ended {
			return false
		}
		r.addRequest(a, lag)
		return true
	})
	if !sent {
		return
	}
	r.client.mu.Lock()
	defer r.client.mu.Unlock()
	r.allScheduled = true
	if r.pending == 0 {
		r.end()
	}
}

// RunClosedLoop keeps as many frames in flight as the node allows, for the given duration. It returns the outcomes in
// the order sent.
func (c *Client) RunClosedLoop(ctx context.Context, length time.Duration, o Options) ([]Outcome, error) {
	r, err := c.begin(o, time.Now().Add(length))
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	r.fillWindow()
	c.mu.Unlock()
	return c.finish(ctx, r, length)
}

// fillWindow adds requests to a closed-loop test until they use all credits, or reach Options.Window.
func (r *run) fillWindow() {
	n := r.client.credits()
	if r.options.Window > 0 {
		n = min(n, r.options.Window)
	}
	for range n - r.pending {
		r.addRequest(Arrival{
			At:         time.Since(r.start),
			Stream:     -1,
			FrameIndex: len(r.requests),
		}, 0)
	}
}

func (c *Client) begin(o Options, until time.Time) (*run, error) {
	if len(o.Frames) == 0 {
		return nil, fmt.Errorf("%w: there is no image to send", inspection.ErrInvalid)
	}
	if o.DrainTimeout == 0 {
		o.DrainTimeout = 10 * time.Second
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.err != nil:
		return nil, c.err
	case c.run != nil && !c.run.ended:
		return nil, errors.New("a run is in progress on these streams")
	}
	c.run = &run{
		client:  c,
		options: o,
		start:   time.Now(),
		until:   until,
		done:    make(chan struct{}),
	}
	return c.run, nil
}

// finish waits for outstanding answers until the drain timeout, and returns the outcomes of all requests.
func (c *Client) finish(ctx context.Context, r *run, length time.Duration) ([]Outcome, error) {
	timer := time.NewTimer(time.Until(r.start.Add(length + r.options.DrainTimeout)))
	defer timer.Stop()
	select {
	case <-r.done:
	case <-timer.C:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	r.end()
	out := make([]Outcome, len(r.requests))
	now := time.Now()
	for i, s := range r.requests {
		s.finish(now)
		out[i] = *s.outcome
	}
	c.backlog = nil
	for _, s := range c.streams {
		s.backlog = nil
	}
	return out, errors.Join(ctx.Err(), c.err)
}
