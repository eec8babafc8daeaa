package api

import (
	"cmp"
	"context"
	"net/http"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RecordRepair implements assayv1.PartServiceServer.
func (s *PartService) RecordRepair(
	ctx context.Context,
	r *assayv1.RecordRepairRequest,
) (*assayv1.RecordRepairResponse, error) {
	resp, err := s.recordRepair(ctx, r)
	if err != nil {
		return nil, s.Errors.Status(ctx, "RecordRepair", err)
	}
	return resp, nil
}

func (s *PartService) handleRepair(
	r *http.Request,
	body *assayv1.RecordRepairRequest,
) (*assayv1.RecordRepairResponse, error) {
	return s.recordRepair(r.Context(), body)
}

// recordRepair keeps both names: an MES reports, under its own key, the repairs that many people make.
func (s *PartService) recordRepair(
	ctx context.Context,
	r *assayv1.RecordRepairRequest,
) (*assayv1.RecordRepairResponse, error) {
	caller := authorName(ctx, "")
	parts, err := s.Parts.Repair(ctx, inspection.Repair{
		Serial:     inspection.CleanName(r.GetSerial()),
		Line:       inspection.CleanName(r.GetLine()),
		Station:    inspection.CleanName(r.GetStation()),
		ID:         r.GetId(),
		By:         cmp.Or(inspection.CleanName(r.GetBy()), caller),
		RecordedBy: caller,
		Code:       inspection.CleanName(r.GetCode()),
		Note:       r.GetNote(),
	})
	if err != nil {
		return nil, err
	}
	resp := &assayv1.RecordRepairResponse{}
	for _, p := range parts {
		resp.Parts = append(resp.Parts, proto.FromPart(p))
	}
	return resp, nil
}
