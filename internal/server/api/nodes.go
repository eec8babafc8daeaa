package api

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// nodeStatusTimeout limits how long ListNodes waits, so that one unresponsive node does not block the whole list.
const nodeStatusTimeout = 5 * time.Second

// Peers reaches the other nodes of the cluster.
type Peers interface {
	// OtherNodes returns the cluster's other nodes, including stopped nodes that an admin has not removed.
	OtherNodes(ctx context.Context) ([]inspection.NodeAddresses, error)
	// Connect returns a gRPC connection to another node. All callers share the connection.
	Connect(node string) (grpc.ClientConnInterface, error)
}

// ListNodes implements assayv1.NodeServiceServer.
func (s *NodeService) ListNodes(ctx context.Context, _ *assayv1.ListNodesRequest) (*assayv1.ListNodesResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, nodeStatusTimeout)
	defer cancel()
	members := s.Members.listMembers(ctx)
	resp := &assayv1.ListNodesResponse{Warnings: members.GetWarnings(), CodedWarnings: members.GetCodedWarnings()}
	var calls sync.WaitGroup
	for _, m := range members.GetMembers() {
		report := &assayv1.NodeReport{Name: m.GetName(), Member: m}
		resp.Nodes = append(resp.Nodes, report)
		calls.Go(func() {
			err := inspection.CatchPanic(func() (err error) {
				report.Status, err = s.statusOf(ctx, m.GetName())
				return err
			})
			report.Error = status.Convert(err).Message()
		})
	}
	listed, err := s.Peers.OtherNodes(ctx)
	calls.Wait()
	if err != nil {
		warning := inspection.Problemf("STATUS_INCOMPLETE", "nodes that do not run are left out: %v", err)
		resp.Warnings = append(resp.Warnings, warning.Text)
		resp.CodedWarnings = append(resp.CodedWarnings, proto.FromProblem(warning))
	}
	for _, node := range listed {
		if !slices.ContainsFunc(resp.GetNodes(), func(r *assayv1.NodeReport) bool { return r.GetName() == node.Name }) {
			resp.Nodes = append(resp.Nodes, &assayv1.NodeReport{Name: node.Name})
		}
	}
	return resp, nil
}

// statusOf returns the status of one cluster node. A peer does not know which production lines our caller may see, so
// the filtering is done here. All data about lines is removed, except for the capacity figures of the caller's
// stations.
func (s *NodeService) statusOf(ctx context.Context, node string) (st *assayv1.GetStatusResponse, err error) {
	if node == s.Node {
		st, err = s.GetStatus(ctx, nil)
	} else {
		st, err = s.askPeer(ctx, node)
	}
	if err != nil {
		return nil, err
	}
	st.Alarms = nil
	st.Waiting = nil
	st.Stations = nil
	st.Holders = nil
	st.Notes = nil
	return st, nil
}

func (s *NodeService) askPeer(ctx context.Context, node string) (*assayv1.GetStatusResponse, error) {
	conn, err := s.Peers.Connect(node)
	if err != nil {
		return nil, err
	}
	st, err := assayv1.NewNodeServiceClient(conn).GetStatus(ctx, &assayv1.GetStatusRequest{})
	if err != nil {
		return nil, err
	}
	warnings := visibleWarnings(ctx, proto.MapSlice(st.GetCodedWarnings(), proto.ToProblem))
	st.Warnings = inspection.ProblemTexts(warnings)
	st.CodedWarnings = proto.MapSlice(warnings, proto.FromProblem)
	st.Capacity = visibleCapacity(ctx, st.GetCapacity())
	return st, nil
}
