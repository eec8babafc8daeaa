package camera

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/shm"
)

// link is an open connection to one node, with its gRPC stream.
type link struct {
	addr    string
	conn    *grpc.ClientConn
	rpc     grpc.BidiStreamingClient[assayv1.InspectRequest, assayv1.InspectResponse]
	ctx     context.Context // cancelled when the connection ends
	cancel  context.CancelCauseFunc
	welcome *assayv1.Welcome
	shared  *shm.Pool
	work    sync.WaitGroup // the link's reader and writer goroutines
	ended   chan error     // the reader's final error

	// These fields are updated whenever the node sends a Welcome or RecipeAssignment message.
	cannotRecord atomic.Bool
	// cannotJudge is true if the node does not know the stream's recipe or is not ready to run it.
	cannotJudge atomic.Bool
	holder      atomic.Pointer[holderNews]

	// aliases lists other addresses of this same node, so that the search for the station's lease holder can skip them.
	aliases []string

	// The fields below are guarded by Stream.mu.
	credits int
	// inFlight maps the sequence number of each unanswered frame to a time limit. If that time passes without an
	// answer, the connection is considered dead.
	inFlight     map[uint64]time.Time
	boxRequests  map[uint64]*boxRequest // boxRequests has the unanswered requests for boxes.
	silentChecks int                    // silentChecks counts the calls of checkLiveness since the node last sent a message.
	// retiring is true once a better connection has replaced this one. No new frames are then sent on this link.
	retiring bool
	answered bool                 // the link has delivered at least one answer
	state    *assayv1.CameraState // the next camera state to send, or nil
}

// errNoWelcome means that a node accepted the connection but sent no Welcome.
var errNoWelcome = errors.New("no welcome in time")

// dial connects to a node and waits for its Welcome message. Cancelling ctx aborts the handshake, but does not affect
// an established connection.
func (s *Stream) dial(ctx context.Context, addr string) (*link, error) {
	ctx, cancelTimeout := context.WithTimeoutCause(ctx, s.cfg.ConnectTimeout, errNoWelcome)
	defer cancelTimeout()
	conn, err := proto.Connect(addr, append(proto.DialOptions(), s.cfg.DialOptions...)...)
	if err != nil {
		return nil, err
	}
	l := &link{
		addr:     addr,
		conn:     conn,
		shared:   shm.NewPool(addr),
		inFlight: map[uint64]time.Time{},

		boxRequests: map[uint64]*boxRequest{},
	}
	l.ctx, l.cancel = context.WithCancelCause(s.ctx)
	stopAbort := context.AfterFunc(ctx, func() { l.cancel(context.Cause(ctx)) })
	err = l.handshake(s.startedAt, &assayv1.Hello{
		Line:      s.cfg.Line,
		Station:   s.cfg.Station,
		Camera:    s.cfg.Camera,
		Session:   s.key.Session,
		Recipe:    s.cfg.Recipe,
		Client:    s.cfg.Client,
		State:     s.cameraState(),
		View:      s.cfg.View,
		Simulated: s.cfg.Simulated,

		Files:        s.cfg.Files,
		FreeRunning:  s.cfg.FreeRunning,
		Settable:     s.cfg.Settings != nil,
		SettingsView: s.cfg.SettingsView,
	})
	if !stopAbort() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		cause := context.Cause(l.ctx) //nolint:contextcheck // the link's own, which outlives the dial
		if cause != nil {
			err = cause
		}
		l.close(err)
		return nil, fmt.Errorf("connect to %s: %w", addr, err)
	}
	l.credits = int(l.welcome.GetCredits())
	l.cannotJudge.Store(!s.canJudge(l.welcome))
	return l, nil
}

func (l *link) handshake(startedAt time.Time, hello *assayv1.Hello) error {
	rpc, err := assayv1.NewInspectionServiceClient(l.conn).Inspect(l.ctx)
	if err != nil {
		return err
	}
	l.rpc = rpc
	hello.Sent = sendTime(startedAt, time.Now())
	request := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}}
	if err := l.send(request, nil); err != nil && !errors.Is(err, io.EOF) {
		return err // Any error but io.EOF is final. After io.EOF, the Recv below returns the real error.
	}
	resp, err := rpc.Recv()
	switch {
	case errors.Is(err, io.EOF):
		return errors.New("the node ended the stream before its welcome")
	case err != nil:
		return err
	case resp.GetWelcome() == nil:
		return fmt.Errorf("the node's first message is %T and not a welcome", resp.GetMessage())
	}
	l.welcome = resp.GetWelcome()
	l.noteWelcome(l.welcome)
	return nil
}

func sendTime(startedAt, now time.Time) *assayv1.SendTime {
	return proto.FromSendTime(inspection.SendTime{Monotonic: now.Sub(startedAt), Wall: now})
}

// send writes one message to the node. The caller keeps ownership of image.
func (l *link) send(msg *assayv1.InspectRequest, image *inspection.Buffer) error {
	return l.rpc.SendMsg(&proto.Upstream{Msg: msg, Image: image})
}

func (l *link) close(cause error) {
	l.cancel(cause)
	_ = l.conn.Close() // Ignore an error from Close, because `cause` already says why the connection ended.
	l.shared.Close()
}

// write is the link's send loop. It returns when the link ends, or when the stream is closed and has nothing left to
// deliver.
func (s *Stream) write(l *link) {
	for {
		msg, image, ok := s.nextMessage(l)
		if !ok {
			_ = l.rpc.CloseSend() // the read loop reports any error
			return
		}
		inline, err := l.shared.Put(l.ctx, msg.GetFrame(), image)
		if err != nil && l.ctx.Err() == nil {
			s.log.Warn("no shared memory with the node; images go by gRPC, which takes more CPU", "error", err)
		}
		err = l.send(msg, inline)
		image.Release()
		if err != nil {
			return // the read loop reports the error
		}
	}
}

// nextMessage waits for the next message to send over l. The caller must release the returned image. The result ok is
// false when no more messages will follow.
func (s *Stream) nextMessage(l *link) (msg *assayv1.InspectRequest, image *inspection.Buffer, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if s.closed && s.drained() {
			return nil, nil, false
		}
		if state := l.state; state != nil {
			l.state = nil
			return &assayv1.InspectRequest{Message: &assayv1.InspectRequest_State{State: state}}, nil, true
		}
		if !l.retiring {
			if n := s.reports.next(); n != nil {
				return n.request(s.startedAt), nil, true
			}
		}
		var pause time.Duration
		if !l.retiring && l.credits > 0 {
			var pending *pendingFrame
			if pending, pause = s.selectFrame(); pending != nil {
				if request := s.buildRequest(l, pending); request != nil {
					return request, pending.frame.Image.Data.Ref(), true
				}
				continue // the frame was dropped
			}
		}
		if request, small := s.nextBoxRequest(l); request != nil {
			return request, small, true
		}
		if s.wait(l.ctx, pause) != nil {
			return nil, nil, false
		}
	}
}

// selectFrame chooses the next frame to send. Frames that still need a verdict go first, oldest first.
// If no frame is ready, it returns nil and the time until the next retry is due. That time is 0 if no retry is
// scheduled.
func (s *Stream) selectFrame() (pending *pendingFrame, pause time.Duration) {
	var settled *pendingFrame
	now := time.Now()
	for _, pending := range s.frames {
		switch {
		case pending.link != nil:
		case pending.resendAt.After(now):
			if d := pending.resendAt.Sub(now); pause == 0 || d < pause {
				pause = d
			}
		case !pending.hasVerdict():
			return pending, 0
		case settled == nil:
			settled = pending
		}
	}
	return settled, pause
}

// buildRequest builds the message for a frame, including the time left until its deadline, and marks the frame as in
// flight. If the message is too large for the node, buildRequest drops the frame and returns nil.
func (s *Stream) buildRequest(l *link, pending *pendingFrame) *assayv1.InspectRequest {
	header := proto.FromFrame(pending.frame)
	now := time.Now()
	header.Age = durationpb.New(max(now.Sub(pending.capturedAt), time.Nanosecond))
	header.Sent = sendTime(s.startedAt, now)
	budget := s.limitsFor(pending.frame.Recipe).budget
	left := time.Until(pending.deadline)
	switch {
	case pending.deadline.IsZero():
	case pending.hasVerdict() || left <= 0:
		// The answer is no longer urgent, because the frame has a verdict or has missed its deadline. It is sent only
		// to be recorded, so let the node use the recipe's full time budget.
		header.Budget = nil
	default:
		budget = left - min(s.cfg.Margin, left/4)
		header.Budget = durationpb.New(budget)
	}
	msg := &assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: &assayv1.Frame{Header: header}}}
	// fieldOverhead allows for the protobuf tag and length prefixes that are added with the image.
	const fieldOverhead = 32
	size := uint64(pb.Size(msg)) + uint64(pending.size) + fieldOverhead
	if l.welcome.GetMaxMessageBytes() > 0 && size > l.welcome.GetMaxMessageBytes() {
		s.dropPending(
			pending,
			reasonTooLarge,
			fmt.Errorf(
				"%w: a message of %d bytes, node %s takes %d: raise limits.frame_bytes there or compress the image",
				inspection.ErrImageTooLarge, size, l.addr, l.welcome.GetMaxMessageBytes(),
			),
		)
		return nil
	}
	pending.link = l
	pending.outcome.Sends++
	s.stats.Sends++
	l.credits--
	l.inFlight[pending.frame.Key.Seq] = time.Now().Add(max(budget, 0) + s.cfg.Stall)
	return msg
}

// read is the link's receive loop.
func (s *Stream) read(l *link) error {
	for {
		resp, err := l.rpc.Recv()
		if err != nil {
			if cause := context.Cause(l.ctx); cause != nil {
				return cause
			}
			return err
		}
		s.handleResponse(l, resp)
	}
}

// handleResponse processes one message from a node.
func (s *Stream) handleResponse(l *link, resp *assayv1.InspectResponse) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.silentChecks = 0
	switch m := resp.GetMessage().(type) {
	case *assayv1.InspectResponse_Heartbeat:
		return
	case *assayv1.InspectResponse_Answer:
		seq := m.Answer.GetSeq()
		if _, ok := l.inFlight[seq]; !ok {
			s.log.Warn("a node answered a frame that it was not sent", "node", l.addr, "seq", seq)
			return
		}
		delete(l.inFlight, seq)
		l.credits++
		l.answered = true
		defer l.closeIfDrained()
		if i, ok := s.find(seq); ok { // the frame may have been dropped in the meantime
			s.handleAnswer(s.frames[i], proto.ToAnswer(s.key, m.Answer))
		}
	case *assayv1.InspectResponse_Boxes:
		l.answerBoxRequest(m.Boxes)
		l.answered = true
		l.closeIfDrained()
	case *assayv1.InspectResponse_Credit:
		l.credits += int(m.Credit.GetFrames())
	case *assayv1.InspectResponse_Recorded:
		for _, n := range s.reports.acknowledge(m.Recorded) {
			n.ticket.outcome.Announced = true
			s.settle(n.ticket)
		}
	case *assayv1.InspectResponse_Assigned:
		l.cannotJudge.Store(!s.canJudge(&assayv1.Welcome{Assigned: m.Assigned}))
		s.applyAssignment(m.Assigned)
	case *assayv1.InspectResponse_Welcome:
		l.noteWelcome(m.Welcome)
		l.cannotJudge.Store(!s.canJudge(m.Welcome))
		s.applyWelcome(m.Welcome)
	}
	s.broadcast()
}

// applyWelcome stores what a node's Welcome message tells the stream: the other nodes' addresses, and each recipe's
// time limit and fallback verdict.
func (s *Stream) applyWelcome(w *assayv1.Welcome) {
	// Update the failover addresses. Ignore an empty list from a node that cannot confirm the station's lease. That
	// node may be cut off from the cluster, which is just when the camera needs the old addresses.
	if h := w.GetHolder(); h == nil || h.GetConfirmed() || len(w.GetPeers()) > 0 {
		s.peers = w.GetPeers()
	}
	s.applyAssignment(w.GetAssigned())
	for _, r := range w.GetRecipes() {
		s.limits[r.GetName()] = s.parseLimits(r)
	}
}

// applyAssignment updates the default time limit and fallback verdict, which apply to frames that name no recipe. The
// values come from the recipe currently assigned to the camera's station.
func (s *Stream) applyAssignment(a *assayv1.RecipeAssignment) {
	if delete(s.limits, ""); a.GetRecipe() != nil {
		s.limits[""] = s.parseLimits(a.GetRecipe())
	}
}

func (s *Stream) parseLimits(r *assayv1.RecipeSummary) recipeLimits {
	t := recipeLimits{fallback: proto.ToVerdict(r.GetFallback()), budget: proto.ToDuration(r.GetBudget())}
	t.camera = inspection.CameraSettings(r.GetCameraSettings())
	t.name = r.GetName()
	t.belt = proto.ToBelt(r.GetBelt())
	if !t.fallback.FallbackVerdict() {
		t.fallback = inspection.Undetermined
	}
	if t.budget <= 0 {
		t.budget = s.cfg.Budget
	}
	return t
}
