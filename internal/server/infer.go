package server

import (
	"context"
	"errors"
	"fmt"

	pb "google.golang.org/protobuf/proto"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/oip"
	inferencepb "github.com/assay-vision/assay/proto/inference"
)

// Served runs the models of models.serve on tensors; see catalog.Served.
type Served interface {
	Signature(name, version string) (inspection.Signature, error)
	Infer(
		ctx context.Context,
		name, version string,
		in []inspection.Tensor,
	) (ran string, out []inspection.Tensor, _ error)
	NotReadyReasons() []string
}

// maxInferCalls bounds the memory of tensor requests, apart from that of frames: they must never make a camera wait.
const maxInferCalls = 64

// admitInfer counts a request until ctx ends. It is called before the message is read.
func (s *Server) admitInfer(ctx context.Context) error {
	if s.inferCalls.Add(1) > maxInferCalls {
		s.inferCalls.Add(-1)
		return fmt.Errorf(
			"%w: %d inference requests are under way: lower the concurrency",
			inspection.ErrOverloaded,
			maxInferCalls,
		)
	}
	context.AfterFunc(ctx, func() { s.inferCalls.Add(-1) })
	return nil
}

// chargeInfer counts the bytes of a tensor request until release is called.
func (s *Server) chargeInfer(size int64) (release func(), _ error) {
	if !s.inferBytes.tryAdd(size, s.cfg.InFlightBytes) {
		return nil, fmt.Errorf("%w: tensor requests fill limits.in_flight_bytes: lower the concurrency",
			inspection.ErrOverloaded)
	}
	return func() { s.inferBytes.Add(-size) }, nil
}

func (s *Server) infer(
	ctx context.Context,
	name, version string,
	r oip.Request,
) (*inferencepb.ModelInferResponse, error) {
	ran, outputs, err := s.deps.Served.Infer(ctx, name, version, r.Inputs)
	if err != nil {
		return nil, err
	}
	return r.Response(name, ran, outputs)
}

func (s *Server) servesAll() bool {
	return !s.isDraining() && len(s.deps.Served.NotReadyReasons()) == 0
}

func (s *Server) serverMetadata(ctx context.Context) *inferencepb.ServerMetadataResponse {
	return &inferencepb.ServerMetadataResponse{
		Name:       "assay",
		Version:    s.status(ctx).Version,
		Extensions: []string{"binary_tensor_data", "model_configuration"},
	}
}

// inferenceService is the Open Inference Protocol over gRPC.
type inferenceService struct {
	inferencepb.UnimplementedGRPCInferenceServiceServer
	srv *Server
}

func (*inferenceService) ServerLive(
	context.Context,
	*inferencepb.ServerLiveRequest,
) (*inferencepb.ServerLiveResponse, error) {
	return &inferencepb.ServerLiveResponse{Live: true}, nil
}

func (g *inferenceService) ServerReady(
	context.Context,
	*inferencepb.ServerReadyRequest,
) (*inferencepb.ServerReadyResponse, error) {
	return &inferencepb.ServerReadyResponse{Ready: g.srv.servesAll()}, nil
}

func (g *inferenceService) ServerMetadata(
	ctx context.Context,
	_ *inferencepb.ServerMetadataRequest,
) (*inferencepb.ServerMetadataResponse, error) {
	return g.srv.serverMetadata(ctx), nil
}

func (g *inferenceService) ModelReady(
	ctx context.Context,
	m *inferencepb.ModelReadyRequest,
) (*inferencepb.ModelReadyResponse, error) {
	_, err := g.srv.deps.Served.Signature(m.GetName(), m.GetVersion())
	if errors.Is(err, inspection.ErrUnknownModel) { // a client that polls would wait for ever
		return nil, g.srv.fail(ctx, "ModelReady", err)
	}
	return &inferencepb.ModelReadyResponse{Ready: err == nil}, nil
}

func (g *inferenceService) ModelMetadata(
	ctx context.Context,
	m *inferencepb.ModelMetadataRequest,
) (*inferencepb.ModelMetadataResponse, error) {
	signature, err := g.srv.deps.Served.Signature(m.GetName(), m.GetVersion())
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelMetadata", err)
	}
	return oip.Metadata(signature), nil
}

func (g *inferenceService) ModelConfig(
	ctx context.Context,
	m *inferencepb.ModelConfigRequest,
) (*inferencepb.ModelConfigResponse, error) {
	signature, err := g.srv.deps.Served.Signature(m.GetName(), m.GetVersion())
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelConfig", err)
	}
	return &inferencepb.ModelConfigResponse{Config: oip.Config(signature)}, nil
}

func (g *inferenceService) ModelInfer(
	ctx context.Context,
	m *inferencepb.ModelInferRequest,
) (*inferencepb.ModelInferResponse, error) {
	signature, err := g.srv.deps.Served.Signature(m.GetModelName(), m.GetModelVersion())
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelInfer", err)
	}
	release, err := g.srv.chargeInfer(int64(pb.Size(m)))
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelInfer", err)
	}
	defer release()
	request, err := oip.FromGRPC(m, signature)
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelInfer", err)
	}
	response, err := g.srv.infer(ctx, m.GetModelName(), m.GetModelVersion(), request)
	if err != nil {
		return nil, g.srv.fail(ctx, "ModelInfer", err)
	}
	return response, nil
}
