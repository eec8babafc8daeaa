package cfx

import (
	"testing"

	"github.com/assay-vision/assay/inspection/jsontest"
)

func TestJSONEncodingIsStable(t *testing.T) {
	jsontest.Pin[Envelope](t, "envelope")
	jsontest.Pin[unitsInspected](t, "units_inspected")
	jsontest.Pin[unitsRepaired](t, "units_repaired")
	jsontest.Pin[fault](t, "fault")
}
