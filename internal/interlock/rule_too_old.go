package interlock

import "time"

var tooOld = rule{
	code:    RefusalOld,
	problem: "PART_TOO_OLD",
	when:    "The caller gave `since`, and the run began, or may have begun, before that time.",
	remedy:  "Inspect the part again.",
	check: withRun(func(e evidence) Fact {
		since := e.question.Since
		began := e.Run.First
		if since.IsZero() {
			return Clear()
		}
		taken, received := e.Run.Order.StartTimes()
		delay := received.Sub(taken)
		switch {
		case !began.After(since):
			return refusef("the part was last inspected at %s, not after %s: measure it again",
				began.Format(time.RFC3339), since.Format(time.RFC3339))
		case !began.Add(-e.ClockSteps).After(since):
			return refusef("the part was last inspected at %s, by a clock that was set by %v since: measure it again",
				began.Format(time.RFC3339), e.ClockSteps.Round(time.Second))
		case !began.Add(-e.ClockSteps - delay).After(since):
			return refusef("an image of the part came up to %v late, and may be from before %s: measure it again",
				delay.Round(time.Millisecond), since.Format(time.RFC3339))
		}
		return Clear()
	}),
}
