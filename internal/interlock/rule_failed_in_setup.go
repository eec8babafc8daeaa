package interlock

var failedInSetup = rule{
	code:    RefusalOld,
	problem: "PART_FAILED_IN_SETUP",
	when:    "The part showed a defect in setup mode, after its last run.",
	remedy:  "Inspect the part again while the station is live.",
	check: withRun(func(e evidence) Fact {
		const why = "the part had a defect in setup mode after its last run: measure it again"
		return RefuseIf(e.Run.Withdrawn()).because(why)
	}),
}
