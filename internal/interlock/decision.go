package interlock

import (
	"cmp"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Refusal is the code for why a part may not move on. The values are part of the API: never rename one.
type Refusal string

// The refusals. Several rules may share one code.
const (
	RefusalSetup        Refusal = "SETUP"         // the station is in setup mode
	RefusalNotInspected Refusal = "NOT_INSPECTED" // the part has no run at this station
	RefusalMaster       Refusal = "MASTER"        // it is a master part, and no product
	RefusalStopped      Refusal = "STOPPED"       // the station is stopped, or was when it inspected the part
	RefusalSuspect      Refusal = "SUSPECT"       // it was inspected between a good check and a failed one
	RefusalRestored     Refusal = "RESTORED"      // it was measured before the store was restored from a backup
	RefusalSerial       Refusal = "SERIAL"        // many parts have this serial, or two serials have its run id
	RefusalOld          Refusal = "OLD"           // the latest run is older than required, or was replaced
	RefusalRecipe       Refusal = "RECIPE"        // it was judged by another recipe
	RefusalVerdict      Refusal = "VERDICT"       // it is not good
	RefusalIncomplete   Refusal = "INCOMPLETE"    // a view is missing
	// it is PASS, but a node may hold results that are not in the database yet
	RefusalInDoubt Refusal = "IN_DOUBT"
)

// Decision is the interlock's answer. The zero value says no, and only Sources.Check returns one that says yes.
type Decision struct {
	allowed bool
	refusal Refusal
	why     string
	run     *trace.Run
	// separable means that the only objections are those against the run's own frames. See Units.
	separable bool
}

// Allowed reports whether the part may pass.
func (d Decision) Allowed() bool { return d.allowed }

// Refusal returns the code for why the part may not pass. It is empty only if the part may pass.
func (d Decision) Refusal() Refusal {
	if d.allowed {
		return ""
	}
	return cmp.Or(d.refusal, RefusalInDoubt)
}

// Why returns one sentence for a person. For a refusal, it gives the reason and then the remedy.
func (d Decision) Why() string {
	return cmp.Or(d.why, "the interlock could not check everything that may stop the part: ask again")
}

// Run returns the run that the decision is about, or nil if the part has no run. The caller must not change it.
func (d Decision) Run() *trace.Run { return d.run }

// decide says yes only if every rule is clear. The first objection gives the reason for a refusal. An unknown fact
// refuses too, but any objection tells a person more, so the remaining rules are still applied.
func decide(e evidence) Decision {
	d := Decision{allowed: true, run: e.Run, separable: e.Run != nil && len(e.Run.Inherited) == 0}
	for _, r := range rules {
		fact := r.check(e)
		if fact.state == stateClear {
			continue
		}
		d.allowed = false
		d.separable = d.separable && r.perUnit
		if fact.Objects() && d.refusal == "" {
			d.refusal = r.code
			d.why = fact.why
		}
	}
	if d.allowed {
		d.why = "the part is PASS"
	}
	return d
}

// Units answers for each unit of a multi-unit part, such as each board of a panel. recipe is the revision that judged
// the run, and frames are all results of the run. The frames are not needed if the whole part may pass.
//
// A unit of a refused part is good only if all reasons for the refusal are located in other units.
func (d Decision) Units(recipe *inspection.Recipe, frames []inspection.Result) []inspection.UnitResult {
	if d.run == nil {
		return nil
	}
	separable := d.separable && len(frames) == d.run.Frames()
	var units []inspection.UnitResult
	for _, u := range recipe.ExamineUnits(frames, d.run.Missing()) {
		good := d.allowed || separable && u.Clean
		units = append(units, inspection.UnitResult{Unit: u.Unit, Good: good, Classes: u.Classes})
	}
	return units
}
