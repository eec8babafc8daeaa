package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/internal/server/apierror"
	"github.com/assay-vision/assay/internal/server/transport"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Thresholds reports scores and edits recipes. thresholds.Service implements it, and documents the errors.
type Thresholds interface {
	Scores(ctx context.Context, q inspection.PartQuery, class string) (inspection.ScoreReport, error)
	Save(ctx context.Context, c inspection.ThresholdChange) (revision int, err error)
}

// ThresholdService reports scores and edits the thresholds of recipes.
type ThresholdService struct {
	assayv1.UnsafeThresholdServiceServer
	Behind     NodesBehind
	Thresholds Thresholds
	Drain      *transport.Drain
	Errors     *apierror.Reporter
}

// Register adds the service and its REST routes.
func (s *ThresholdService) Register(server grpc.ServiceRegistrar, mux transport.Router) {
	assayv1.RegisterThresholdServiceServer(server, s)
	s.registerRoutes(mux)
}

// GetScores implements assayv1.ThresholdServiceServer.
func (s *ThresholdService) GetScores(
	ctx context.Context,
	r *assayv1.GetScoresRequest,
) (*assayv1.GetScoresResponse, error) {
	resp, err := s.getScores(ctx, r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "GetScores", err)
	}
	return resp, nil
}

// SaveThresholds implements assayv1.ThresholdServiceServer.
func (s *ThresholdService) SaveThresholds(
	ctx context.Context,
	r *assayv1.SaveThresholdsRequest,
) (*assayv1.SaveThresholdsResponse, error) {
	resp, err := s.saveThresholds(ctx, r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "SaveThresholds", err)
	}
	return resp, nil
}

func (s *ThresholdService) getScores(
	ctx context.Context,
	r *assayv1.GetScoresRequest,
) (*assayv1.GetScoresResponse, error) {
	if err := inspection.ValidName("recipe", r.GetRecipe()); err != nil {
		return nil, err
	}
	q := inspection.PartQuery{
		Recipe: r.GetRecipe(),
		Limit:  int(r.GetLast()),
		Lines:  access.Caller(ctx).Lines,
	}
	report, err := s.Thresholds.Scores(ctx, q, r.GetClass())
	if err != nil {
		return nil, err
	}
	return proto.FromScoreReport(report), nil
}

func (s *ThresholdService) saveThresholds(
	ctx context.Context,
	r *assayv1.SaveThresholdsRequest,
) (*assayv1.SaveThresholdsResponse, error) {
	c := proto.ToThresholdChange(r)
	c.By = authorName(ctx, c.By)
	if err := errors.Join(inspection.ValidName("recipe", c.Recipe), validateAuthor(c.By, c.Reason)); err != nil {
		return nil, err
	}
	if r.GetThresholds() == nil { // zeros would fail every part
		return nil, fmt.Errorf("%w: thresholds is missing: give review_at and reject_at", inspection.ErrInvalid)
	}
	return abortOnDrain(ctx, s.Drain, func(ctx context.Context) (*assayv1.SaveThresholdsResponse, error) {
		revision, err := s.Thresholds.Save(ctx, c)
		resp := &assayv1.SaveThresholdsResponse{Revision: int32(revision)}
		if revision != 0 {
			resp.Warning = s.Behind.warning(ctx)
		}
		return resp, err
	})
}

func (s *ThresholdService) registerRoutes(mux transport.Router) {
	mux.HandleFunc("GET /v1/recipes/{name}/scores", s.handleScores)
	mux.Handle(
		"POST /v1/recipes/{name}/thresholds",
		longRunning(s.Errors, withBody(s.Errors, "digest, class, thresholds, by and reason",
			func(r *http.Request, body *assayv1.SaveThresholdsRequest) (*assayv1.SaveThresholdsResponse, error) {
				body.Recipe = r.PathValue("name")
				return s.saveThresholds(r.Context(), body)
			})),
	)
}

func (s *ThresholdService) handleScores(w http.ResponseWriter, r *http.Request) {
	req := &assayv1.GetScoresRequest{Recipe: r.PathValue("name")}
	err := readQuery(
		r.URL.RawQuery,
		map[string]func(string) error{"class": textField(&req.Class), "last": numberField(&req.Last)},
	)
	var resp *assayv1.GetScoresResponse
	if err == nil {
		resp, err = s.getScores(r.Context(), req)
	}
	if err != nil {
		s.Errors.WriteHTTP(w, r, err)
		return
	}
	writeMessage(s.Errors, w, r, resp)
}
