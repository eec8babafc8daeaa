package interlock

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var setupMode = rule{
	code:    RefusalSetup,
	problem: "PART_IN_SETUP",
	when:    "The station is in setup mode.",
	remedy:  "Let the station go live, and inspect the part again.",
	check: func(e evidence) Fact {
		return e.Setup.because(inspection.SetupRefusal)
	},
	veto: func(*trace.Run, string) Veto {
		// Leave Veto.Detail empty, so that the camera still gets the Detail from the inspection itself.
		return Veto{Reason: inspection.ReasonSetup}
	},
}
