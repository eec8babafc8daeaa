package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/httpjson"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Products teaches products and improves them. learn.Service implements it, and documents the errors.
type Products interface {
	Products(ctx context.Context) ([]inspection.Product, error)
	Create(ctx context.Context, req inspection.NewProduct) (inspection.TaughtProduct, error)
	LineRates(ctx context.Context, name string) ([]inspection.LineRates, error)
	Learn(ctx context.Context, req inspection.LearnRequest) (inspection.LearningReport, error)
	Activate(ctx context.Context, a inspection.Activation) (inspection.Activation, error)
}

// ProductService teaches products, and improves their models from dispositions.
type ProductService struct {
	assayv1.UnsafeProductServiceServer
	Behind        NodesBehind
	Products      Products
	Jobs          *JobService // assigns a new product to its station
	MaxImageBytes int64       // of an uploaded image
	Drain         *transport.Drain
	Errors        *apierror.Reporter
}

// Register adds the service, and the routes that are written by hand.
func (s *ProductService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterProductServiceServer(server, s)
	mux.HandleFunc("GET /v1/sample/{kind}/{number}", s.handleSample)
	mux.Handle("POST /v1/products", httpjson.LongRunning(s.Errors, http.HandlerFunc(s.handleCreateProduct)))
}

// Learn implements assayv1.ProductServiceServer.
func (s *ProductService) Learn(ctx context.Context, r *assayv1.LearnRequest) (*assayv1.LearnResponse, error) {
	return s.learn(ctx, r, nil)
}

// ListProducts implements assayv1.ProductServiceServer.
func (s *ProductService) ListProducts(
	ctx context.Context,
	r *assayv1.ListProductsRequest,
) (*assayv1.ListProductsResponse, error) {
	all, err := s.Products.Products(ctx)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListProductsResponse{}
	for _, p := range all {
		m := proto.FromProduct(p)
		resp.Products = append(resp.Products, m)
		if p.Model.Name != r.GetRatesOf() {
			continue
		}
		rates, err := s.Products.LineRates(ctx, r.GetRatesOf())
		if err != nil {
			return nil, err
		}
		for _, r := range rates {
			m.LineRates = append(m.LineRates, proto.FromLineRates(r))
		}
	}
	return resp, nil
}

func (s *ProductService) learn(
	ctx context.Context,
	r *assayv1.LearnRequest,
	files []inspection.LabelledFile,
) (*assayv1.LearnResponse, error) {
	by := authorName(ctx, r.GetBy())
	if err := errors.Join(validateName(r.GetName(), ""), validateAuthor(by, "")); err != nil {
		return nil, err
	}
	report, err := abortOnDrain(ctx, s.Drain, func(ctx context.Context) (inspection.LearningReport, error) {
		return s.Products.Learn(ctx, inspection.LearnRequest{
			Name:  r.GetName(),
			By:    by,
			Grade: r.GetGrade(),
			Files: files,
		})
	})
	if err != nil {
		return nil, fmt.Errorf("learn %s: %w", r.GetName(), err)
	}
	return &assayv1.LearnResponse{Report: proto.FromLearningReport(report)}, nil
}

// ActivateProposal implements assayv1.ProductServiceServer.
func (s *ProductService) ActivateProposal(
	ctx context.Context,
	r *assayv1.ActivateProposalRequest,
) (*assayv1.ActivateProposalResponse, error) {
	by := authorName(ctx, r.GetBy())
	if err := errors.Join(validateVersion(r.GetName(), r.GetVersion()), validateAuthor(by, r.GetReason())); err != nil {
		return nil, err
	}
	a, err := abortOnDrain(ctx, s.Drain, func(ctx context.Context) (inspection.Activation, error) {
		return s.Products.Activate(ctx, inspection.Activation{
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
	return &assayv1.ActivateProposalResponse{Activation: s.Behind.activation(ctx, a)}, nil
}
