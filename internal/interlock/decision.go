package interlock

import (
	"cmp"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Refusal is a code that says why the interlock refuses a part. The values are part of the API, and must never be
// renamed.
type Refusal string

// These are the refusal codes. Several rules may share one code.
const (
	RefusalSetup Refusal = "SETUP" // the station is in setup mode
	// RefusalNotInspected means that the part has not been inspected at this station.
	RefusalNotInspected Refusal = "NOT_INSPECTED"
	// RefusalChallengePart means that the part is a challenge part.
	RefusalChallengePart Refusal = "MASTER"
	// RefusalStopped means that the station is stopped, or was stopped when it inspected the part. A station stops when
	// its challenge has failed or is overdue.
	RefusalStopped Refusal = "STOPPED"
	// RefusalSuspect means that the station may have been faulty when it inspected the part, because the station failed
	// its next challenge.
	RefusalSuspect  Refusal = "SUSPECT"
	RefusalRestored Refusal = "RESTORED" // the part was inspected before a restore from a backup
	// RefusalSerial means that the part's identity is unclear. Several parts share the serial, or one run has two
	// serials.
	RefusalSerial Refusal = "SERIAL"
	// RefusalOld means that the run is older than the caller allows, or that a later run replaced it.
	RefusalOld Refusal = "OLD"
	// RefusalRecipe means that the part was not judged by the recipe that the caller requires.
	RefusalRecipe  Refusal = "RECIPE"
	RefusalVerdict Refusal = "VERDICT" // the part's verdict is not PASS
	// RefusalIncomplete means that a required image of the part has not arrived.
	RefusalIncomplete Refusal = "INCOMPLETE"
	// RefusalInDoubt means that the part is PASS, but a node may have results that are not in the database yet.
	RefusalInDoubt Refusal = "IN_DOUBT"
)

// Decision says whether a part may leave a station. The zero value refuses the part. Only Sources.Check can create a
// Decision that allows a part.
type Decision struct {
	allowed bool
	refusal Refusal
	problem inspection.ProblemCode
	why     string
	origin  origin
	run     *trace.Run
	// separable is true if a refused part's units, such as the boards of a panel, may still pass individually. This is
	// so only if the part was refused solely for what this run's images show. See Units.
	separable bool
	// mayBeCarrier is true if the refused serial keeps coming back, as that of a reusable carrier does.
	mayBeCarrier bool
	// skippedRule is true if a rule could not be checked that would have taken precedence.
	skippedRule bool
	suspect     bool
}

// Allowed reports whether the part may pass.
func (d Decision) Allowed() bool { return d.allowed }

// IsSuspect reports whether the part is suspect, even if Refusal names a rule that takes precedence.
func (d Decision) IsSuspect() bool { return d.suspect }

// Refusal returns the code for why the part may not pass. It is empty only if the part may pass.
func (d Decision) Refusal() Refusal {
	if d.allowed {
		return ""
	}
	return cmp.Or(d.refusal, RefusalInDoubt)
}

// Why explains the decision in one human-readable sentence. For a refusal, it gives the reason and then the remedy.
func (d Decision) Why() string {
	return cmp.Or(d.why, "the interlock could not check everything that may stop the part: ask again")
}

// problemUnchecked means that a fact was unknown, so a rule could not be checked.
const problemUnchecked inspection.ProblemCode = "PART_UNCHECKED"

// Problem returns the refusal as a code with parameters, from which the page writes its own sentence. The problem has
// no text, because Why returns that. It is zero if the part may pass.
//
// If the part was inspected, the parameters are station, recipe, serial, id (the run's first result) and, if views are
// missing, views. If the reason lies at another station, origin_station and origin_recipe say where. The
// parameter may_be_carrier is present if the serial keeps coming back.
func (d Decision) Problem() inspection.Problem {
	if d.allowed {
		return inspection.Problem{}
	}
	p := inspection.Problem{Code: cmp.Or(d.problem, problemUnchecked)}
	run := d.run
	if run == nil {
		return p
	}
	p.Params = map[string]string{
		"station": run.Line + "/" + run.Station,
		"recipe":  run.Recipe,
		"serial":  run.Serial,
		"id":      string(run.ID),
	}
	if missing := run.Missing(); len(missing) > 0 {
		p.Params["views"] = strings.Join(missing, ", ")
	}
	if d.origin.station != "" {
		p.Params["origin_station"] = d.origin.station
		p.Params["origin_recipe"] = d.origin.recipe
	}
	if d.mayBeCarrier {
		p.Params["may_be_carrier"] = "true"
	}
	return p
}

// Run returns the run on which the decision is based, or nil if the part was not inspected. Its Refusal is that of the
// decision. The caller must not modify the result.
func (d Decision) Run() *trace.Run { return d.run }

// decide allows a part only if every rule is satisfied. A rule that could not be checked also refuses the part, but the
// reason given is that of the first rule that definitely refuses.
func decide(e evidence) Decision {
	d := Decision{allowed: true, run: e.Run, separable: e.Run != nil && len(e.Run.Inherited) == 0}
	d.suspect = e.Suspect.Refuses()
	for _, r := range rules {
		fact := r.check(e)
		if fact.state == stateClear {
			continue
		}
		d.allowed = false
		d.separable = d.separable && r.perUnit
		d.skippedRule = d.skippedRule || !fact.Refuses() && d.refusal == ""
		if fact.Refuses() && d.refusal == "" {
			d.refusal = r.code
			d.problem = cmp.Or(fact.problem, r.problem)
			d.why = fact.why
			d.origin = fact.origin
			d.mayBeCarrier = fact.mayBeCarrier
		}
	}
	if d.allowed {
		d.why = "the part is PASS"
	}
	return d
}

// Units reports which units of a part are good, such as the individual circuit boards on a panel. A refused panel can
// still have good boards, if all its problems lie on other boards.
//
// Pass the recipe revision that judged the part, and the results of all its frames. If the part is allowed, frames may
// be nil.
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
