package inspection_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

// TestJobOrderFillsEmptyFields checks that a job order sets only the frame fields that the camera left empty.
func TestJobOrderFillsEmptyFields(t *testing.T) {
	o := inspection.JobOrder{Lot: "L2", WorkOrder: "W2", Product: "P2", Recipe: "r2"}
	for _, c := range []struct{ frame, want inspection.Frame }{
		{inspection.Frame{}, inspection.Frame{Lot: "L2", WorkOrder: "W2", Product: "P2", Recipe: "r2"}},
		{inspection.Frame{Lot: "L1", Recipe: "r1"}, inspection.Frame{Lot: "L1", WorkOrder: "W2", Product: "P2", Recipe: "r1"}},
	} {
		got := c.frame
		o.Fill(&got)
		if got.Lot != c.want.Lot || got.WorkOrder != c.want.WorkOrder || got.Product != c.want.Product ||
			got.Recipe != c.want.Recipe {
			t.Errorf("%+v became %+v, want %+v", c.frame, got, c.want)
		}
	}
}

func TestJobOrderValidate(t *testing.T) {
	good := inspection.JobOrder{Line: "l", Station: "s", Lot: "L1"}
	if err := good.Validate(); err != nil {
		t.Errorf("got %v, want it taken", err)
	}
	for want, change := range map[string]func(*inspection.JobOrder){
		"station":        func(o *inspection.JobOrder) { o.Station = "" },
		"expected is -1": func(o *inspection.JobOrder) { o.Expected = -1 },
		"but no lot":     func(o *inspection.JobOrder) { *o = inspection.JobOrder{Line: "l", Station: "s", Expiry: "2029-01-31"} },
		"2029-02-30":     func(o *inspection.JobOrder) { o.Expiry = "2029-02-30" },
		"9999-12-31":     func(o *inspection.JobOrder) { o.Expiry = "9999-12-31" },
		"lot":            func(o *inspection.JobOrder) { o.Lot = "a\nb" },
	} {
		o := good
		change(&o)
		if err := o.Validate(); !errors.Is(err, inspection.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want ErrInvalid that says %q", o, err, want)
		}
	}
}
