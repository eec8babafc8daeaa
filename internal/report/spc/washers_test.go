//go:build acceptance

package spc

import (
	"testing"

	"github.com/assay-vision/assay/inference/tools/tooltest"
	assayv1 "github.com/assay-vision/assay/proto/assay/v1"
)

func TestCapabilityOfWashers(t *testing.T) {
	c := &assayv1.Characteristic{Value: &assayv1.ToolValue{Min: new(23.6), Max: new(23.8)}}
	describe(c, tooltest.Column(t, "washers/truth.csv", "outer_mm"))
	wantIndices(t, c, "5.597 3.946 4.273 3.012")
}
