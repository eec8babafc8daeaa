package interlock

import "github.com/assay-vision/assay/inspection"

var suspect = rule{
	code:    RefusalSuspect,
	problem: "PART_SUSPECT",
	when: "The part was inspected between a passed challenge and a failed challenge, at this station or at " +
		"another one, so that station may already have been faulty.",
	remedy: "An engineer [holds or frees the suspect parts](../how-to/challenge-parts.md#suspect-parts). A new " +
		"run does not free a part.",
	check: withCarrierHint(func(e evidence) Fact {
		const reason = " failed its next challenge, so the part is suspect: " +
			"ask an engineer to hold or free it with 'assay challenges'"
		if at := e.Suspect.origin; at.station != "" {
			return e.Suspect.because("the station " + at.String() + reason + sharedSerialHint)
		}
		return e.Suspect.because("the station" + reason)
	}),
	veto: undetermined(inspection.ReasonSuspect),
}
