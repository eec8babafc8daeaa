package interlock

var mixedParts = rule{
	code:    RefusalSerial,
	problem: "PART_MIXED",
	when:    "Two serials were read under one run id, so the run may have images of two parts.",
	remedy:  "Give each part a run id of its own, and inspect the part again.",
	check: withRun(func(e evidence) Fact {
		if !e.Run.MixesParts() {
			return Clear()
		}
		return refusef("two serials were read under run id %q within part_timeout, so the images of two parts "+
			"may be mixed: give each part a run id of its own, and measure the part again", e.Run.RunID)
	}),
}
