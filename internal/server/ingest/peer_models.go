package ingest

import (
	"context"
	"io"
	"slices"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Models lets other nodes download and warm up this node's model versions. The errors are documented in
// proto/assay/v1/peer.proto.
type Models interface {
	// SendFile writes the named file of a model version to w. The digest identifies the version.
	SendFile(digest, name string, w io.Writer) error
	// Warm loads a model version ahead of its first use. The argument `recipe` names the recipe that is about to use
	// the version, and is empty if the version is about to be activated.
	Warm(ctx context.Context, ref inspection.ModelRef, recipe string) error
	// KeepRecipes loads the named recipes, and keeps them loaded for a while. It must not block.
	KeepRecipes(names []string)
}

// FetchModelFile implements assayv1.PeerServiceServer.
func (s *PeerService) FetchModelFile(
	r *assayv1.FetchModelFileRequest,
	stream grpc.ServerStreamingServer[assayv1.FetchModelFileResponse],
) error {
	w := &chunkWriter{stream: stream}
	err := s.deps.Models.SendFile(r.GetDigest(), r.GetName(), w)
	if err == nil || w.err != nil {
		return w.err
	}
	return s.deps.Errors.Status(stream.Context(), "FetchModelFile", err)
}

// chunkWriter sends each write as one message.
type chunkWriter struct {
	stream grpc.ServerStreamingServer[assayv1.FetchModelFileResponse]
	err    error // the error from the last Send
}

func (w *chunkWriter) Write(b []byte) (int, error) {
	if w.err = w.stream.Send(&assayv1.FetchModelFileResponse{Chunk: slices.Clone(b)}); w.err != nil {
		return 0, w.err
	}
	return len(b), nil
}

// WarmModel implements assayv1.PeerServiceServer.
func (s *PeerService) WarmModel(ctx context.Context, r *assayv1.WarmModelRequest) (*assayv1.WarmModelResponse, error) {
	ctx, cancel := s.deps.Drain.Context(ctx)
	defer cancel()
	if err := s.deps.Models.Warm(ctx, proto.ToModelRef(r.GetModel()), r.GetRecipe()); err != nil {
		return nil, s.deps.Errors.Status(ctx, "WarmModel", err)
	}
	return &assayv1.WarmModelResponse{}, nil
}

// KeepRecipes implements assayv1.PeerServiceServer.
func (s *PeerService) KeepRecipes(
	_ context.Context,
	r *assayv1.KeepRecipesRequest,
) (*assayv1.KeepRecipesResponse, error) {
	s.deps.Models.KeepRecipes(r.GetRecipes())
	return &assayv1.KeepRecipesResponse{}, nil
}
