package interlock

import (
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var badVerdict = rule{
	code:    RefusalVerdict,
	problem: "PART_NOT_JUDGED",
	when: "A frame of the run is not PASS, although the part has no finding. For example, the frame was lost, " +
		"late or blurred, showed [a neighbour](../how-to/locate.md#neighbours), or had another code than " +
		"the announced one.",
	remedy: "Remove the cause, and inspect the part in a new run. No repair is needed.",
	check: withRun(func(e evidence) Fact {
		if views := describeBadViews(e.Run); len(views) > 0 {
			return refusef("the part is %s: %s: measure it again", e.Run.Verdict, strings.Join(views, ", "))
		}
		if e.Run.Complete && e.Run.Verdict != inspection.Pass {
			return refusef("the part is %s: measure it again", e.Run.Verdict)
		}
		return Clear()
	}),
	perUnit: true,
}

func describeBadViews(run *trace.Run) (bad []string) {
	for _, v := range run.Views {
		if verdict := v.Verdict(); verdict != inspection.Pass {
			name := "one of its images"
			if v.View != "" {
				name = "view " + v.View
			}
			bad = append(bad, name+" is "+verdict.String())
		}
	}
	return bad
}
