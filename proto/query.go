package proto

import (
	"fmt"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// ToQuery converts a ListResults request to a query. An error wraps ErrInvalid and names the invalid field. The page
// size and the names in the filter are not validated.
func ToQuery(r *assayv1.ListResultsRequest) (inspection.Query, error) {
	q, err := ToFilter(r.GetFilter())
	q.Limit = int(r.GetPageSize())
	q.Cursor = r.GetPageToken()
	q.Ascending = r.GetAscending()
	q.Search = r.GetSearch()
	q.FullSize = r.GetFullSize()
	return q, err
}

// ToFilter converts a filter message to a query. Unlike other conversions, it does not map an unknown enum value to
// zero, because that would silently change the query. It returns an error that wraps ErrInvalid and names the field.
func ToFilter(f *assayv1.ResultFilter) (inspection.Query, error) {
	q := inspection.Query{
		Serial:       f.GetSerial(),
		RunID:        f.GetRunId(),
		Lot:          f.GetLot(),
		WorkOrder:    f.GetWorkOrder(),
		Line:         f.GetLine(),
		Station:      f.GetStation(),
		Camera:       f.GetCamera(),
		Session:      f.GetSession(),
		Product:      f.GetProduct(),
		Recipe:       f.GetRecipe(),
		Model:        f.GetModel(),
		ModelVersion: f.GetModelVersion(),
		Verdicts:     MapSlice(f.GetVerdicts(), ToVerdict),
		DefectClass:  f.GetDefectClass(),
		From:         ToTime(f.GetFrom()),
		To:           ToTime(f.GetTo()),
		Simulated:    inspection.SimulatedFilter(validOrZero(f.GetSimulated(), assayv1.Simulated_name)),
		Open:         f.GetOpen(),
		Lines:        f.GetLines(),
		Held:         f.GetHeld(),
		Decided:      f.GetDecided(),
		Flagged:      f.GetFlagged(),
		Products:     f.GetProducts(),
	}
	for _, v := range f.GetVerdicts() {
		if validOrZero(v, assayv1.Verdict_name) != v {
			return q, fmt.Errorf("%w: verdicts has %d: use the numbers of assay.v1.Verdict", inspection.ErrInvalid, v)
		}
	}
	if v := f.GetSimulated(); validOrZero(v, assayv1.Simulated_name) != v {
		return q, fmt.Errorf("%w: simulated is %d: use the numbers of assay.v1.Simulated", inspection.ErrInvalid, v)
	}
	if f != nil {
		q.Stopped = f.Stopped
	}
	var err error
	if q.Field, err = inspection.ParseFieldFilter(f.GetField()); err != nil {
		return q, err
	}
	if err := ValidTime("from", f.GetFrom()); err != nil {
		return q, err
	}
	return q, ValidTime("to", f.GetTo())
}
