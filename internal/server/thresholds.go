package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Thresholds reports scores and edits recipes. thresholds.Service implements it, and documents the errors.
type Thresholds interface {
	Scores(ctx context.Context, q inspection.PartQuery, class string) (inspection.ScoreReport, error)
	Save(ctx context.Context, c inspection.ThresholdChange) (inspection.ThresholdsSaved, error)
	Apply(ctx context.Context, c inspection.ThresholdChange) error
}

type thresholdService struct {
	assayv1.UnimplementedThresholdServiceServer
	srv *Server
}

func (g *thresholdService) GetScores(
	ctx context.Context,
	r *assayv1.GetScoresRequest,
) (*assayv1.GetScoresResponse, error) {
	resp, err := g.srv.scores(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "GetScores", err)
	}
	return resp, nil
}

func (g *thresholdService) SaveThresholds(
	ctx context.Context,
	r *assayv1.SaveThresholdsRequest,
) (*assayv1.SaveThresholdsResponse, error) {
	resp, err := g.srv.saveThresholds(ctx, r)
	if err != nil {
		return nil, g.srv.fail(ctx, "SaveThresholds", err)
	}
	return resp, nil
}

func (g *thresholdService) ApplyThresholds(
	ctx context.Context,
	r *assayv1.ApplyThresholdsRequest,
) (*assayv1.ApplyThresholdsResponse, error) {
	c := proto.ToThresholdChange(r.GetChange())
	c.At = r.GetAt().AsTime()
	if err := g.srv.deps.Thresholds.Apply(ctx, c); err != nil {
		return nil, g.srv.fail(ctx, "ApplyThresholds", err)
	}
	return &assayv1.ApplyThresholdsResponse{}, nil
}

func (s *Server) scores(ctx context.Context, r *assayv1.GetScoresRequest) (*assayv1.GetScoresResponse, error) {
	if err := inspection.ValidName("recipe", r.GetRecipe()); err != nil {
		return nil, err
	}
	q := inspection.PartQuery{
		Recipe: r.GetRecipe(),
		Limit:  int(r.GetLast()),
		Lines:  access.Caller(ctx).Lines,
	}
	report, err := s.deps.Thresholds.Scores(ctx, q, r.GetClass())
	if err != nil {
		return nil, err
	}
	return proto.FromScoreReport(report), nil
}

func (s *Server) saveThresholds(
	ctx context.Context,
	r *assayv1.SaveThresholdsRequest,
) (*assayv1.SaveThresholdsResponse, error) {
	c := proto.ToThresholdChange(r)
	c.By = author(ctx, c.By)
	c.At = time.Now()
	if err := errors.Join(inspection.ValidName("recipe", c.Recipe), validateAuthor(c.By, c.Reason)); err != nil {
		return nil, err
	}
	if r.GetThresholds() == nil { // zeros would fail every part
		return nil, fmt.Errorf("%w: thresholds is missing: give review_at and reject_at", inspection.ErrInvalid)
	}
	saved, err := abortOnDrain(
		ctx,
		s,
		func(ctx context.Context) (inspection.ThresholdsSaved, error) {
			return s.deps.Thresholds.Save(ctx, c)
		},
	)
	if err != nil {
		return nil, err
	}
	return &assayv1.SaveThresholdsResponse{
		File:     saved.File,
		Lines:    saved.Lines,
		Written:  saved.Written,
		Problems: saved.Problems,
		Revision: int32(saved.Revision),
	}, nil
}

func (s *Server) routeThresholds(mux *router) {
	if s.deps.Thresholds == nil {
		return
	}
	mux.HandleFunc("GET /v1/recipes/{name}/scores", s.handleScores)
	mux.Handle(
		"POST /v1/recipes/{name}/thresholds",
		s.longRunning(withBody(s, "digest, class, thresholds, by and reason",
			func(r *http.Request, body *assayv1.SaveThresholdsRequest) (*assayv1.SaveThresholdsResponse, error) {
				body.Recipe = r.PathValue("name")
				return s.saveThresholds(r.Context(), body)
			})),
	)
}

func (s *Server) handleScores(w http.ResponseWriter, r *http.Request) {
	req := &assayv1.GetScoresRequest{Recipe: r.PathValue("name")}
	err := readQuery(
		r.URL.RawQuery,
		map[string]func(string) error{"class": textField(&req.Class), "last": numberField(&req.Last)},
	)
	var resp *assayv1.GetScoresResponse
	if err == nil {
		resp, err = s.scores(r.Context(), req)
	}
	if err != nil {
		s.failHTTP(w, r, err)
		return
	}
	s.writeMessage(w, r, resp)
}
