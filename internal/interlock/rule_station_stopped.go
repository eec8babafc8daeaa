package interlock

import "github.com/assay-vision/assay/inspection"

var stationStopped = rule{
	code:    RefusalStopped,
	problem: "PART_STATION_STOPPED",
	when: "A failed or overdue challenge has stopped the station, or had stopped it when the " +
		"part was inspected. A station is also stopped after a failover from a node whose last challenge may " +
		"not have reached the database.",
	remedy: "Run a challenge that passes, or ask an engineer for a waiver. Then repeat the inspections that " +
		"were made during the stop.",
	check: func(e evidence) Fact { return e.Stopped },
	veto:  undetermined(inspection.ReasonStationStopped),
}
