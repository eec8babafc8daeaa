package activity

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/api"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// peerTimeout is short, because a node that has lost power answers nothing, and the charts of the other nodes matter
// most at that moment.
const peerTimeout = time.Second

// Deps are the dependencies of the feature.
type Deps struct {
	Node    string          // Node is this node's name.
	Read    func() Totals   // Read is called once a second, and must return maps that nobody modifies later.
	Peers   func() []string // Peers returns the names of the other running nodes.
	Connect func(node string) (grpc.ClientConnInterface, error)
}

// Feature records this node's history, and serves ActivityService.
func Feature(deps Deps) api.Feature {
	s := newService(deps)
	return api.Feature{
		Mount: func(h *api.Host) { assayv1.RegisterActivityServiceServer(h.GRPC, s) },
		Run:   s.history.run,
	}
}

type service struct {
	assayv1.UnsafeActivityServiceServer
	deps    Deps
	history *history
}

func newService(deps Deps) *service {
	return &service{deps: deps, history: &history{node: deps.Node, read: deps.Read, started: time.Now()}}
}

// ListActivity implements assayv1.ActivityServiceServer.
func (s *service) ListActivity(
	ctx context.Context,
	req *assayv1.ListActivityRequest,
) (*assayv1.ListActivityResponse, error) {
	var peers []*assayv1.NodeActivity
	if !req.GetLocal() {
		peers = s.askPeers(ctx, req.GetSeconds())
	}
	own := s.history.recent(cmp.Or(time.Duration(req.GetSeconds())*time.Second, retention))
	nodes := append([]*assayv1.NodeActivity{own}, peers...)
	for _, node := range nodes {
		hideLines(node, access.Caller(ctx).CanAccessLine)
	}
	return &assayv1.ListActivityResponse{Nodes: nodes}, nil
}

// hideLines removes the names of the lines that are not visible. It copies the intervals that it changes, because the
// history shares them with all answers.
func hideLines(node *assayv1.NodeActivity, isVisible func(line string) bool) {
	isHidden := func(l *assayv1.LineActivity) bool { return !isVisible(l.GetLine()) }
	for i, interval := range node.GetIntervals() {
		if !slices.ContainsFunc(interval.GetLines(), isHidden) {
			continue
		}
		node.Intervals[i] = proto.CloneOf(interval)
		for _, l := range node.GetIntervals()[i].GetLines() {
			if isHidden(l) {
				l.Line = ""
			}
		}
	}
}

// askPeers asks all other nodes at once. A node that fails is listed with its error.
func (s *service) askPeers(ctx context.Context, seconds uint32) []*assayv1.NodeActivity {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	names := s.deps.Peers()
	nodes := make([]*assayv1.NodeActivity, len(names))
	answered := make([]time.Time, len(names))
	var calls sync.WaitGroup
	for i, name := range names {
		calls.Go(func() {
			err := inspection.CatchPanic(func() (err error) {
				nodes[i], err = s.askPeer(ctx, name, seconds)
				return err
			})
			if err != nil {
				nodes[i] = &assayv1.NodeActivity{Name: name, Error: status.Convert(err).Message()}
			}
			answered[i] = time.Now()
		})
	}
	calls.Wait()
	// The early answers have aged during the wait for the slowest node.
	for i, node := range nodes {
		if node.GetNow() != nil {
			node.Now = timestamppb.New(node.GetNow().AsTime().Add(time.Since(answered[i])))
		}
	}
	return nodes
}

func (s *service) askPeer(ctx context.Context, name string, seconds uint32) (*assayv1.NodeActivity, error) {
	conn, err := s.deps.Connect(name)
	if err != nil {
		return nil, err
	}
	req := &assayv1.ListActivityRequest{Seconds: seconds, Local: true}
	resp, err := assayv1.NewActivityServiceClient(conn).ListActivity(ctx, req)
	switch {
	case err != nil:
		return nil, err
	case len(resp.GetNodes()) != 1:
		return nil, fmt.Errorf("the node has answered with %d histories instead of its own", len(resp.GetNodes()))
	}
	return resp.GetNodes()[0], nil
}
