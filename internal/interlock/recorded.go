package interlock

import "github.com/assay-vision/assay/inspection"

// RefusalOf applies the rules to the recorded facts about a run, for lists, reports and messages. It returns nil if no
// rule refuses the part. That is no permission to move the part, because only Sources.Check also waits for frames and
// requests that are not recorded yet.
//
// isFinal is true if the unknown facts in f cannot change the result. A reader of many parts can therefore leave a fact
// unknown at first, and read it only for the few parts that need it.
func RefusalOf(f Facts) (_ *inspection.Refusal, isFinal bool) {
	d := decide(evidence{Facts: f, pendingFrame: Clear(), pendingRequest: Clear()})
	return d.AsRefusal(), !d.skippedRule
}

// AsRefusal returns why the part may not pass, or nil if it may.
func (d Decision) AsRefusal() *inspection.Refusal {
	if d.allowed {
		return nil
	}
	return &inspection.Refusal{Code: string(d.Refusal()), Problem: d.Problem(), Detail: d.Why()}
}
