package interlock

import "github.com/assay-vision/assay/inspection/trace"

var repeatedSerial = rule{
	code:    RefusalSerial,
	problem: "PART_SERIAL_REPEATED",
	when: "More than `parts.max_runs` runs had this serial within ten minutes, so it is probably a " +
		"placeholder.",
	remedy: "If the reader sends this text for an unread code, list it in `parts.no_read`. If one part really " +
		"is inspected so often, raise `parts.max_runs`.",
	check: withCarrierHint(withRun(func(e evidence) Fact {
		if e.Run.SerialInDoubt {
			return Refuse(trace.SerialDoubt(e.Run.Serial))
		}
		return Clear()
	})),
}
