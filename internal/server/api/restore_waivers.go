package api

import (
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FreeParts implements assayv1.PartServiceServer.
func (s *PartService) FreeParts(
	ctx context.Context,
	r *assayv1.FreePartsRequest,
) (*assayv1.FreePartsResponse, error) {
	waiver := trace.RestoreWaiver{
		All:    r.GetAll(),
		By:     access.Caller(ctx).Name,
		Reason: r.GetReason(),
	}
	for _, serial := range r.GetSerials() {
		waiver.Serials = append(waiver.Serials, inspection.CleanName(serial))
	}
	if err := ValidateAuthor(waiver.By, waiver.Reason); err != nil {
		return nil, err
	}
	if err := s.Parts.FreeParts(ctx, waiver); err != nil {
		return nil, err
	}
	return &assayv1.FreePartsResponse{}, nil
}
