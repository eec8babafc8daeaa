package prototest

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromQuery returns the request for a query.
func FromQuery(q inspection.Query) *assayv1.ListResultsRequest {
	return &assayv1.ListResultsRequest{
		Filter:    fromFilter(q),
		PageSize:  int32(q.Limit),
		PageToken: q.Cursor,
		Ascending: q.Ascending,
		Search:    q.Search,
		FullSize:  q.FullSize,
	}
}

// fromFilter converts a query's conditions to a filter message. Paging and sort order are not included.
func fromFilter(q inspection.Query) *assayv1.ResultFilter {
	var verdicts []assayv1.Verdict
	for _, v := range q.Verdicts {
		verdicts = append(verdicts, proto.FromVerdict(v))
	}
	return &assayv1.ResultFilter{
		Serial:       q.Serial,
		RunId:        q.RunID,
		Lot:          q.Lot,
		WorkOrder:    q.WorkOrder,
		Line:         q.Line,
		Station:      q.Station,
		Camera:       q.Camera,
		Session:      q.Session,
		Product:      q.Product,
		Recipe:       q.Recipe,
		Model:        q.Model,
		ModelVersion: q.ModelVersion,
		Verdicts:     verdicts,
		DefectClass:  q.DefectClass,
		From:         proto.FromTime(q.From),
		To:           proto.FromTime(q.To),
		Simulated:    assayv1.Simulated(q.Simulated),
		Open:         q.Open,
		Lines:        q.Lines,
		Held:         q.Held,
		Decided:      q.Decided,
		Flagged:      q.Flagged,
		Products:     q.Products,
		Stopped:      q.Stopped,
		Field:        q.Field.String(),
	}
}
