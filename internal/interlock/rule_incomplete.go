package interlock

import "strings"

var incomplete = rule{
	code:    RefusalIncomplete,
	problem: "PART_INCOMPLETE",
	when:    "A view that the recipe requires has not arrived.",
	remedy:  "Wait for the missing view, or inspect the part again.",
	check: withRun(func(e evidence) Fact {
		if e.Run.Complete {
			return Clear()
		}
		if missing := e.Run.Missing(); len(missing) > 0 {
			return refusef("the part is not complete: view %s is missing: send it, or measure the part again",
				strings.Join(missing, ", "))
		}
		return Refuse("the part is not complete: wait for its images, or measure it again")
	}),
	perUnit: true,
}
