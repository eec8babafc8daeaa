package interlock

var outdated = rule{
	code:    RefusalInDoubt,
	problem: "PART_OUTDATED",
	when: "A node judged the run by a recipe revision, model version or calibration that had already been " +
		"replaced. This happens while a node is cut off from the database.",
	remedy: "Inspect the part again.",
	check:  func(e evidence) Fact { return e.Outdated },
}
