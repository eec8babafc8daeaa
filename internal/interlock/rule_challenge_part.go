package interlock

var challengePart = rule{
	code:    RefusalChallengePart,
	problem: "PART_IS_CHALLENGE",
	when:    "The serial belongs to a [challenge part](../how-to/challenge-parts.md), which only tests stations.",
	remedy:  "Take the challenge part off the line.",
	check: func(e evidence) Fact {
		return e.ChallengePart.because("the part is a challenge part, which only tests stations: take it off the line")
	},
}
