package server

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

type clusterService struct {
	assayv1.UnimplementedClusterServiceServer
	srv *Server
}

func (g *clusterService) ListMembers(
	ctx context.Context,
	_ *assayv1.ListMembersRequest,
) (*assayv1.ListMembersResponse, error) {
	return g.srv.members(ctx), nil
}

func (s *Server) members(ctx context.Context) *assayv1.ListMembersResponse {
	ready, differences := s.deps.Cluster.Compare(ctx)
	resp := &assayv1.ListMembersResponse{Warnings: s.deps.Cluster.Warnings(), Differences: differences}
	if s.deps.Leases != nil {
		resp.Warnings = append(resp.Warnings, s.deps.Leases.Warnings(ctx)...)
	}
	for _, m := range s.deps.Cluster.Members() {
		out := &assayv1.Member{
			Name:     m.Name,
			Grpc:     m.GRPC,
			Http:     m.HTTP,
			Version:  m.Version,
			Draining: m.Draining,
			Ready:    ready[m.Name],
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

// peers returns a camera's failover addresses. They are shuffled to spread the cameras of a failed node.
func (s *Server) peers() []string {
	var peers []string
	for _, m := range s.deps.Cluster.Members()[1:] {
		if m.Verified && !m.Draining {
			peers = append(peers, m.GRPC)
		}
	}
	rand.Shuffle(len(peers), func(i, j int) { peers[i], peers[j] = peers[j], peers[i] })
	return peers
}

// sameSet reports whether two lists have the same elements in any order.
func sameSet(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}
