package bridge

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/internal/line/hermes"
	"github.com/assay-vision/assay/internal/localport/porttest"
	"github.com/assay-vision/assay/internal/testutil/poll"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// member is a fakeNode that belongs to a cluster. It answers inspection requests only while it has the station's lease.
type member struct {
	fakeNode
	addr   string
	server *grpc.Server
	knows  atomic.Pointer[assayv1.ListHoldersResponse]
}

func newMember(t *testing.T) *member {
	listener := must(net.Listen("tcp", porttest.Addr(t)))
	m := &member{addr: listener.Addr().String(), server: grpc.NewServer()}
	assayv1.RegisterStationServiceServer(m.server, m)
	assayv1.RegisterPartServiceServer(m.server, m)
	go m.server.Serve(listener)
	t.Cleanup(m.server.Stop)
	return m
}

func (m *member) know(h *assayv1.StationHolder, peers ...string) {
	h.Line = "l"
	h.Station = "s"
	m.knows.Store(&assayv1.ListHoldersResponse{Holders: []*assayv1.StationHolder{h}, Peers: peers})
}

func (m *member) ListHolders(context.Context, *assayv1.ListHoldersRequest) (*assayv1.ListHoldersResponse, error) {
	return m.knows.Load(), nil
}

func (m *member) Arm(r *assayv1.ArmRequest, stream grpc.ServerStreamingServer[assayv1.ArmResponse]) error {
	if !m.knows.Load().GetHolders()[0].GetConfirmed() {
		<-stream.Context().Done()
		return nil
	}
	// This member has run no runs, so the run ID comes from the previous lease holder. Answer PASS but not OK, because
	// a result from before a failover is in doubt.
	if r.GetRunId() != "" && m.runs.Load() == 0 {
		part := &assayv1.Part{Verdict: assayv1.Verdict_VERDICT_PASS}
		stream.Send(&assayv1.ArmResponse{RunId: r.GetRunId(), Phase: assayv1.ArmPhase_ARM_PHASE_DECIDED, Part: part})
		<-stream.Context().Done()
		return nil
	}
	return m.fakeNode.Arm(r, stream)
}

func TestBridgeFollowsTheHolder(t *testing.T) {
	if testing.Short() {
		t.Skip("the bridge asks once a second")
	}
	l := newLine(t)
	first := newMember(t)
	holder := newMember(t)
	next := newMember(t)
	first.know(&assayv1.StationHolder{Term: 1, Address: holder.addr}, next.addr)
	holder.know(&assayv1.StationHolder{Term: 1, Confirmed: true}, next.addr)
	next.know(&assayv1.StationHolder{Term: 1, Address: holder.addr})
	l.cfg.Dial = func(addr string) (*grpc.ClientConn, error) { return proto.Connect(addr) }
	l.conn.Close()
	l.conn = must(l.cfg.Dial(first.addr))
	l.start()
	l.expect(l.down.Offer, "SN-1", hermes.Good)

	holder.server.Stop()
	next.know(&assayv1.StationHolder{Term: 2, Confirmed: true})
	poll.UntilTrue(t, "the board is inspected again", func() bool { return next.runs.Load() > 0 })
	l.expect(l.down.Take, "SN-1", hermes.Good)
}
