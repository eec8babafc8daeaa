package loadgen

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// Config specifies the node to test and the simulated cameras that send the load.
type Config struct {
	Addr   string // Addr is the node's gRPC address, as host:port.
	Recipe string // the recipe of all frames
	// Line, Station and Camera identify the frames in the results. Each stream appends its number to Camera.
	Line, Station, Camera string
	// Streams is the number of simulated cameras. The node limits the frames in flight separately for each camera.
	Streams int
	// SeparateConns gives each camera its own connection, as if it ran on a separate machine. Otherwise all cameras
	// share one.
	SeparateConns bool
	// SharedMemory passes large raw images through shared memory, as camera.Stream does. It applies only if Addr is a
	// Unix socket.
	SharedMemory bool
	// DialOptions are passed to gRPC. Without transport credentials, the connection is plaintext.
	DialOptions []grpc.DialOption
}

// Client sends frames to a node over a set of open streams. It can perform only one load test at a time.
type Client struct {
	cfg     Config
	cancel  context.CancelFunc
	conns   []*grpc.ClientConn
	streams []*stream
	work    sync.WaitGroup

	mu sync.Mutex
	// backlog contains the requests that are waiting because all streams are full. The first stream that has room takes
	// the next request.
	backlog []*request
	run     *run  // run is the current load test.
	err     error // err is the first error that any stream encountered.
}

// stream simulates one camera. Its counters and queues are guarded by Client.mu.
type stream struct {
	client   *Client
	session  string
	rpc      grpc.BidiStreamingClient[assayv1.InspectRequest, assayv1.InspectResponse]
	wake     chan struct{} // signals that queue is not empty
	credits  int
	inFlight int        // requests that are queued or sent, but not yet answered
	queue    []*request // queue lists the requests that flow control allows to be sent now.
	// backlog contains the requests that are tied to this stream and are waiting for it to have a free credit.
	backlog        []*request
	sent           map[uint64]*request // unanswered requests by sequence number
	seq            uint64
	lastFrameIndex int // index of the previous image sent
}

// Dial opens the streams, and waits for the node's Welcome message on each stream. Cancelling ctx later also ends the
// streams. The caller must call Close.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	if cfg.Streams < 1 {
		return nil, fmt.Errorf("%w: %d streams: give at least 1", inspection.ErrInvalid, cfg.Streams)
	}
	ctx, cancel := context.WithCancel(ctx)
	c := &Client{cfg: cfg, cancel: cancel}
	for i := range cfg.Streams {
		if err := c.openStream(ctx, i); err != nil {
			return nil, errors.Join(fmt.Errorf("open stream %d of %d to %s: %w", i+1, cfg.Streams, cfg.Addr, err),
				c.Close())
		}
	}
	for _, s := range c.streams {
		c.work.Go(s.send)
		c.work.Go(s.receive)
	}
	return c, nil
}

func (c *Client) openStream(ctx context.Context, i int) error {
	if c.cfg.SeparateConns || i == 0 {
		conn, err := proto.Connect(c.cfg.Addr, append(proto.DialOptions(), c.cfg.DialOptions...)...)
		if err != nil {
			return err
		}
		c.conns = append(c.conns, conn)
	}
	rpc, err := assayv1.NewInspectionServiceClient(c.conns[len(c.conns)-1]).Inspect(ctx)
	if err != nil {
		return err
	}
	session := ulid.Make().String()
	hello := &assayv1.Hello{
		Line:    c.cfg.Line,
		Station: c.cfg.Station,
		Camera:  fmt.Sprintf("%s-%d", c.cfg.Camera, i+1),
		Session: session,
		Recipe:  c.cfg.Recipe,
		Client:  "assay-load",
	}
	// Ignore a send error, because Recv returns the stream's status.
	_ = rpc.SendMsg(&proto.Upstream{Msg: &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}})
	resp, err := rpc.Recv()
	switch {
	case err != nil:
		return err
	case resp.GetWelcome() == nil:
		return fmt.Errorf("the node's first message is %T and not a welcome", resp.GetMessage())
	}
	c.streams = append(c.streams, &stream{
		client:  c,
		session: session,
		rpc:     rpc,
		wake:    make(chan struct{}, 1),
		credits: int(resp.GetWelcome().GetCredits()),
		sent:    map[uint64]*request{},
	})
	return nil
}

// credits returns the total number of frames that the node allows in flight across all streams. The caller must hold
// c.mu.
func (c *Client) credits() int {
	n := 0
	for _, s := range c.streams {
		n += s.credits + s.inFlight
	}
	return n
}

// Close ends all streams. It may be called twice.
func (c *Client) Close() error {
	c.cancel()
	c.work.Wait()
	var errs []error
	for _, conn := range c.conns {
		errs = append(errs, conn.Close())
	}
	c.conns = nil
	return errors.Join(errs...)
}

// fail records a stream's error and ends any load test in progress.
func (c *Client) fail(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err == nil {
		c.err = err
	}
	if c.run != nil {
		c.run.end()
	}
}

// dispatch assigns a request to a stream that has room for another frame in flight. If there is no such stream, the
// request waits in a backlog. The caller must hold c.mu.
func (c *Client) dispatch(s *request) {
	if s.arrival.Stream >= 0 {
		st := c.streams[s.arrival.Stream%len(c.streams)]
		if st.credits > 0 {
			st.enqueue(s)
		} else {
			st.backlog = append(st.backlog, s)
		}
		return
	}
	var best *stream
	for _, st := range c.streams {
		if st.credits > 0 && (best == nil || st.inFlight < best.inFlight) {
			best = st
		}
	}
	if best == nil {
		c.backlog = append(c.backlog, s)
		return
	}
	best.enqueue(s)
}

// enqueue queues a request for sending, which uses one of the stream's flow-control credits. The caller must hold
// Client.mu.
func (s *stream) enqueue(req *request) {
	s.credits--
	s.inFlight++
	s.queue = append(s.queue, req)
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// returnCredits allows the stream to send n more frames, and queues waiting requests up to that limit. The caller must
// hold Client.mu.
func (s *stream) returnCredits(n int) {
	s.credits += n
	for s.credits > 0 {
		from := &s.backlog
		if len(*from) == 0 {
			from = &s.client.backlog
		}
		if len(*from) == 0 {
			return
		}
		req := (*from)[0]
		*from = (*from)[1:]
		s.enqueue(req)
	}
}

// send sends queued requests until the stream ends.
func (s *stream) send() {
	pool := shm.NewPool(s.client.cfg.Addr)
	defer pool.Close()
	frame := &assayv1.Frame{}
	msg := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: frame}}
	for {
		req, seq := s.next()
		if req == nil {
			select {
			case <-s.wake:
				continue
			case <-s.rpc.Context().Done():
				return
			}
		}
		source := req.run.options.Frames[req.outcome.FrameIndex]
		header := proto.FromFrame(source)
		header.Seq = seq
		header.Attempt = max(header.Attempt, 1)
		header.Simulated = req.run.options.Simulated
		// Give each frame a unique serial, as on a real line. Frames marked Simulated get no serial: the node records
		// no part for them, and an invented serial could conflict with a barcode in the image.
		if source.Serial == "" && !header.Simulated {
			header.Serial = s.session + "-" + strconv.FormatUint(seq, 10)
		}
		if req.outcome.Budget > 0 {
			header.Budget = durationpb.New(req.remainingBudget())
		}
		frame.Header = header
		frame.Shared = nil
		inline := source.Image.Data
		if s.client.cfg.SharedMemory {
			var err error
			if inline, err = pool.Put(s.rpc.Context(), frame, inline); err != nil {
				s.client.fail(err) // Fail the test, because falling back to gRPC would measure the wrong transport.
			}
		}
		if s.rpc.SendMsg(&proto.Upstream{Msg: msg, Image: inline}) != nil {
			return // The goroutine in s.receive reports the stream's error.
		}
	}
}

// next returns the next request to send and its sequence number, or nil if the queue is empty. It discards expired
// requests, which frees their places in the flow-control window.
func (s *stream) next() (*request, uint64) {
	c := s.client
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(s.queue) > 0 {
		req := s.queue[0]
		s.queue = s.queue[1:]
		if req.finished { // The load test ended before this request was sent.
			s.inFlight--
			s.returnCredits(1)
			continue
		}
		if req.outcome.Budget > 0 && req.remainingBudget() <= 0 {
			s.inFlight--
			req.outcome.Unsent = true
			req.finish(time.Now())
			s.returnCredits(1)
			continue
		}
		if n := len(req.run.options.Frames); s.seq > 0 && req.outcome.FrameIndex == s.lastFrameIndex && n > 1 {
			// Skip to the next image, because a node treats a repeated image as a frozen camera.
			req.outcome.FrameIndex = (s.lastFrameIndex + 1) % n
		}
		s.lastFrameIndex = req.outcome.FrameIndex
		s.seq++
		s.sent[s.seq] = req
		return req, s.seq
	}
	return nil, 0
}

// receive reads the node's answers and flow-control messages until the stream ends.
func (s *stream) receive() {
	for {
		resp, err := s.rpc.Recv()
		if err != nil {
			s.client.fail(fmt.Errorf("a stream to %s ended: %w", s.client.cfg.Addr, err))
			return
		}
		now := time.Now()
		switch m := resp.GetMessage().(type) {
		case *assayv1.InspectResponse_Answer:
			s.handleAnswer(m.Answer, now)
		case *assayv1.InspectResponse_Credit:
			s.client.mu.Lock()
			s.returnCredits(int(m.Credit.GetFrames()))
			if r := s.client.run; r != nil && !r.ended && now.Before(r.until) {
				r.fillWindow()
			}
			s.client.mu.Unlock()
		}
	}
}

func (s *stream) handleAnswer(a *assayv1.Answer, now time.Time) {
	c := s.client
	c.mu.Lock()
	req := s.sent[a.GetSeq()]
	delete(s.sent, a.GetSeq())
	if req != nil {
		s.inFlight--
	}
	s.returnCredits(1)
	c.mu.Unlock()
	if req == nil {
		return
	}
	o := Outcome{
		Answered:  true,
		Recorded:  a.GetRecorded(),
		Reason:    a.GetJudgement().GetReason(),
		Node:      a.GetJudgement().GetNode(),
		Device:    a.GetJudgement().GetDevice(),
		Inference: proto.ToDuration(a.GetJudgement().GetTimings().GetComputeInfer()),
	}
	o.Judged = proto.ToSource(a.GetJudgement().GetSource()) == inspection.SourceModel
	o.Correct = o.Judged && (req.run.options.Check == nil || req.run.options.Check(req.outcome.FrameIndex, a))
	c.mu.Lock()
	defer c.mu.Unlock()
	req.recordAnswer(o, now)
}
