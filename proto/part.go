package proto

import (
	"fmt"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromPart converts a Run to a protobuf message. The API calls a Run a Part.
func FromPart(run trace.Run) *assayv1.Part {
	return &assayv1.Part{
		Id:             string(run.ID),
		Line:           run.Line,
		Station:        run.Station,
		Serial:         run.Serial,
		RunId:          run.RunID,
		Run:            FromInt(run.Ordinal),
		Lot:            run.Lot,
		WorkOrder:      run.WorkOrder,
		Product:        run.Product,
		Recipe:         run.Recipe,
		RecipeRevision: FromInt(run.RecipeRevision),
		OtherRecipe:    run.OtherRecipe,
		Verdict:        FromVerdict(run.Verdict),
		Complete:       run.Complete,
		Closed:         run.Closed,
		Replaced:       run.Replaced,
		MissingViews:   run.Missing(),
		Views:          MapSlice(run.Views, fromView),
		FirstFrameAt:   FromTime(run.First),
		LastFrameAt:    FromTime(run.Last),
		Revision:       run.Revision,
		OpenUntil:      FromTime(run.Until),
		Number:         run.Number,
		SerialInDoubt:  run.SerialInDoubt,
		Standing:       MapSlice(run.UnresolvedFindings(), fromUnresolved),
		Repairs:        MapSlice(run.Repairs, fromRepair),
		Retested:       run.Retested(),
		Carrier:        run.Carrier,
		Master:         run.IsChallengePart,
		Fields:         run.Fields.Map(),
		Stopped:        run.Refusal != nil,
		Refusal:        fromRefusal(run.Refusal),
	}
}

var findingKinds = map[inspection.Finding]assayv1.FindingKind{
	inspection.FindingCalled:    assayv1.FindingKind_FINDING_KIND_CALLED,
	inspection.FindingBad:       assayv1.FindingKind_FINDING_KIND_BAD,
	inspection.FindingHeld:      assayv1.FindingKind_FINDING_KIND_HELD,
	inspection.FindingContained: assayv1.FindingKind_FINDING_KIND_CONTAINED,
}

// fromUnresolved converts an unresolved finding, which the API calls a standing finding.
func fromUnresolved(f trace.UnresolvedFinding) *assayv1.StandingFinding {
	return &assayv1.StandingFinding{
		PartId:   string(f.FoundIn),
		Run:      FromInt(f.Ordinal),
		View:     f.View,
		Kind:     findingKinds[f.Kind],
		Verdict:  FromVerdict(f.Verdict),
		Repaired: f.Repaired,
		Line:     f.Line,
		Station:  f.Station,
		Serial:   f.Serial,
	}
}

func fromRepair(r trace.Repair) *assayv1.Repair {
	return &assayv1.Repair{
		Id:         r.ID,
		By:         r.By,
		RecordedBy: r.RecordedBy,
		Code:       r.Code,
		Note:       r.Note,
		At:         FromTime(r.At),
	}
}

func fromView(v trace.ViewTally) *assayv1.PartView {
	frames := 0
	for _, n := range v.Frames {
		frames += n
	}
	return &assayv1.PartView{
		View:    v.View,
		Verdict: FromVerdict(v.Verdict()),
		Frames:  FromInt(frames),
		ResultIds: MapSlice(v.Results, func(id inspection.ResultID) string {
			return string(id)
		}),
	}
}

// ToPartQuery converts a filter message to a query, leaving the paging fields unset. It returns ErrInvalid for an
// unknown enum number or an invalid time.
func ToPartQuery(f *assayv1.PartFilter) (trace.RunQuery, error) {
	q := trace.RunQuery{
		Serial:    f.GetSerial(),
		Line:      f.GetLine(),
		Station:   f.GetStation(),
		Lot:       f.GetLot(),
		WorkOrder: f.GetWorkOrder(),
		Product:   f.GetProduct(),
		Recipe:    f.GetRecipe(),
		RunID:     f.GetRunId(),
		Verdicts:  MapSlice(f.GetVerdicts(), ToVerdict),
		From:      ToTime(f.GetFrom()),
		To:        ToTime(f.GetTo()),
		Lines:     f.GetLines(),
	}
	for _, v := range f.GetVerdicts() {
		if validOrZero(v, assayv1.Verdict_name) != v {
			return q, fmt.Errorf("%w: verdicts has %d: use the numbers of assay.v1.Verdict", inspection.ErrInvalid, v)
		}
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

// ValidTime returns ErrInvalid if t is set but out of range. ToTime would silently convert such a value to the zero
// time.
func ValidTime(field string, t *timestamppb.Timestamp) error {
	if t != nil && t.CheckValid() != nil {
		return fmt.Errorf("%w: %s is not a time between the years 1 and 9999", inspection.ErrInvalid, field)
	}
	return nil
}
