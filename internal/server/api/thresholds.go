package api

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/grpc"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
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
}

// Register adds the service.
func (s *ThresholdService) Register(server grpc.ServiceRegistrar, _ transport.Router) {
	assayv1.RegisterThresholdServiceServer(server, s)
}

// GetScores implements assayv1.ThresholdServiceServer.
func (s *ThresholdService) GetScores(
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

// SaveThresholds implements assayv1.ThresholdServiceServer.
func (s *ThresholdService) SaveThresholds(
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
