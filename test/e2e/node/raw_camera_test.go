package node_test

import (
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/testutil"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// rawCamera speaks the inspection protocol directly, so that a test chooses sequence numbers and attempts.
type rawCamera struct {
	t   testing.TB
	rpc grpc.BidiStreamingClient[assayv1.InspectRequest, assayv1.InspectResponse]
	key inspection.FrameKey
}

func newRawCamera(n *testutil.Node, name, session string) *rawCamera {
	n.T.Helper()
	rpc, err := assayv1.NewInspectionServiceClient(n.Conn()).Inspect(n.Context())
	testutil.NoError(n.T, err)
	c := &rawCamera{
		t:   n.T,
		rpc: rpc,
		key: inspection.FrameKey{Line: n.Line, Station: "aoi", Camera: name, Session: session},
	}
	hello := &assayv1.Hello{
		Line:    c.key.Line,
		Station: c.key.Station,
		Camera:  name,
		Session: session,
		Recipe:  testutil.Boards,
		Client:  "by hand",
	}
	c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Hello{Hello: hello}})
	if w := c.receive().GetWelcome(); w.GetNode() != n.Config.Node.Name || w.GetCredits() == 0 {
		n.T.Fatalf("the first message is %v, want a Welcome of this node with credits", w)
	}
	return c
}

func (c *rawCamera) send(m *assayv1.InspectRequest) {
	c.t.Helper()
	if err := c.rpc.Send(m); err != nil {
		c.t.Fatalf("send: %v", err)
	}
}

func (c *rawCamera) receive() *assayv1.InspectResponse {
	c.t.Helper()
	m, err := c.next()
	if err != nil {
		c.t.Fatalf("receive: %v", err)
	}
	return m
}

// next returns the next message that is neither a heartbeat nor a grant of credits.
func (c *rawCamera) next() (*assayv1.InspectResponse, error) {
	for {
		if m, err := c.rpc.Recv(); m.GetHeartbeat() == nil && m.GetCredit() == nil {
			return m, err
		}
	}
}

// deliver sends a frame with the given sequence number and attempt count, and returns the answer.
func (c *rawCamera) deliver(f inspection.Frame, seq uint64, attempt int) inspection.Answer {
	c.t.Helper()
	return c.deliverWith(f, seq, attempt, func(*assayv1.FrameHeader) {})
}

func (c *rawCamera) deliverWith(
	f inspection.Frame,
	seq uint64,
	attempt int,
	change func(*assayv1.FrameHeader),
) inspection.Answer {
	c.t.Helper()
	f.Key = c.key
	f.Attempt = attempt
	f.Key.Seq = seq
	frame := &assayv1.Frame{Header: proto.FromFrame(f), Image: testutil.ImageBytes(f)}
	change(frame.Header)
	c.send(&assayv1.InspectRequest{Message: &assayv1.InspectRequest_Frame{Frame: frame}})
	m := c.receive().GetAnswer()
	if m.GetSeq() != seq {
		c.t.Fatalf("got %v, want the answer to frame %d", m, seq)
	}
	return proto.ToAnswer(f.Key, m)
}

func (c *rawCamera) close() {
	c.t.Helper()
	testutil.NoError(c.t, c.rpc.CloseSend())
	if m, err := c.next(); err == nil {
		c.t.Errorf("after the end came %v", m)
	}
}

const session = "01JD0000000000000000000000"
