package inspection

import (
	"fmt"
	"strings"
	"time"
)

// Refusal is the code for why a part may not move on. The values are part of the API: never rename one.
type Refusal string

// The refusals, in the order in which they are checked.
const (
	RefusalNotInspected Refusal = "NOT_INSPECTED" // nobody measured the part at this station
	RefusalRestored     Refusal = "RESTORED"      // it was measured before the store was restored from a backup
	RefusalSerial       Refusal = "SERIAL"        // many parts have this serial
	RefusalOld          Refusal = "OLD"           // it was not measured again since
	RefusalRecipe       Refusal = "RECIPE"        // it was judged by another recipe
	RefusalVerdict      Refusal = "VERDICT"       // it is not good
	RefusalIncomplete   Refusal = "INCOMPLETE"    // a view is missing
	RefusalInDoubt      Refusal = "IN_DOUBT"      // it is PASS, but a node may have unshipped results
)

// InterlockResult says whether a part may move on. The zero value means no.
type InterlockResult struct {
	Yes     bool
	Refusal Refusal // empty with Yes
	Why     string  // one sentence for a person
}

// InterlockTerms are the caller's conditions in addition to PASS. Zero fields impose none.
type InterlockTerms struct {
	Recipe string    // judged by this recipe alone
	Since  time.Time // in a run that began after it
}

// MayPass decides whether a part may move on from a station. latest is its last run there, nil if there is none. Yes
// needs a run that is complete, was replaced by no other, and has the verdict PASS.
func MayPass(latest *Part, terms InterlockTerms) InterlockResult {
	switch {
	case latest == nil:
		return refuse(RefusalNotInspected, "the part was not inspected at this station")
	case latest.Restored:
		return refuse(RefusalRestored, "the store was restored from a backup after the part was measured, and a later FAIL may be lost: "+
			"measure it again in a new run, or ask an admin for 'assay release'")
	case latest.Order.held():
		return refuse(RefusalRestored, "%s", latest.Order.Imported.Held)
	case latest.SerialInDoubt:
		return refuse(RefusalSerial, "%s", SerialDoubt(latest.Serial))
	case latest.Replaced:
		return refuse(RefusalOld, "run %d of the part was replaced by a later one", latest.Run)
	case !terms.Since.IsZero() && !latest.First.After(terms.Since):
		return refuse(RefusalOld, "the part was last inspected at %s, not after %s", latest.First.Format(time.RFC3339), terms.Since.Format(time.RFC3339))
	case !terms.Since.IsZero() && !latest.First.Add(-latest.ClockSet).After(terms.Since):
		return refuse(RefusalOld, "the part was last inspected at %s, by a clock that was set by %v since: measure it again", latest.First.Format(time.RFC3339), latest.ClockSet.Round(time.Second))
	case !terms.Since.IsZero() && !latest.First.Add(-latest.ClockSet-latest.Order.delay()).After(terms.Since):
		return refuse(RefusalOld, "an image of the part came up to %v late, and may be from before %s: measure it again", latest.Order.delay().Round(time.Millisecond), terms.Since.Format(time.RFC3339))
	case terms.Recipe != "" && latest.Recipe != terms.Recipe:
		return refuse(RefusalRecipe, "the part was judged by recipe %q, not by %q", latest.Recipe, terms.Recipe)
	case terms.Recipe != "" && latest.OtherRecipe != "":
		return refuse(RefusalRecipe, "a frame of the part was judged by recipe %q, not by %q", latest.OtherRecipe, terms.Recipe)
	}
	return resultByVerdict(latest)
}

func refuse(r Refusal, format string, args ...any) InterlockResult {
	return InterlockResult{Refusal: r, Why: fmt.Sprintf(format, args...)}
}

// resultByVerdict answers for a run that counts.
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
	switch {
	case len(bad) > 0:
		return refuse(RefusalVerdict, "the part is %s: %s", latest.Verdict, strings.Join(bad, ", "))
	case !latest.Complete && len(latest.Missing()) > 0:
		return refuse(RefusalIncomplete, "the part is not complete: view %s is missing", strings.Join(latest.Missing(), ", "))
	case !latest.Complete:
		return refuse(RefusalIncomplete, "the part is not complete")
	case latest.Verdict != Pass:
		return refuse(RefusalVerdict, "the part is %s", latest.Verdict)
	case latest.InDoubt != "":
		return refuse(RefusalInDoubt, "%s", latest.InDoubt)
	}
	return InterlockResult{Yes: true, Why: "the part is PASS"}
}
