package api

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RestoreWaivers records which parts count again after a restore.
type RestoreWaivers interface {
	FreeParts(ctx context.Context, r inspection.RestoreWaiver) error
}

// FreeParts implements assayv1.PartServiceServer.
func (s *PartService) FreeParts(
	ctx context.Context,
	r *assayv1.FreePartsRequest,
) (*assayv1.FreePartsResponse, error) {
	waiver := inspection.RestoreWaiver{
		All:    r.GetAll(),
		By:     access.Caller(ctx).Name,
		Reason: r.GetReason(),
	}
	for _, serial := range r.GetSerials() {
		waiver.Serials = append(waiver.Serials, inspection.CleanName(serial))
	}
	if err := validateAuthor(waiver.By, waiver.Reason); err != nil {
		return nil, err
	}
	if s.RestoreWaivers == nil {
		return nil, fmt.Errorf("%w: this node refuses no parts after a restore", inspection.ErrRefused)
	}
	if err := s.RestoreWaivers.FreeParts(ctx, waiver); err != nil {
		return nil, err
	}
	return &assayv1.FreePartsResponse{}, nil
}
