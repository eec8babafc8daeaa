package api

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Cluster reports cluster membership.
type Cluster interface {
	// Members returns this node first, followed by the other live nodes sorted by name.
	Members() []inspection.MemberStatus
	// Warnings lists membership problems, each with its remedy.
	Warnings() []inspection.Problem
}

// Leases tracks the nodes whose latest results may not have reached the database. The interlock waits for those results
// before it lets a part pass.
type Leases interface {
	// Warnings returns a message for each node whose latest results may be missing from the database. The message says
	// what an admin can do.
	Warnings(ctx context.Context) []inspection.Problem
	// Forget declares a node or camera gone for good, so that the cluster stops waiting for its outstanding results. A
	// camera is named as LINE/STATION/CAMERA.
	Forget(ctx context.Context, name, by string) error
}

// ClusterService lists the members of the cluster, and lets an admin remove nodes that are permanently gone.
type ClusterService struct {
	assayv1.UnsafeClusterServiceServer
	*Env
	Cluster Cluster
	Leases  Leases // Leases is nil if this node never has to wait for other nodes' results.
}

// Register adds the service to the gRPC server.
func (s *ClusterService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterClusterServiceServer(server, s)
}

// ListMembers implements assayv1.ClusterServiceServer.
func (s *ClusterService) ListMembers(
	ctx context.Context,
	_ *assayv1.ListMembersRequest,
) (*assayv1.ListMembersResponse, error) {
	return s.listMembers(ctx), nil
}

func (s *ClusterService) listMembers(ctx context.Context) *assayv1.ListMembersResponse {
	warnings := s.Cluster.Warnings()
	if s.Leases != nil {
		warnings = append(warnings, s.Leases.Warnings(ctx)...)
	}
	resp := &assayv1.ListMembersResponse{
		Warnings:      inspection.ProblemTexts(warnings),
		CodedWarnings: proto.MapSlice(warnings, proto.FromProblem),
	}
	for _, m := range s.Cluster.Members() {
		out := &assayv1.Member{
			Name:     m.Name,
			Grpc:     m.GRPC,
			Http:     m.HTTP,
			Version:  m.Version,
			Draining: m.Draining,
			Ready:    m.Ready,
			Devices:  proto.FromDevices(m.Devices),
		}
		if !m.Heard.IsZero() {
			out.LoadAge = durationpb.New(time.Since(m.Heard))
			out.Load = &assayv1.Load{
				Waiting:  uint32(m.Load.Waiting),
				InFlight: uint32(m.Load.InFlight),
				Threads:  uint32(m.Load.Threads),
				Wait:     durationpb.New(m.Load.Wait),
			}
		}
		resp.Members = append(resp.Members, out)
	}
	return resp
}

// Forget implements assayv1.ClusterServiceServer.
func (s *ClusterService) Forget(ctx context.Context, r *assayv1.ForgetRequest) (*assayv1.ForgetResponse, error) {
	by := access.Caller(ctx).Name
	err := fmt.Errorf("%w: this node is not waiting for any other node", inspection.ErrRefused)
	if s.Leases != nil {
		err = s.Leases.Forget(ctx, r.GetName(), by)
	}
	if err != nil {
		return nil, err
	}
	s.Audit.Record(ctx, inspection.AuditEntry{
		Action:   "cluster.forget",
		Subject:  r.GetName(),
		Detail:   "the interlock no longer waits for it",
		Override: true,
	})
	return &assayv1.ForgetResponse{}, nil
}
