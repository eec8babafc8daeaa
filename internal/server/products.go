package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Products teaches products and improves them. learn.Service implements it, and documents the errors.
type Products interface {
	Products(ctx context.Context) ([]inspection.Product, error)
	CanCreate() error
	Create(ctx context.Context, req inspection.NewProduct) (inspection.TaughtProduct, error)
	Learn(ctx context.Context, name, by string) (inspection.LearningReport, error)
	Activate(ctx context.Context, a inspection.Activation) (inspection.Activation, error)
}

type productService struct {
	assayv1.UnimplementedProductServiceServer
	srv *Server
}

func (g *productService) ListProducts(
	ctx context.Context,
	_ *assayv1.ListProductsRequest,
) (*assayv1.ListProductsResponse, error) {
	resp, err := g.srv.listProducts(ctx)
	if err != nil {
		return nil, g.srv.fail(ctx, "ListProducts", err)
	}
	return resp, nil
}

func (g *productService) Learn(ctx context.Context, r *assayv1.LearnRequest) (*assayv1.LearnResponse, error) {
	resp, err := g.srv.learn(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "Learn", err)
	}
	return resp, nil
}

func (g *productService) ActivateProposal(
	ctx context.Context,
	r *assayv1.ActivateProposalRequest,
) (*assayv1.ActivateProposalResponse, error) {
	resp, err := g.srv.activateProposal(ctx, r, peerOf(ctx))
	if err != nil {
		return nil, g.srv.fail(ctx, "ActivateProposal", err)
	}
	return resp, nil
}

func (s *Server) listProducts(ctx context.Context) (*assayv1.ListProductsResponse, error) {
	all, err := s.deps.Products.Products(ctx)
	if err != nil {
		return nil, err
	}
	resp := &assayv1.ListProductsResponse{}
	for _, p := range all {
		resp.Products = append(resp.Products, proto.FromProduct(p))
	}
	if err := s.deps.Products.CanCreate(); err != nil {
		resp.CreateRefusal = err.Error()
	}
	return resp, nil
}

// abortOnDrain runs work that takes too long for a shutdown to wait for it.
func abortOnDrain[T any](ctx context.Context, s *Server, work func(context.Context) (T, error)) (T, error) {
	ctx, cancel := s.untilDrained(ctx)
	defer cancel()
	out, err := work(ctx)
	if err != nil && s.isDraining() {
		err = inspection.ErrClosed
	}
	return out, err
}

func (s *Server) learn(ctx context.Context, r *assayv1.LearnRequest) (*assayv1.LearnResponse, error) {
	by := author(ctx, r.GetBy())
	if err := errors.Join(validateName(r.GetName(), ""), validateAuthor(by, "")); err != nil {
		return nil, err
	}
	report, err := abortOnDrain(ctx, s, func(ctx context.Context) (inspection.LearningReport, error) {
		return s.deps.Products.Learn(ctx, r.GetName(), by)
	})
	if err != nil {
		return nil, fmt.Errorf("learn %s: %w", r.GetName(), err)
	}
	return &assayv1.LearnResponse{Report: proto.FromLearningReport(report)}, nil
}

func (s *Server) activateProposal(
	ctx context.Context,
	r *assayv1.ActivateProposalRequest,
	from string,
) (*assayv1.ActivateProposalResponse, error) {
	by := author(ctx, r.GetBy())
	if err := errors.Join(validateVersion(r.GetName(), r.GetVersion()), validateAuthor(by, "")); err != nil {
		return nil, err
	}
	a, err := abortOnDrain(ctx, s, func(ctx context.Context) (inspection.Activation, error) {
		return s.deps.Products.Activate(
			ctx,
			inspection.Activation{
				Model: r.GetName(),
				To:    r.GetVersion(),
				By:    by,
				Peer:  from,
			},
		)
	})
	if err != nil {
		return nil, fmt.Errorf("activate %s@%s: %w", r.GetName(), r.GetVersion(), err)
	}
	return &assayv1.ActivateProposalResponse{Activation: fromActivation(a)}, nil
}

func (s *Server) routeProducts(mux *router) {
	if s.deps.Products == nil {
		return
	}
	mux.HandleFunc("GET /v1/products", func(w http.ResponseWriter, r *http.Request) {
		resp, err := s.listProducts(r.Context())
		if err != nil {
			s.failHTTP(w, r, err)
			return
		}
		s.writeMessage(w, r, resp)
	})
	mux.Handle("POST /v1/products", s.longRunning(http.HandlerFunc(s.handleCreateProduct)))
	mux.Handle("POST /v1/products/{name}/learn", s.longRunning(withBody(s, "by",
		func(r *http.Request, body *assayv1.LearnRequest) (*assayv1.LearnResponse, error) {
			body.Name = r.PathValue("name")
			return s.learn(r.Context(), body)
		})))
	mux.Handle("POST /v1/products/{name}/activate", s.longRunning(withBody(s, "version and by",
		func(r *http.Request, body *assayv1.ActivateProposalRequest) (*assayv1.ActivateProposalResponse, error) {
			body.Name = r.PathValue("name")
			return s.activateProposal(r.Context(), body, r.RemoteAddr)
		})))
}

// longRunning gives a request an hour in place of the server's timeouts.
func (s *Server) longRunning(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := http.NewResponseController(w)
		end := time.Now().Add(time.Hour)
		if err := errors.Join(c.SetReadDeadline(end), c.SetWriteDeadline(end)); err != nil {
			s.failHTTP(w, r, err)
			return
		}
		next.ServeHTTP(w, r)
	})
}
