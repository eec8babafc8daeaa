package interlock

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Veto is a reason to withhold PASS from a camera although the image shows no defect, for example because the part is
// on hold. The zero value means no veto. Even without a veto, the part may leave the station only if a Decision allows
// it.
type Veto struct {
	Verdict inspection.Verdict `json:"Verdict"`
	Reason  inspection.Reason  `json:"Reason"`
	// Detail tells the user what is wrong and how to fix it.
	Detail string `json:"Detail"`
}

// cameraRules are the rules that can override a PASS in the answer to a camera. The first match wins. They are ordered
// so that a known defect (FAIL) comes before a doubt about the station's earlier results (UNDETERMINED).
var cameraRules = []*rule{&setupMode, &cutOffNode, &stationStopped, &otherProduct, &findings, &suspect, &contained}

// CameraVeto returns the reason to withhold a PASS from a camera, or the zero Veto if there is none. The answer to a
// camera cannot wait for the part's other images or for an unreachable database. CameraVeto therefore applies only
// cameraRules, and skips a rule if its Fact is unknown.
func CameraVeto(f Facts) Veto {
	for _, r := range cameraRules {
		fact := r.check(evidence{Facts: f})
		if !fact.Refuses() {
			continue
		}
		if veto := r.veto(f.Run, fact.why); veto.Reason != "" {
			return veto
		}
	}
	return Veto{}
}

// A vetoFunc decides what a camera is told instead of PASS when an interlock rule refuses the part. The argument `why`
// is the rule's message. If it returns the zero Veto, the camera still gets PASS.
type vetoFunc func(run *trace.Run, why string) Veto

// undetermined returns a vetoFunc that replaces a camera's PASS with UNDETERMINED. Use it when the problem lies with
// the station or node rather than with the part.
func undetermined(reason inspection.Reason) vetoFunc {
	return func(_ *trace.Run, why string) Veto {
		return Veto{Verdict: inspection.Undetermined, Reason: reason, Detail: why}
	}
}

// findingVeto returns the Veto for a good image of a part that must not pass: the part has an unresolved defect, is on
// hold, or may soon be put on hold.
func findingVeto(verdict inspection.Verdict, why string) Veto {
	return Veto{Verdict: verdict, Reason: inspection.ReasonFinding, Detail: "this image is good, but " + why}
}
