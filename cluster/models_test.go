package cluster

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// modelPeer is a fake peer whose behaviour is selected by the requested file or model name.
type modelPeer struct {
	assayv1.UnimplementedPeerServiceServer
	left atomic.Bool
}

func (*modelPeer) FetchModelFile(
	r *assayv1.FetchModelFileRequest,
	stream grpc.ServerStreamingServer[assayv1.FetchModelFileResponse],
) error {
	if r.GetName() == "missing" {
		return status.Error(codes.NotFound, "no")
	}
	chunk := &assayv1.FetchModelFileResponse{Chunk: []byte("ab")}
	err := stream.Send(chunk)
	switch r.GetName() {
	case "cut":
		return status.Error(codes.Unavailable, "connection reset")
	case "damaged":
		return status.Error(codes.FailedPrecondition, "no")
	case "endless":
		for err == nil {
			err = stream.Send(chunk)
		}
	}
	return errors.Join(err, stream.Send(chunk))
}

func (p *modelPeer) WarmModel(ctx context.Context, r *assayv1.WarmModelRequest) (*assayv1.WarmModelResponse, error) {
	if r.GetModel().GetName() == "unfit" {
		return nil, status.Error(codes.FailedPrecondition, "its lines would stop")
	}
	p.left.Store(true)
	<-ctx.Done()
	return nil, ctx.Err()
}

func startModelPeer(t *testing.T) *Peers {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	peer := &modelPeer{}
	server := grpc.NewServer()
	assayv1.RegisterPeerServiceServer(server, peer)
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	peers := NewPeers("a", nil, func() []Member {
		if peer.left.Load() {
			return nil
		}
		return []Member{{Name: "b", GRPC: listener.Addr().String()}}
	}, nil)
	t.Cleanup(func() { peers.Close(context.Background()) })
	return peers
}

func TestFetchModelFileSaysWhatWentWrong(t *testing.T) {
	peers := startModelPeer(t)
	if data, err := peers.FetchModelFile(t.Context(), "b", "d", "whole", 4); err != nil || string(data) != "abab" {
		t.Errorf("got %q, %v; want both chunks", data, err)
	}
	for file, want := range map[string]string{
		"missing": "it does not have the version",
		"cut":     "the transfer of cut broke off after 2 of 4 bytes (connection reset)",
		"damaged": "its damaged is damaged",
		"endless": "its endless is damaged",
	} {
		if _, err := peers.FetchModelFile(t.Context(), "b", "d", file, 4); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}

func TestWarmModelTellsARefusalFromADeadNode(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for the check of the members")
	}
	peers := startModelPeer(t)
	err := peers.WarmModel(t.Context(), inspection.ModelRef{Name: "unfit"}, "")["b"]
	if !errors.Is(err, inspection.ErrRefused) || !strings.Contains(err.Error(), "its lines would stop") {
		t.Errorf("got %v, want the node's refusal", err)
	}
	err = peers.WarmModel(t.Context(), inspection.ModelRef{Name: "hangs"}, "")["b"]
	if err == nil || errors.Is(err, inspection.ErrRefused) {
		t.Errorf("a node that hangs and leaves: got %v, want an error that is no refusal", err)
	}
}
