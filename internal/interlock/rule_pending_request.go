package interlock

var pendingRequest = rule{
	code:    RefusalInDoubt,
	problem: "PART_REQUEST_PENDING",
	when:    "An armed station has a request or a fault for the part that is not recorded yet.",
	remedy:  "Ask again, or inspect the part again.",
	check: func(e evidence) Fact {
		return e.pendingRequest.because(
			"the outcome of a request for this part is not recorded yet: ask again, or inspect the part again",
		)
	},
}
