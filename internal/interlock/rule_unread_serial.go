package interlock

var unreadSerial = rule{
	code:    RefusalInDoubt,
	problem: "PART_SERIAL_UNREAD",
	when:    "A PLC announced the part with a text that stands for an unread code, such as `NoRead`.",
	remedy:  "Bind the part's serial to the run, or inspect the part again.",
	check: withRun(func(e evidence) Fact {
		if announced := e.question.Serial; announced != "" && e.Run.Serial == "" {
			return refusef(
				"%q stands for a code that was not read: bind the part's serial, or inspect it again",
				announced,
			)
		}
		return Clear()
	}),
}
