package learn

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/models"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Feature returns the service's API handlers and its background task, for registration with the server. The task warns
// if a training image's label later turns out to be wrong.
func (s *Service) Feature() api.Feature {
	warnings := func(context.Context) []inspection.Problem { return s.Warnings() }
	return api.Feature{Mount: s.mount, Run: s.WatchContradictions, Warnings: warnings}
}

func (s *Service) mount(host *api.Host) {
	h := handlers{Host: host, learner: s, taught: &TaughtImages{Models: s.deps.Models}}
	assayv1.RegisterProductServiceServer(h.GRPC, h)
	h.Viewer.RegisterView(h.HTTP, "GET /v1/results/{id}/taught/{key}", h.taughtSource)
	golden := api.WithForm(h.Errors, models.MaxGoldenFileBytes, h.recordGolden)
	h.HTTP.Handle("POST /v1/models/golden", httpjson.LongRunning(h.Errors, golden))
	h.HTTP.HandleFunc("GET /v1/sample/{kind}/{number}", h.handleSample)
}

type handlers struct {
	assayv1.UnsafeProductServiceServer
	*api.Host
	learner *Service
	taught  *TaughtImages
}

func (s handlers) Learn(ctx context.Context, r *assayv1.LearnRequest) (*assayv1.LearnResponse, error) {
	return s.learn(ctx, r, nil)
}

func (s handlers) ListProducts(
	ctx context.Context,
	r *assayv1.ListProductsRequest,
) (*assayv1.ListProductsResponse, error) {
	all, err := s.learner.Products(ctx)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListProductsResponse{}
	for _, p := range all {
		m := fromProduct(p)
		resp.Products = append(resp.Products, m)
		if p.Model.Name != r.GetRatesOf() {
			continue
		}
		rates, err := s.learner.LineRates(ctx, r.GetRatesOf())
		if err != nil {
			return nil, err
		}
		for _, r := range rates {
			m.LineRates = append(m.LineRates, fromLineRates(r))
		}
	}
	return resp, nil
}

func (s handlers) learn(
	ctx context.Context,
	r *assayv1.LearnRequest,
	files []inspection.LabelledFile,
) (*assayv1.LearnResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	if err := errors.Join(api.ValidateName(r.GetName(), ""), api.ValidateAuthor(by, "")); err != nil {
		return nil, err
	}
	report, err := api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (Report, error) {
		return s.learner.Learn(ctx, Request{
			Name:  r.GetName(),
			By:    by,
			Grade: r.GetGrade(),
			Files: files,
		})
	})
	if err != nil {
		return nil, fmt.Errorf("learn %s: %w", r.GetName(), err)
	}
	return &assayv1.LearnResponse{Report: fromLearningReport(report)}, nil
}

func (s handlers) ActivateProposal(
	ctx context.Context,
	r *assayv1.ActivateProposalRequest,
) (*assayv1.ActivateProposalResponse, error) {
	by := api.AuthorName(ctx, r.GetBy())
	err := errors.Join(api.ValidateVersion(r.GetName(), r.GetVersion()), api.ValidateAuthor(by, r.GetReason()))
	if err != nil {
		return nil, err
	}
	a, err := api.AbortOnDrain(ctx, s.Drain, func(ctx context.Context) (inspection.Activation, error) {
		return s.learner.Activate(ctx, inspection.Activation{
			Model:    r.GetName(),
			To:       r.GetVersion(),
			Reason:   r.GetReason(),
			Override: r.GetOverride(),
			By:       by,
			Peer:     transport.PeerAddress(ctx),
		})
	})
	if err != nil {
		return nil, fmt.Errorf("activate %s@%s: %w", r.GetName(), r.GetVersion(), err)
	}
	return &assayv1.ActivateProposalResponse{Activation: s.Behind.Activation(ctx, a)}, nil
}

type learnStream = grpc.ClientStreamingServer[assayv1.LearnFromFilesRequest, assayv1.LearnFromFilesResponse]

func (s handlers) LearnFromFiles(stream learnStream) error {
	resp, err := s.learnFromFiles(stream)
	if err != nil {
		return s.Errors.Status(stream.Context(), "LearnFromFiles", err)
	}
	return stream.SendAndClose(&assayv1.LearnFromFilesResponse{Report: resp.GetReport()})
}

func (s handlers) learnFromFiles(stream learnStream) (*assayv1.LearnResponse, error) {
	upload, err := api.NewFileUpload(s.MaxImageBytes)
	if err != nil {
		return nil, err
	}
	defer upload.Close()
	header, err := api.ReceiveUpload[*assayv1.LearnRequest](upload, stream.Recv)
	if err != nil {
		return nil, err
	}
	if len(upload.Files) > 0 {
		if err := s.learner.deps.TestSets.CheckRoom(upload.Size()); err != nil {
			return nil, err
		}
	}
	return s.learn(stream.Context(), header, upload.Files)
}
