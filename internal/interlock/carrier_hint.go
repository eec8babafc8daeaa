package interlock

import (
	"slices"

	"github.com/assay-vision/assay/inspection/trace"
)

// carrierVisits is the number of runs at one station from which a serial may be that of a reusable carrier. A second
// run is not enough, because any failed part may be tried again.
const carrierVisits = 3

// carrierHint ends the refusal of a serial that keeps coming back. No default can tell a new part on a tray from a bad
// part that is fed again, so the interlock refuses both, and leaves the setting to a person.
const carrierHint = "; this serial keeps coming back, so if it is that of a reusable carrier, such as a tray, list " +
	"the stations that read it in parts.carrier_stations"

// withCarrierHint wraps a check that can refuse a good run for what happened earlier under the same serial. It adds
// carrierHint to the refusal if that serial keeps coming back.
func withCarrierHint(check func(evidence) Fact) func(evidence) Fact {
	return func(e evidence) Fact {
		fact := check(e)
		if fact.Refuses() && e.Run != nil && keepsComingBack(e.Run) {
			fact.why += carrierHint
			fact.mayBeCarrier = true
		}
		return fact
	}
}

// keepsComingBack reports whether the run's serial was inspected often, either at this station or at the station of one
// of its findings.
func keepsComingBack(run *trace.Run) bool {
	isOften := func(f trace.UnresolvedFinding) bool { return f.Ordinal >= carrierVisits }
	return run.IdentifiesPart() &&
		(run.SerialInDoubt || run.Ordinal >= carrierVisits || slices.ContainsFunc(run.Inherited, isOften))
}
