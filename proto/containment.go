package proto

import (
	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// FromContainment returns the wire's containment.
func FromContainment(c inspection.Containment) *assayv1.Containment {
	return &assayv1.Containment{
		Id: c.ID,
		Scope: &assayv1.ContainmentScope{
			Line:    c.Scope.Line,
			Station: c.Scope.Station,
			Lot:     c.Scope.Lot,
			Recipes: c.Scope.Recipes,
			From:    FromTime(c.Scope.From),
			To:      FromTime(c.Scope.To),
			Lines:   c.Scope.Lines,
		},
		ReplayIds:     c.Replays,
		State:         EnumByName[assayv1.ContainmentState](c.State),
		Detail:        c.Detail,
		HoldsUnjudged: c.HoldsUnjudged,
		Created:       fromContainmentStep(c.Created),
		Applied:       fromContainmentStep(c.Applied),
		Undone:        fromContainmentStep(c.Undone),
		Affected:      fromContainmentCount(c.Affected),
		Unjudged:      fromContainmentCount(c.Unjudged),
		Pending:       fromContainmentCount(c.Pending),
		AwayNodes:     c.Away,
	}
}

func fromContainmentStep(s inspection.ContainmentStep) *assayv1.ContainmentStep {
	if s.At.IsZero() {
		return nil
	}
	return &assayv1.ContainmentStep{By: s.By, Reason: s.Reason, Time: FromTime(s.At)}
}

func fromContainmentCount(n inspection.ContainmentCount) *assayv1.ContainmentCount {
	return &assayv1.ContainmentCount{
		Frames:             FromInt(n.Frames),
		Parts:              FromInt(n.Parts),
		PartsWithoutSerial: FromInt(n.NoSerial),
		HeldFrames:         FromInt(n.Held),
	}
}

// ToContainmentScope returns a scope with cleaned names.
func ToContainmentScope(s *assayv1.ContainmentScope) inspection.ContainmentScope {
	return inspection.ContainmentScope{
		Line:    inspection.CleanName(s.GetLine()),
		Station: inspection.CleanName(s.GetStation()),
		Lot:     inspection.CleanName(s.GetLot()),
		Recipes: MapSlice(s.GetRecipes(), inspection.CleanName),
		Lines:   MapSlice(s.GetLines(), inspection.CleanName),
		From:    ToTime(s.GetFrom()),
		To:      ToTime(s.GetTo()),
	}
}

// FromContainmentItem returns the wire's item.
func FromContainmentItem(it inspection.ContainmentItem) *assayv1.ContainmentItem {
	return &assayv1.ContainmentItem{
		ResultId: string(it.Result),
		Kind:     EnumByName[assayv1.ContainmentKind](it.Kind),
		Why:      it.Why,
		Line:     it.Line,
		Station:  it.Station,
		Serial:   it.Serial,
		RunId:    it.RunID,
		View:     it.View,
		Received: FromTime(it.Received),
		Held:     it.Held,
	}
}
