package proto_test

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

// checkEnum wants names to be exactly the values of an enum, without UNSPECIFIED.
func checkEnum[S ~string, E protoreflect.Enum](t *testing.T, convert func(S) E, names ...S) {
	t.Helper()
	unknown := convert("no_such_name")
	enum := unknown.Descriptor()
	if unknown.Number() != 0 || enum.Values().Len() != len(names)+1 {
		t.Errorf("%s: got %v for an unknown name and %d values, want UNSPECIFIED and %d",
			enum.Name(), unknown, enum.Values().Len(), len(names)+1)
	}
	for _, name := range names {
		if got := proto.EnumName(convert(name)); got != string(name) {
			t.Errorf("%s: %q came back as %q", enum.Name(), name, got)
		}
	}
}

func TestStringSetsMatchTheirEnums(t *testing.T) {
	checkEnum(t, proto.FromDispositionKind,
		inspection.RealDefect, inspection.FalseCall, inspection.Escape, inspection.Withdrawn,
		inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad, inspection.Contained)
	checkEnum(t, func(s inspection.ContainmentState) assayv1.ContainmentState {
		return proto.FromContainment(inspection.Containment{State: s}).GetState()
	}, inspection.ContainmentPlanning, inspection.ContainmentPlanned, inspection.ContainmentFailed,
		inspection.ContainmentApplying, inspection.ContainmentApplied, inspection.ContainmentUndoing,
		inspection.ContainmentUndone)
	checkEnum(t, proto.FromActivationKind,
		inspection.ActivationSet, inspection.ActivationRollback, inspection.ActivationDeactivate,
		inspection.ActivationAdd, inspection.ActivationRemove)

	outcome := func(o inspection.LearningOutcome) assayv1.LearningOutcome {
		return proto.FromLearningReport(inspection.LearningReport{Outcome: o}).GetOutcome()
	}
	checkEnum(t, outcome, inspection.OutcomeBetter, inspection.OutcomeCorrected, inspection.OutcomeNotBetter,
		inspection.OutcomeLosesDefects, inspection.OutcomeTooFew, inspection.OutcomeTradeOff,
		inspection.OutcomeExtended)

	warning := func(w inspection.ImageWarning) assayv1.ImageWarning {
		images := []inspection.ScreenedImage{{Warnings: []inspection.ImageWarning{w}}}
		return proto.FromTaughtProduct(inspection.TaughtProduct{Images: images}).GetImages()[0].GetWarnings()[0]
	}
	checkEnum(t, warning,
		inspection.WarnUnusable, inspection.WarnOutlier, inspection.WarnWouldPass,
		inspection.WarnSamePart, inspection.WarnOtherLight, inspection.WarnAnotherSize)

	truth := func(truth inspection.Truth) assayv1.Truth {
		classes := []inspection.ClassScores{{Parts: []inspection.ScoredPart{{Truth: truth}}}}
		return proto.FromScoreReport(inspection.ScoreReport{Classes: classes}).GetClasses()[0].GetParts()[0].GetTruth()
	}
	checkEnum(t, truth,
		inspection.TruthUndecided, inspection.TruthGood, inspection.TruthDefective, inspection.TruthOtherDefect)
}
