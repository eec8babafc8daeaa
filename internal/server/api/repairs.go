package api

import (
	"cmp"
	"context"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// RecordRepair records that a part was repaired. It stores the name of the person who did the repair as well as the
// caller's name. The two can differ, because an MES reports everyone's repairs with one API key.
func (s *PartService) RecordRepair(
	ctx context.Context,
	r *assayv1.RecordRepairRequest,
) (*assayv1.RecordRepairResponse, error) {
	caller := AuthorName(ctx, "")
	outcome, err := s.Parts.Repair(ctx, trace.Repair{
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
	resp := &assayv1.RecordRepairResponse{Repeated: outcome.Repeated}
	for _, run := range outcome.Runs {
		resp.Parts = append(resp.Parts, proto.FromPart(run))
	}
	return resp, nil
}
