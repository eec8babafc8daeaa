package interlock

var requestedAgain = rule{
	code:    RefusalInDoubt,
	problem: "PART_REQUESTED_AGAIN",
	when:    "A PLC has requested the part again, and no image of that request is recorded yet.",
	remedy:  "Ask again when the images have been judged, or inspect the part again.",
	check: func(e evidence) Fact {
		return e.RequestedAgain.because(
			"the part was requested again, and no image of that is recorded yet: ask again, or inspect it again",
		)
	},
}
