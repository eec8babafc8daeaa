package thresholds

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
	"github.com/assay-vision/assay/proto/prototest"
)

func TestTruthMatchesItsEnum(t *testing.T) {
	truth := func(truth inspection.Truth) assayv1.Truth {
		classes := []ClassScores{{Parts: []inspection.ScoredPart{{Truth: truth}}}}
		return FromScoreReport(ScoreReport{Classes: classes}).GetClasses()[0].GetParts()[0].GetTruth()
	}
	prototest.CheckEnum(t, truth,
		inspection.TruthUndecided, inspection.TruthGood, inspection.TruthDefective, inspection.TruthOtherDefect)
}
