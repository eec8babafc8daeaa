package interlock

var notInspected = rule{
	code:    RefusalNotInspected,
	problem: "PART_NOT_INSPECTED",
	when:    "The part has no run at this station. A text such as `NoRead` is not a serial, so it never has a run.",
	remedy:  "Inspect the part, or check that its serial was read correctly.",
	check: func(e evidence) Fact {
		return e.NotInspected.because(
			"the part was not inspected at this station: inspect it, or check that the serial was read correctly",
		)
	},
}
