package interlock

import (
	"github.com/assay-vision/assay/inspection"
	"github.com/assay-vision/assay/inspection/trace"
)

// Veto is the reason why a camera is not told PASS for a good image. The zero value is no veto. The absence of a veto
// is no permission for the part: only a Decision is.
type Veto struct {
	Verdict inspection.Verdict
	Reason  inspection.Reason
	Detail  string // the reason and the remedy, for a person
}

// cameraRules are the rules that have a veto. Their order differs from the interlock's, because a camera acts on a
// verdict: a suspect part with a known defect must get FAIL, and not UNDETERMINED.
var cameraRules = []*rule{&setupMode, &cutOffNode, &stationStopped, &otherProduct, &findings, &suspect, &contained}

// CameraVeto returns what stands against a part although its image is good.
//
// A camera needs its answer before the run is complete, and also while the database is unreachable. So CameraVeto
// applies only some of the rules, and it ignores the facts that are unknown.
func CameraVeto(f Facts) Veto {
	for _, r := range cameraRules {
		fact := r.check(evidence{Facts: f})
		if !fact.Objects() {
			continue
		}
		if veto := r.veto(f.Run, fact.why); veto.Reason != "" {
			return veto
		}
	}
	return Veto{}
}

// vetoFunc turns a rule's objection into the answer for a camera. It may return no veto.
type vetoFunc func(run *trace.Run, why string) Veto

// undetermined returns the veto of a rule that says nothing about the part's quality.
func undetermined(reason inspection.Reason) vetoFunc {
	return func(_ *trace.Run, why string) Veto {
		return Veto{Verdict: inspection.Undetermined, Reason: reason, Detail: why}
	}
}

// findingVeto returns the veto for a part that has a finding, or is about to get one.
func findingVeto(verdict inspection.Verdict, why string) Veto {
	return Veto{Verdict: verdict, Reason: inspection.ReasonFinding, Detail: "this image is good, but " + why}
}

// identifiesProduct reports whether the run's serial stands for one physical product, whose history counts.
func identifiesProduct(run *trace.Run) bool {
	return run.Serial != "" && !run.Carrier && !run.Master
}
