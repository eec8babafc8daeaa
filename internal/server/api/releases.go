package api

import (
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/internal/access"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// Releases records which parts count again after a restore.
type Releases interface {
	ReleaseParts(ctx context.Context, r inspection.Release) error
}

// ReleaseParts implements assayv1.PartServiceServer.
func (s *PartService) ReleaseParts(
	ctx context.Context,
	r *assayv1.ReleasePartsRequest,
) (*assayv1.ReleasePartsResponse, error) {
	release := inspection.Release{
		All:    r.GetAll(),
		By:     access.Caller(ctx).Name,
		Reason: r.GetReason(),
	}
	for _, serial := range r.GetSerials() {
		release.Serials = append(release.Serials, inspection.CleanName(serial))
	}
	if err := validateAuthor(release.By, release.Reason); err != nil {
		return nil, err
	}
	if s.Releases == nil {
		return nil, fmt.Errorf("%w: this node holds no parts after a restore", inspection.ErrRefused)
	}
	if err := s.Releases.ReleaseParts(ctx, release); err != nil {
		return nil, err
	}
	return &assayv1.ReleasePartsResponse{}, nil
}
