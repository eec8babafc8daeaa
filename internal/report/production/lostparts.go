package production

import (
	"cmp"
	"context"
	"fmt"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/stats"
	"github.com/assay-vision/assay/inspection/trace"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func (s handlers) ListLostParts(
	ctx context.Context,
	r *assayv1.ListLostPartsRequest,
) (*assayv1.ListLostPartsResponse, error) {
	q := trace.RunQuery{
		Line:    r.GetLine(),
		Station: r.GetStation(),
		Lot:     r.GetLot(),
		From:    proto.ToTime(r.GetFrom()),
		To:      proto.ToTime(r.GetTo()),
		Limit:   int(r.GetPageSize()),
		Cursor:  r.GetPageToken(),
	}
	q.CleanNames()
	err := cmp.Or(checkLine(ctx, q.Line), proto.ValidTime("from", r.GetFrom()), proto.ValidTime("to", r.GetTo()))
	if err != nil {
		return nil, err
	}
	if r.GetReason() == "" {
		return nil, fmt.Errorf(
			"%w: reason is empty: give one that the statistics by reason list",
			inspection.ErrInvalid,
		)
	}
	page, err := s.store.WithRefusals().ListLostParts(ctx, q, stats.Loss(r.GetReason()), r.GetNamed())
	if err != nil {
		return nil, err
	}
	return &assayv1.ListLostPartsResponse{
		Frames:        proto.MapSlice(page.Results, proto.FromResult),
		NextPageToken: page.Next,
	}, nil
}
