package interlock

import "github.com/assay-vision/assay/inspection"

var stationStopped = rule{
	code: RefusalStopped,
	when: "A failed or overdue check with master parts has stopped the station, or had stopped it when the " +
		"part was inspected. A station is also stopped after a failover from a node whose last check may " +
		"not have reached the database.",
	remedy: "Run a good check, or ask an engineer for a waiver. Then inspect the parts from during the stop " +
		"again.",
	check: func(e evidence) Fact { return e.Stopped },
	veto:  undetermined(inspection.ReasonStationStopped),
}
