package testutil

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/clients/go/camera"
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/synthetic"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// NewCamera returns a camera stream for station "aoi" and the recipe Boards. It does not wait for the node to be ready.
// The test fails if the stream cannot deliver all its frames at cleanup.
func (n *Node) NewCamera(name string, changes ...func(*camera.StreamConfig)) *camera.Stream {
	n.T.Helper()
	cfg := n.CameraConfig(name)
	cfg.Budget = LongBudget
	cfg.MaxFrames = 1024
	cfg.ReadyWait = 0
	stream := n.newStream(cfg, changes)
	n.T.Cleanup(func() {
		if !n.T.Failed() {
			CloseCamera(n.T, stream)
		}
	})
	return stream
}

// ConnectCamera returns a camera stream with the default limits, after waiting for it to connect. Frames that are
// unsent when the test ends are dropped.
func (n *Node) ConnectCamera(name string, changes ...func(*camera.StreamConfig)) *camera.Stream {
	n.T.Helper()
	stream := n.newStream(n.CameraConfig(name), changes)
	NoError(n.T, stream.Connect(n.Context()))
	return stream
}

// CameraConfig returns a stream configuration for station "aoi" with short reconnect and resend delays.
func (n *Node) CameraConfig(name string) camera.StreamConfig {
	cfg := camera.DefaultStream()
	cfg.Addrs = []string{n.Addr()}
	cfg.Line = n.Line
	cfg.Station = "aoi"
	cfg.Camera = name
	cfg.Recipe = Boards
	cfg.BackoffMin = 20 * time.Millisecond
	cfg.BackoffMax = 200 * time.Millisecond
	cfg.ResendMin = 50 * time.Millisecond
	cfg.ResendMax = 500 * time.Millisecond
	return cfg
}

func (n *Node) newStream(cfg camera.StreamConfig, changes []func(*camera.StreamConfig)) *camera.Stream {
	n.T.Helper()
	for _, change := range changes {
		change(&cfg)
	}
	log := &Buffer{}
	stream, err := camera.NewStream(cfg, slog.New(slog.NewTextHandler(log, nil)))
	NoError(n.T, err)
	n.T.Cleanup(func() {
		_ = stream.Close(CanceledContext())
		if n.T.Failed() {
			n.T.Logf("log of camera %s:\n%s", cfg.Camera, log)
		}
	})
	return stream
}

// CloseCamera waits until every frame of the stream has its final outcome, and closes the stream.
func CloseCamera(t testing.TB, stream *camera.Stream) {
	t.Helper()
	if err := stream.Close(Context(t)); err != nil {
		t.Fatalf("close the camera: %v", err)
	}
}

// Send queues a frame on the stream, and returns a ticket with which to wait for the outcome. The frame is marked as a
// deliberate repeat, because tests use one image for many parts. To simulate a frozen camera, call stream.Send instead.
func (n *Node) Send(stream *camera.Stream, f inspection.Frame) *camera.Ticket {
	n.T.Helper()
	f.DeliberateRepeat = true
	ticket, err := stream.Send(n.Context(), f)
	if err != nil {
		n.T.Fatalf("send %s: %v", f.Serial, err)
	}
	return ticket
}

// WaitAnswer waits for a frame's final outcome. The test fails unless a node has answered the frame and recorded the
// result.
func (n *Node) WaitAnswer(ticket *camera.Ticket) camera.Outcome {
	n.T.Helper()
	o := WaitSettled(n.T, ticket)[0]
	if o.Answer == nil || !o.Recorded {
		n.T.Fatalf("frame %s: got %+v, want a recorded answer", o.Frame.Key, o)
	}
	return o
}

// Judge sends a frame, and waits until the node has answered it and recorded the result.
func (n *Node) Judge(stream *camera.Stream, f inspection.Frame) camera.Outcome {
	n.T.Helper()
	return n.WaitAnswer(n.Send(stream, f))
}

// WaitSettled waits for the final outcome of each ticket.
func WaitSettled(t testing.TB, tickets ...*camera.Ticket) []camera.Outcome {
	t.Helper()
	outcomes := make([]camera.Outcome, len(tickets))
	for i, ticket := range tickets {
		var err error
		if outcomes[i], err = ticket.Settled(Context(t)); err != nil {
			t.Fatalf("waiting until frame %d of %d is settled: %v", i+1, len(tickets), err)
		}
	}
	return outcomes
}

// DistinctBoards is the maximum number of different images in a PartSource. Further parts reuse these images with new
// serial numbers.
const DistinctBoards = 40

// PartSource is a camera.Source that produces JPEG images of synthetic boards. Their serial numbers count up from
// PART-000000.
type PartSource struct {
	// Budget is the latency budget of subsequent frames. If it is 0, the recipe's budget applies.
	Budget time.Duration

	t      testing.TB
	frames []inspection.Frame
	count  int
	next   int
}

// NewPartSource returns a source of count parts.
func NewPartSource(t testing.TB, count int) *PartSource {
	t.Helper()
	s := &PartSource{t: t, count: count}
	for i := range min(count, DistinctBoards) {
		s.frames = append(s.frames, BoardFrame(t, Series(t, synthetic.SetTest), i, inspection.FormatJPEG))
	}
	return s
}

// Frame returns the frame of part i, counted from 0.
func (s *PartSource) Frame(i int) inspection.Frame {
	f := WithImage(s.frames[i%len(s.frames)], s.Image(i))
	f.Serial = fmt.Sprintf("PART-%06d", i)
	f.Budget = s.Budget
	return f
}

// Image returns the image bytes of part i.
func (s *PartSource) Image(i int) []byte {
	return ImageBytes(s.frames[i%len(s.frames)])
}

// Next implements camera.Source.
func (s *PartSource) Next(ctx context.Context) (camera.Acquisition, error) {
	if err := ctx.Err(); err != nil {
		return camera.Acquisition{}, err
	}
	if s.next == s.count {
		return camera.Acquisition{}, io.EOF
	}
	f := s.Frame(s.next)
	s.next++
	return camera.Acquisition{Name: f.Serial, Frame: f}, nil
}

// Close implements camera.Source.
func (s *PartSource) Close() error { return nil }

// Send queues the next count parts on the stream. It does not wait until the node is ready to accept more frames.
func (s *PartSource) Send(stream *camera.Stream, count int) []*camera.Ticket {
	s.t.Helper()
	tickets := make([]*camera.Ticket, count)
	for i := range tickets {
		next, err := s.Next(s.t.Context())
		NoError(s.t, err)
		tickets[i], err = stream.Send(Context(s.t), next.Frame)
		NoError(s.t, err)
		next.Frame.Image.Data.Release()
	}
	return tickets
}

// Judge sends the next count parts, and waits for their final outcomes.
func (s *PartSource) Judge(stream *camera.Stream, count int) []camera.Outcome {
	s.t.Helper()
	return WaitSettled(s.t, s.Send(stream, count)...)
}

// RecordDroppedParts fills the store with `count` parts quickly, without running a model. It does so by reporting
// frames first+1 to first+count as dropped by a camera. Every third part then has its verdict changed, by a report that
// the camera signalled FAIL for it.
func (n *Node) RecordDroppedParts(first, count int) {
	n.T.Helper()
	ctx, cancel := context.WithCancel(n.Context())
	defer cancel()
	stream, err := assayv1.NewInspectionServiceClient(n.Conn()).Inspect(ctx)
	NoError(n.T, err)
	send := func(m *assayv1.InspectRequest) { NoError(n.T, stream.Send(m)) }

	hello := &assayv1.Hello{
		Line:    "l",
		Station: "s",
		Camera:  "c",
		Session: "01JD0000000000000000000000",
		Recipe:  Boards,
		Client:  "test",
	}
	send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}})
	unconfirmed := 0
	for i := first + 1; i <= first+count; i++ {
		dropped := &assayv1.Dropped{
			FirstSeq: uint64(i),
			LastSeq:  uint64(i),
			Serial:   fmt.Sprintf("SN-%d", i),
			At:       timestamppb.Now(),
		}
		send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Dropped{Dropped: dropped}})
		unconfirmed++
	}
	for i := first + 3; i <= first+count; i += 3 {
		announced := &assayv1.Announced{
			Seq:     uint64(i),
			Verdict: assayv1.Verdict_VERDICT_FAIL,
			At:      timestamppb.New(time.Unix(int64(i), 0)),
		}
		send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Announced{Announced: announced}})
		unconfirmed++
	}

	for unconfirmed > 0 {
		m, err := stream.Recv()
		if err != nil {
			n.T.Fatalf("waiting until %d more reports are recorded: %v", unconfirmed, err)
		}
		unconfirmed -= len(m.GetRecorded().GetDropped()) + len(m.GetRecorded().GetAnnounced())
	}
}
