package interlock

var masterPart = rule{
	code:   RefusalMaster,
	when:   "The serial is that of a [master part](../how-to/challenge-parts.md), which is no product.",
	remedy: "Take the master part off the line.",
	check: func(e evidence) Fact {
		return e.Master.because("the part is a master for checking stations, and no product: take it off the line")
	},
}
