package camera

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/localport/porttest"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// fakeNode is a real gRPC server on loopback with scripted answers.
type fakeNode struct {
	assayv1.UnimplementedInspectionServiceServer
	addr    string
	stop    func() // stop stops the server, and waits until its port is free.
	credits uint32
	limit   uint64
	peers   []string
	// budget is the time allowed per frame by the fake recipe "board". That recipe's fallback verdict is REVIEW.
	budget time.Duration
	// hello can refuse a connecting camera by returning an error. If hello is nil, every camera is accepted.
	hello func(*assayv1.Hello) error
	// frame is called for each received frame. Returning an error ends the stream. If frame is nil, the node answers
	// PASS and acknowledges the frame as stored.
	frame func(c *call, h *assayv1.FrameHeader) error
	cold  func() bool   // cold reports whether the node should claim that its model is still loading. It may be nil.
	belt  *assayv1.Belt // belt is that of the recipe "board", or nil.
	// deaf stops the node from acknowledging the camera's reports of fallback verdicts and dropped frames.
	deaf bool
	// alive is the heartbeat interval that the node advertises, or 0 for none. The fake never actually sends a
	// heartbeat.
	alive time.Duration

	// `full` makes the node report a full disk. `away` makes it report an unreachable database.
	full, away atomic.Bool
	// holder says which node runs the camera's station. The fake node sends this value in its Welcome message.
	holder atomic.Pointer[assayv1.StationHolder]

	mu        sync.Mutex
	hellos    []*assayv1.Hello
	got       []delivery
	announced []*assayv1.Announced
	dropped   []*assayv1.Dropped
	periods   []*assayv1.Unobserved
	over      int // over counts the frames that the camera sent beyond its limit of frames in flight.
	ends      int // ends counts the streams that the camera closed cleanly.
	streams   int // streams that are currently open
}

type delivery struct {
	header *assayv1.FrameHeader
	image  string
}

// call is the server side of one Inspect stream. A test's frame handler uses it to send answers.
type call struct {
	rpc  grpc.BidiStreamingServer[assayv1.InspectRequest, assayv1.InspectResponse]
	node *fakeNode
	mu   sync.Mutex // mu serialises the calls of rpc.Send.
	open int        // open counts the frames that have not been answered yet.
	may  int        // `may` is the maximum number of frames that the camera is allowed to have in flight.
}

const testBudget = 10 * time.Minute

func newNode(t *testing.T, change func(*fakeNode)) *fakeNode {
	t.Helper()
	n := &fakeNode{credits: 4, limit: 1 << 20, budget: testBudget}
	if change != nil {
		change(n)
	}
	n.start(t, porttest.Addr(t))
	return n
}

// start listens on addr, which may be the address of a stopped node.
func (n *fakeNode) start(t *testing.T, addr string) {
	t.Helper()
	lis, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	opts := proto.ServerOptions(4<<20, 1<<20)
	n.addr = lis.Addr().String()
	srv := grpc.NewServer(opts...)
	assayv1.RegisterInspectionServiceServer(srv, n)
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = srv.Serve(lis)
	}()
	n.stop = func() {
		srv.Stop()
		<-done // Wait for Serve to return, because Stop leaves the listener open if Serve has not begun yet.
	}
	t.Cleanup(n.stop)
}

func (n *fakeNode) Inspect(rpc grpc.BidiStreamingServer[assayv1.InspectRequest, assayv1.InspectResponse]) error {
	c := &call{rpc: rpc, node: n, may: int(n.credits)}
	n.count(+1)
	defer n.count(-1)
	for {
		var up proto.Upstream
		if err := rpc.RecvMsg(&up); err != nil {
			if errors.Is(err, io.EOF) {
				n.mu.Lock()
				n.ends++
				n.mu.Unlock()
				return nil
			}
			return err
		}
		image := string(up.Image.Bytes())
		up.Image.Release()
		if err := n.take(c, up.Msg, image); err != nil {
			return err
		}
	}
}

func (n *fakeNode) count(d int) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.streams += d
	return n.streams
}

func (n *fakeNode) take(c *call, msg *assayv1.InspectRequest, image string) error {
	switch m := msg.GetMessage().(type) {
	case *assayv1.InspectRequest_Hello:
		n.mu.Lock()
		n.hellos = append(n.hellos, m.Hello)
		n.mu.Unlock()
		if n.hello != nil {
			if err := n.hello(m.Hello); err != nil {
				return err
			}
		}
		terms := &assayv1.RecipeSummary{
			Name:     "board",
			Fallback: assayv1.Verdict_VERDICT_REVIEW,
			Budget:   durationpb.New(n.budget),
			Ready:    n.cold == nil || !n.cold(),
			Belt:     n.belt,
		}
		w := &assayv1.Welcome{
			Node:              n.addr,
			MaxMessageBytes:   n.limit,
			Credits:           n.credits,
			Peers:             n.peers,
			HeartbeatInterval: proto.FromDuration(n.alive),
			Recipes:           []*assayv1.RecipeSummary{terms},
		}
		w.Holder = n.holder.Load()
		w.CannotRecord = n.full.Load()
		w.DatabaseUnreachable = n.away.Load()
		if m.Hello.GetRecipe() == "" {
			w.Assigned = &assayv1.RecipeAssignment{Recipe: terms}
		}
		return c.send(&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Welcome{Welcome: w}})
	case *assayv1.InspectRequest_Frame:
		n.mu.Lock()
		n.got = append(n.got, delivery{m.Frame.Header, image})
		n.mu.Unlock()
		c.mu.Lock()
		c.open++
		over := c.open > c.may
		c.mu.Unlock()
		if over {
			n.mu.Lock()
			n.over++
			n.mu.Unlock()
			return status.Error(codes.FailedPrecondition, "no credit")
		}
		if n.frame != nil {
			return n.frame(c, m.Frame.Header)
		}
		return c.answer(m.Frame.Header.Seq, inspection.Pass, true)
	case *assayv1.InspectRequest_Announced:
		n.mu.Lock()
		n.announced = append(n.announced, m.Announced)
		n.mu.Unlock()
		return c.acknowledge(&assayv1.Recorded{Announced: []uint64{m.Announced.Seq}})
	case *assayv1.InspectRequest_Dropped:
		n.mu.Lock()
		n.dropped = append(n.dropped, m.Dropped)
		n.mu.Unlock()
		return c.acknowledge(&assayv1.Recorded{Dropped: []uint64{m.Dropped.FirstSeq}})
	case *assayv1.InspectRequest_Unobserved:
		n.mu.Lock()
		n.periods = append(n.periods, m.Unobserved)
		n.mu.Unlock()
		return c.acknowledge(&assayv1.Recorded{Unobserved: []uint64{m.Unobserved.Report}})
	}
	return status.Error(codes.InvalidArgument, "what is this")
}

func (c *call) send(r *assayv1.InspectResponse) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rpc.Send(r)
}

func (c *call) acknowledge(r *assayv1.Recorded) error {
	if c.node.deaf {
		return nil
	}
	return c.send(&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Recorded{Recorded: r}})
}

func (c *call) answer(seq uint64, v inspection.Verdict, recorded bool) error {
	src := inspection.SourceModel
	reason := inspection.ReasonNone
	if !recorded {
		src = inspection.SourceFallback
		reason = inspection.ReasonNotRecorded
	}
	return c.answerWith(inspection.Answer{
		Key:       inspection.FrameKey{Seq: seq},
		Verdict:   v,
		Recorded:  recorded,
		Effective: inspection.EffectiveVerdict{Verdict: v, Source: src, Reason: reason},
	})
}

func (c *call) answerWith(a inspection.Answer) error {
	c.mu.Lock()
	c.open--
	c.mu.Unlock()
	return c.send(&assayv1.InspectResponse{Message: &assayv1.InspectResponse_Answer{Answer: proto.FromAnswer(a)}})
}

func (n *fakeNode) deliveries() []delivery {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append([]delivery(nil), n.got...)
}

func (n *fakeNode) reports() (announced []*assayv1.Announced, dropped []*assayv1.Dropped) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return append(announced, n.announced...), append(dropped, n.dropped...)
}

// testStream returns a stream with short timeouts, which is closed at the end of the test.
func testStream(t *testing.T, change func(*StreamConfig), nodes ...string) *Stream {
	t.Helper()
	cfg := DefaultStream()
	cfg.Addrs = nodes
	cfg.Line = "line"
	cfg.Station = "station"
	cfg.Camera = "camera"
	cfg.Recipe = "board"
	cfg.BackoffMin = time.Millisecond
	cfg.BackoffMax = 20 * time.Millisecond
	cfg.ResendMin = time.Millisecond
	cfg.ResendMax = 20 * time.Millisecond
	cfg.Budget = testBudget
	if change != nil {
		change(&cfg)
	}
	s, err := NewStream(cfg, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		// Close without waiting for pending frames. A test that needs them delivered must close the stream itself.
		_ = s.Close(ctx)
	})
	return s
}

func connected(t *testing.T, s *Stream) *Stream {
	t.Helper()
	if err := s.Connect(testContext(t)); err != nil {
		t.Fatal(err)
	}
	return s
}

// testContext returns a context with a generous timeout, for waits that are expected to succeed.
func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func testFrame(bytes string) inspection.Frame {
	return inspection.Frame{
		Image: inspection.Image{Format: inspection.FormatPNG, Data: inspection.NewBuffer(nil, []byte(bytes))},
	}
}

func send(t *testing.T, s *Stream, f inspection.Frame) *Ticket {
	t.Helper()
	ticket, err := s.Send(testContext(t), f)
	if err != nil {
		t.Fatal(err)
	}
	return ticket
}

func verdict(t *testing.T, ticket *Ticket) Outcome {
	t.Helper()
	o, err := ticket.Verdict(testContext(t))
	if err != nil {
		t.Fatalf("no verdict: %v", err)
	}
	return o
}

func settled(t *testing.T, ticket *Ticket) Outcome {
	t.Helper()
	o, err := ticket.Settled(testContext(t))
	if err != nil {
		t.Fatalf("not settled: %v", err)
	}
	return o
}

func closeDrained(t *testing.T, s *Stream) {
	t.Helper()
	if err := s.Close(testContext(t)); err != nil {
		t.Errorf("Close: %v", err)
	}
}
