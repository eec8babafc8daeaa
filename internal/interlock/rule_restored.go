package interlock

var restored = rule{
	code:    RefusalRestored,
	problem: "PART_BEFORE_RESTORE",
	when:    "The record was restored from a backup after the run, so a later FAIL may have been lost.",
	remedy:  "Inspect the part again, or ask an admin to run `assay free`.",
	check: func(e evidence) Fact {
		return e.Restored.because(
			"the store was restored from a backup after the part was measured, and a later FAIL may be lost: " +
				"measure it again in a new run, or ask an admin for 'assay free'",
		)
	},
}
