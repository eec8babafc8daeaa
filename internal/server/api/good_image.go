package api

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// TypicalImage returns the most typical good image of a taught model, or ErrNotFound.
type TypicalImage func(inspection.ModelRef) (inspection.Template, error)

// handleGoodImage selects a good image to compare with, for a result whose recipe has no reference.
func (s *QueueService) handleGoodImage(r *http.Request) (*assayv1.GoodImageResponse, error) {
	res, err := s.resultFromPath(r)
	if err != nil {
		return nil, err
	}
	good, err := s.Queue.LastGood(r.Context(), res)
	if !errors.Is(err, inspection.ErrNotFound) {
		return &assayv1.GoodImageResponse{Result: fromResult(s.Node, good)}, err
	}
	if _, err := s.findTypicalImage(res); !errors.Is(err, inspection.ErrNotFound) {
		return &assayv1.GoodImageResponse{Typical: true}, err
	}
	return &assayv1.GoodImageResponse{}, nil
}

func (s *QueueService) resultFromPath(r *http.Request) (inspection.Result, error) {
	id := inspection.ResultID(r.PathValue("id"))
	if err := validateID(id); err != nil {
		return inspection.Result{}, err
	}
	return s.Results.Get(r.Context(), id)
}

// findTypicalImage returns the most typical training image of the model that judged a result, or ErrNotFound.
// The models of tools know only crops, which do not match a frame.
func (s *QueueService) findTypicalImage(res inspection.Result) (inspection.Template, error) {
	for _, j := range res.Judgements {
		if len(j.Regions) == 0 && j.Model.Name != "" && j.Role.Counts() && s.TypicalImage != nil {
			return s.TypicalImage(j.Model)
		}
	}
	return inspection.Template{}, fmt.Errorf("%w: no taught model judged result %s", inspection.ErrNotFound, res.ID)
}

func (s *QueueService) typicalSource(r *http.Request) (imageSource, error) {
	res, err := s.resultFromPath(r)
	if err != nil {
		return imageSource{}, err
	}
	t, err := s.findTypicalImage(res)
	return templateSource(t), err
}

func templateSource(t inspection.Template) imageSource {
	return imageSource{
		key: t.Digest,
		open: func(context.Context) (inspection.Image, error) {
			return inspection.Image{Format: t.Format, Data: inspection.NewBuffer(nil, t.Data)}, nil
		},
	}
}
