package interlock

var pendingFrame = rule{
	code:    RefusalInDoubt,
	problem: "PART_IMAGE_PENDING",
	when:    "A node has received another image of the part, and has not recorded it yet.",
	remedy:  "Ask again. If that image's camera is gone, inspect the part again in a minute.",
	check: func(e evidence) Fact {
		return e.pendingFrame.because("an image of the part is not recorded yet: " +
			"ask again, and if its camera is gone, measure the part again in a minute")
	},
}
