package teach

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/server/api"
	"github.com/assay-vision/assay/internal/server/httpjson"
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

func (s handlers) ListProducts(
	ctx context.Context,
	r *assayv1.ListProductsRequest,
) (*assayv1.ListProductsResponse, error) {
	deps := s.learner.deps
	resp := &assayv1.ListProductsResponse{}
	for _, p := range s.learner.products() {
		m := fromProduct(p)
		resp.Products = append(resp.Products, m)
		for _, status := range deps.Catalog.Recipes() {
			if p.model.Ref.Name != r.GetRatesOf() || p.recipes[status.Recipe.Name] == nil {
				continue
			}
			rates, err := deps.Results.CountReviews(ctx, status.Recipe.Ref(), status.Model)
			if err != nil {
				return nil, err
			}
			m.LineRates = append(m.LineRates, fromLineRates(status.Recipe, rates))
		}
	}
	return resp, nil
}
