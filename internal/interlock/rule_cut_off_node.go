package interlock

import "github.com/assay-vision/assay/inspection"

var cutOffNode = rule{
	code:    RefusalInDoubt,
	problem: "PART_NODE_CUT_OFF",
	when:    "A node that may have newer results of the station has not delivered them to the database.",
	remedy:  "Start that node, or mend its network. If the node is gone for good, run `assay cluster forget`.",
	check:   func(e evidence) Fact { return e.CutOffNode },
	veto:    undetermined(inspection.ReasonCutOff),
}
