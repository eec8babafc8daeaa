package proto_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

func TestStringSetsMatchTheirEnums(t *testing.T) {
	prototest.CheckEnum(t, proto.FromDispositionKind,
		inspection.RealDefect, inspection.FalseCall, inspection.Escape, inspection.Withdrawn,
		inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad, inspection.Contained)
	prototest.CheckEnum(t, func(s inspection.ContainmentState) assayv1.ContainmentState {
		return proto.FromContainment(inspection.Containment{State: s}).GetState()
	}, inspection.ContainmentPlanning, inspection.ContainmentPlanned, inspection.ContainmentFailed,
		inspection.ContainmentApplying, inspection.ContainmentApplied, inspection.ContainmentUndoing,
		inspection.ContainmentUndone)
	prototest.CheckEnum(t, proto.FromActivationKind,
		inspection.ActivationSet, inspection.ActivationRollback, inspection.ActivationDeactivate,
		inspection.ActivationAdd, inspection.ActivationRemove)
}
