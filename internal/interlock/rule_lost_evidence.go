package interlock

var lostEvidence = rule{
	code:    RefusalInDoubt,
	problem: "PART_RECORD_LOST",
	when: "The shared database has lost or refused a record about the serial, for example an operator's " +
		"decision, made after the last backup, that the part is bad.",
	remedy: "Check the part, record that as a repair, and inspect the part again.",
	check: withCarrierHint(func(e evidence) Fact {
		if !e.LostEvidence.Refuses() {
			return e.LostEvidence
		}
		return refusef("%s: check the part, record that with 'assay parts repair', and measure it again",
			e.LostEvidence.why)
	}),
}
