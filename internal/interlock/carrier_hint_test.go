package interlock

import (
	"strings"
	"testing"

	"github.com/assay-vision/assay/inspection"
)

func TestASerialThatKeepsComingBackIsToldOfCarriers(t *testing.T) {
	defect := func(e *evidence) { inherit(e, inspection.FindingCalled) }
	fifthRun := func(e *evidence) { inherit(e, inspection.FindingBad).Ordinal = 5 }
	suspicion := func(e *evidence) { e.Suspect = RefuseIf(true) }
	otherProduct := func(e *evidence) { e.Run.Order.SecondProduct = inspection.ProductID{"GTIN": "valve"} }
	for _, c := range []struct {
		name    string
		ordinal int
		change  func(*evidence)
		want    bool
	}{
		{"a defect, on the third visit", 3, defect, true},
		{"a defect, on the second visit", 2, defect, false},
		{"a defect of the fifth visit elsewhere", 1, fifthRun, true},
		{"a suspicion", 3, suspicion, true},
		{"another product", 3, otherProduct, true},
		{"a lost record", 3, func(e *evidence) { e.LostEvidence = Refuse("it is lost") }, true},
		{"too many runs in minutes", 2, func(e *evidence) { e.Run.SerialInDoubt = true }, true},
		{"a station that is listed already", 3, func(e *evidence) { suspicion(e); e.Run.Carrier = true }, false},
		{"a refusal that the setting would not end", 3, func(e *evidence) { e.Setup = RefuseIf(true) }, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			e := goodPart()
			e.Run.Ordinal = c.ordinal
			c.change(&e)
			d := decide(e)
			const setting = "parts.carrier_stations"
			_, hasParam := d.Problem().Params["may_be_carrier"]
			if d.Allowed() || strings.Contains(d.Why(), setting) != c.want || hasParam != c.want {
				t.Errorf(
					"got %q with %v, want a refusal that names the setting: %v",
					d.Why(),
					d.Problem().Params,
					c.want,
				)
			}
			if told := CameraVeto(e.Facts).Detail; told != "" && strings.Contains(told, setting) != c.want {
				t.Errorf("the camera is told %q, want the setting named: %v", told, c.want)
			}
		})
	}
}
