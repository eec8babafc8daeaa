package interlock

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

var findings = rule{
	code:    RefusalVerdict,
	problem: "PART_DEFECTIVE",
	when: "The part has an open [finding](../explanation/interlock.md#findings) from this station or another one: " +
		"a called defect, an operator's decision that the part is bad, or a hold.",
	remedy: "Decide the finding on the review page. If the defect is real, record its repair, and then inspect " +
		"the part again at the station that found the defect.",
	check: withCarrierHint(withRun(func(e evidence) Fact {
		unresolved := e.Run.UnresolvedFindings()
		if len(unresolved) == 0 {
			return Clear()
		}
		// The part may have several unresolved findings. Advise the user on the one that is hardest to clear.
		next := slices.MaxFunc(unresolved, func(a, b trace.UnresolvedFinding) int {
			return cmp.Compare(clearingEffort(a), clearingEffort(b))
		})
		reasons := describeBadViews(e.Run)
		if next.FoundIn != e.Run.ID || next.Kind != inspection.FindingCalled {
			reasons = append(reasons, describeFinding(next, e.Run.Serial))
		}
		remedy := findingRemedy(next, e.Run.Missing())
		fact := refusef("the part is %s: %s: %s", e.Run.Verdict, strings.Join(reasons, ", "), remedy.Text)
		fact.problem = remedy.Code
		elsewhere := next.Station != "" && (next.Line != e.Run.Line || next.Station != e.Run.Station)
		if elsewhere && !next.AwaitsViews {
			fact.origin = originOf(next)
			fact.why += sharedSerialHint
		}
		return fact
	})),
	perUnit: true,
	veto: func(run *trace.Run, why string) Veto {
		verdict := inspection.Pass
		for _, f := range run.UnresolvedFindings() {
			// Skip a finding that this run will clear if its remaining views pass. The camera needs an answer for this
			// image now, and cannot wait for those views.
			if !f.AwaitsViews {
				verdict = inspection.Strictest(verdict, f.Verdict)
			}
		}
		if verdict == inspection.Pass || !run.IdentifiesPart() {
			return Veto{}
		}
		return findingVeto(verdict, why)
	},
}

// clearingEffort ranks a finding, such as a defect, by how much the user has to do to resolve it. A higher value means
// more work.
func clearingEffort(f trace.UnresolvedFinding) int {
	if f.Repaired && !f.Kind.IsHold() {
		return 0
	}
	return int(f.Kind)
}

func originOf(f trace.UnresolvedFinding) origin { return origin{f.Line + "/" + f.Station, f.Recipe} }

func describeFinding(f trace.UnresolvedFinding, serial string) string {
	where := fmt.Sprintf("run %d", f.Ordinal)
	if f.View != "" {
		where = fmt.Sprintf("view %s of run %d", f.View, f.Ordinal)
	}
	if f.Station != "" {
		where += " at " + originOf(f).String()
		if f.Serial != serial {
			where = fmt.Sprintf("an image with its code (result %s) at %s", f.FoundIn, originOf(f))
		}
	}
	switch f.Kind {
	case inspection.FindingHeld:
		return where + " is on hold"
	case inspection.FindingContained:
		return "a containment holds " + where
	case inspection.FindingBad:
		return "an operator marked " + where + " as bad"
	default:
		return where + " has a defect"
	}
}

func findingRemedy(f trace.UnresolvedFinding, missing []string) inspection.Problem {
	const ifGone = ", or with the station's present recipe if that is gone"
	again := "measure it again"
	if f.Station != "" {
		again += " there"
	}
	switch {
	case f.Kind.IsHold():
		return inspection.Problemf("PART_HELD", "decide it on the review page")
	case f.AwaitsViews && len(missing) > 0:
		return inspection.Problemf("PART_INCOMPLETE",
			"the part is being inspected again, so send the missing view %s", strings.Join(missing, ", "))
	case f.Repaired && f.View != "":
		return inspection.Problemf("PART_REPAIRED",
			"a repair is recorded, so take a new image of view %s with recipe %q"+ifGone, f.View, f.Recipe)
	case f.Repaired:
		return inspection.Problemf("PART_REPAIRED",
			"a repair is recorded, so take a new image with recipe %q"+ifGone, f.Recipe)
	case f.Kind == inspection.FindingBad:
		return inspection.Problemf("PART_JUDGED_BAD",
			"record its repair with 'assay parts repair', then %s", again)
	default:
		return inspection.Problemf("PART_DEFECTIVE",
			"decide it on the review page, or record its repair with 'assay parts repair' and then %s", again)
	}
}
