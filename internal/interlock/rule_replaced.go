package interlock

var replaced = rule{
	code:    RefusalOld,
	problem: "PART_RUN_REPLACED",
	when:    "The question is about one particular run, and another run of the serial has replaced it.",
	remedy:  "Ask by the serial.",
	check: withRun(func(e evidence) Fact {
		if e.Run.Replaced {
			return refusef("run %d of the part was replaced by a later one: ask by its serial", e.Run.Ordinal)
		}
		return Clear()
	}),
}
