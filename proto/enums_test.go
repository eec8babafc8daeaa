package proto_test

import (
	"testing"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/proto"
	"github.com/assay-vision/assay/proto/prototest"
)

func TestStringSetsMatchTheirEnums(t *testing.T) {
	prototest.CheckEnum(t, proto.FromDispositionKind,
		inspection.RealDefect, inspection.FalseCall, inspection.Escape, inspection.Withdrawn,
		inspection.Inconclusive, inspection.JudgedGood, inspection.JudgedBad, inspection.Contained)
}
