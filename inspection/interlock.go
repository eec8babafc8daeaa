package inspection

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Refusal is the code for why a part may not move on. The values are part of the API: never rename one.
type Refusal string

// The refusals, in the order in which they are checked.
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

// InterlockResult says whether a part may move on. The zero value means no.
type InterlockResult struct {
	Yes     bool
	Refusal Refusal // empty with Yes
	Why     string  // one sentence for a person
}

// InterlockConditions are the caller's conditions in addition to PASS. Zero fields impose none.
type InterlockConditions struct {
	Recipe string    // judged by this recipe alone
	Since  time.Time // in a run that began after it
}

// MayPass is the interlock: it decides whether a part may move on from a station. latest is its last run there, or nil.
// The run must be complete, not replaced, and PASS, and no earlier run may have a standing finding.
func MayPass(latest *Part, conditions InterlockConditions) InterlockResult {
	switch {
	case latest == nil:
		return refuse(RefusalNotInspected,
			"the part was not inspected at this station: inspect it, or check that the serial was read correctly")
	case latest.Setup:
		return refuse(RefusalSetup, SetupRefusal)
	case latest.Master:
		return refuse(RefusalMaster, "the part is a master for checking stations, and no product: take it off the line")
	case latest.Stopped != "":
		return refuse(RefusalStopped, "%s", latest.Stopped)
	case latest.Suspect:
		return refuse(RefusalSuspect, SuspectRefusal)
	case latest.Restored:
		return refuse(
			RefusalRestored,
			"the store was restored from a backup after the part was measured, and a later FAIL may be lost: "+
				"measure it again in a new run, or ask an admin for 'assay release'",
		)
	case latest.SerialInDoubt:
		return refuse(RefusalSerial, "%s", SerialDoubt(latest.Serial))
	case latest.Order.SecondProduct != nil:
		return refuse(RefusalSerial, "%s", latest.describeSecondProduct())
	case latest.MixesParts():
		return refuse(
			RefusalSerial,
			"two serials were read under run id %q within part_timeout, so the images of two parts may be mixed: "+
				"give each part a run id of its own, and measure the part again",
			latest.RunID,
		)
	case latest.Replaced:
		return refuse(RefusalOld, "run %d of the part was replaced by a later one: ask by its serial", latest.Run)
	}
	return resultByConditions(latest, conditions)
}

// Veto is the reason why a camera is not told PASS for a good image. The zero value is none.
type Veto struct {
	Verdict Verdict
	Reason  Reason
	Detail  string // the reason and the remedy, for a person
}

// Veto returns what MayPass holds against the physical part, which no good image outweighs. p is its deciding run. A
// camera answers before the run is complete, so a finding that only awaits the other views does not count.
func (p *Part) Veto() Veto {
	if p.Serial == "" || p.Carrier || p.Master {
		return Veto{}
	}
	if p.Order.SecondProduct != nil {
		return Veto{Verdict: Undetermined, Reason: ReasonSerialConflict, Detail: p.describeSecondProduct()}
	}
	verdict := Pass
	for _, f := range p.StandingFindings() {
		if !f.AwaitsViews {
			verdict = Strictest(verdict, f.Verdict)
		}
	}
	if verdict == Pass && p.Suspect {
		return SuspectVeto()
	}
	if verdict == Pass {
		return Veto{}
	}
	return Veto{Verdict: verdict, Reason: ReasonFinding, Detail: "this image is good, but " + resultByVerdict(p).Why}
}

// resultByConditions refuses a run that is too old for the caller, or of another recipe.
func resultByConditions(latest *Part, conditions InterlockConditions) InterlockResult {
	switch {
	case !conditions.Since.IsZero() && !latest.First.After(conditions.Since):
		return refuse(RefusalOld, "the part was last inspected at %s, not after %s: measure it again",
			latest.First.Format(time.RFC3339), conditions.Since.Format(time.RFC3339))
	case !conditions.Since.IsZero() && !latest.First.Add(-latest.ClockSet).After(conditions.Since):
		return refuse(RefusalOld,
			"the part was last inspected at %s, by a clock that was set by %v since: measure it again",
			latest.First.Format(time.RFC3339), latest.ClockSet.Round(time.Second))
	case !conditions.Since.IsZero() && !latest.First.Add(-latest.ClockSet-latest.Order.delay()).After(conditions.Since):
		return refuse(RefusalOld,
			"an image of the part came up to %v late, and may be from before %s: measure it again",
			latest.Order.delay().Round(time.Millisecond), conditions.Since.Format(time.RFC3339))
	case conditions.Recipe != "" && latest.Recipe != conditions.Recipe:
		return refuse(RefusalRecipe, "the part was judged by recipe %q, not by %q: %s",
			latest.Recipe, conditions.Recipe, recipeRemedy)
	case conditions.Recipe != "" && latest.OtherRecipe != "":
		return refuse(RefusalRecipe, "a frame of the part was judged by recipe %q, not by %q: %s",
			latest.OtherRecipe, conditions.Recipe, recipeRemedy)
	}
	return resultByVerdict(latest)
}

// RefuseUnknown is the interlock's answer where looking for the last run gave err, which wraps ErrNotFound.
func RefuseUnknown(err error) InterlockResult {
	if errors.Is(err, ErrSetup) {
		return refuse(RefusalSetup, SetupRefusal)
	}
	return MayPass(nil, InterlockConditions{})
}

const recipeRemedy = "select the right recipe, and measure the part again"

func refuse(r Refusal, format string, args ...any) InterlockResult {
	return InterlockResult{Refusal: r, Why: fmt.Sprintf(format, args...)}
}

// resultByVerdict decides by verdict and completeness, once the run has met the caller's conditions.
func resultByVerdict(latest *Part) InterlockResult {
	var bad []string
	for _, v := range latest.Views {
		if verdict := v.Verdict(); verdict != Pass {
			name := "the image"
			if v.View != "" {
				name = "view " + v.View
			}
			bad = append(bad, name+" is "+verdict.String())
		}
	}
	switch standing := latest.StandingFindings(); {
	case len(standing) > 0:
		// The finding that is hardest to clear determines the remedy.
		next := slices.MaxFunc(standing, func(a, b StandingFinding) int {
			return cmp.Compare(a.clearingEffort(), b.clearingEffort())
		})
		if next.Part != latest.ID || next.Kind != FindingCalled {
			bad = append(bad, next.describe(latest.Serial))
		}
		return refuse(RefusalVerdict, "the part is %s: %s: %s", latest.Verdict, strings.Join(bad, ", "), next.remedy())
	case latest.Withdrawn():
		return refuse(RefusalOld, "the part had a defect in setup mode after its last run: measure it again")
	case len(bad) > 0:
		return refuse(RefusalVerdict, "the part is %s: %s: measure it again", latest.Verdict, strings.Join(bad, ", "))
	case !latest.Complete && len(latest.Missing()) > 0:
		return refuse(RefusalIncomplete,
			"the part is not complete: view %s is missing: send it, or measure the part again",
			strings.Join(latest.Missing(), ", "))
	case !latest.Complete:
		return refuse(RefusalIncomplete, "the part is not complete: wait for its images, or measure it again")
	case latest.Verdict != Pass:
		return refuse(RefusalVerdict, "the part is %s: measure it again", latest.Verdict)
	case latest.InDoubt != "":
		return refuse(RefusalInDoubt, "%s", latest.InDoubt)
	}
	return InterlockResult{Yes: true, Why: "the part is PASS"}
}

// clearingEffort ranks findings by the number of steps needed to clear them.
func (f StandingFinding) clearingEffort() int {
	if f.Repaired && !f.Kind.isHold() {
		return 0
	}
	return int(f.Kind)
}

func (f StandingFinding) describe(serial string) string {
	where := fmt.Sprintf("run %d", f.Run)
	if f.View != "" {
		where = fmt.Sprintf("view %s of run %d", f.View, f.Run)
	}
	if f.Station != "" {
		where += fmt.Sprintf(" at %s/%s", f.Line, f.Station)
		if f.Serial != serial {
			where = fmt.Sprintf("an image with its code (result %s at %s/%s)", f.Part, f.Line, f.Station)
		}
	}
	switch f.Kind {
	case FindingHeld:
		return where + " is on hold"
	case FindingContained:
		return "a containment holds " + where
	case FindingBad:
		return "an operator rejected " + where
	default:
		return where + " has a called defect"
	}
}

func (f StandingFinding) remedy() string {
	const ifGone = ", or with the station's present recipe if that is gone"
	switch {
	case f.Kind.isHold():
		return "decide it on the review page"
	case f.Repaired && f.View != "":
		return fmt.Sprintf("a repair is recorded, so take a new image of view %s with recipe %q",
			f.View, f.Recipe) + ifGone
	case f.Repaired:
		return fmt.Sprintf("a repair is recorded, so take a new image with recipe %q", f.Recipe) + ifGone
	case f.Kind == FindingBad:
		return "record its repair with 'assay parts repair', then measure it again"
	default:
		return "decide it on the review page, or record its repair with 'assay parts repair' and then measure it again"
	}
}
